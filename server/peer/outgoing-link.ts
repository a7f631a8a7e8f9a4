// The connection on which this member sends to one other: dials its URLs in turn, backs off,
// batches, pings, and counts dropped messages. It never blocks and never throws; Raft resends what
// is lost.

import type { IncomingHttpHeaders } from 'node:http';
import { assert } from '../../common/runtime/assert.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { type Greeting, greetingHeaders, hexId, judgeAnswer, type Refusal, readRefusal } from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import { encodeFrame, messageBytesBound } from './message-codec.ts';
import type { PeerMessage } from './peer-message.ts';
import { closeCode, type Dial, type DialOutcome, messagesPath, type PeerSocket } from './peer-socket.ts';
import { RoundTrip } from './round-trip.ts';
import { SendQueue } from './send-queue.ts';

export interface OutgoingLinkOptions extends TaskEnvironment {
  readonly to: bigint;
  readonly urls: readonly string[];
  readonly limits: PeerLimits;
  readonly dial: Dial;
  /** Created for each attempt, because log and membership change. */
  readonly greeting: () => Greeting;
  readonly onOpen: () => void;
  /** Called when an open connection has ended. */
  readonly onLost: () => void;
  readonly onRefused: (refusal: Refusal) => void;
  /** Called when a ping has been answered, with the time it took. */
  readonly onRoundTrip: (tookMs: number) => void;
  /** Called when a message was dropped, immediately or because the connection ended. */
  readonly onDropped: () => void;
}

export interface LinkCounts {
  sentMessages: number;
  sentBytes: number;
  /** Not sent, because there was no connection or the queue was full. */
  droppedMessages: number;
  /** Connections that ended without this member closing them. */
  lostConnections: number;
}

type State =
  | { readonly kind: 'dialing'; readonly abort: () => void }
  | {
      readonly kind: 'open';
      readonly socket: PeerSocket;
      readonly sinceMs: number;
      readonly url: string;
      readonly roundTrip: RoundTrip;
    }
  | { readonly kind: 'waiting'; readonly timer: Timer; readonly refused: boolean }
  | { readonly kind: 'closed' };

export class OutgoingLink {
  readonly counts: LinkCounts = { sentMessages: 0, sentBytes: 0, droppedMessages: 0, lostConnections: 0 };
  readonly #options: OutgoingLinkOptions;
  readonly #queue: SendQueue;
  /** From the member list. */
  #urls: readonly string[];
  /** Where the peer says that it listens, for as long as it is connected to us. */
  #announcedUrls: readonly string[] = [];
  #urlIndex = 0;
  #attempt = 0;
  /**
   * The last logged problem for each URL, so that a peer that stays away causes one log line, not
   * one for each attempt.
   */
  readonly #loggedTrouble = new Map<string, string>();
  #state: State = { kind: 'closed' };

  constructor(options: OutgoingLinkOptions) {
    assert(options.urls.length > 0, `no peer URL for member ${hexId(options.to)}`);
    this.#options = options;
    this.#urls = options.urls;
    this.#queue = new SendQueue({
      messagesMax: options.limits.queueMessagesMax,
      bytesMax: options.limits.queueBytesMax,
    });
    this.#dial();
  }

  /** When the connection was opened, on the monotonic clock; undefined if it is not open. */
  get openSinceMs(): number | undefined {
    return this.#state.kind === 'open' ? this.#state.sinceMs : undefined;
  }

  get roundTripMs(): number | undefined {
    return this.#state.kind === 'open' ? this.#state.roundTrip.milliseconds : undefined;
  }

  get queuedBytes(): number {
    return this.#queue.bytes + (this.#state.kind === 'open' ? this.#state.socket.unsentBytes : 0);
  }

  /**
   * Queues the message for the next `flush`. Returns false if it was dropped and certainly not
   * sent.
   */
  offer(message: PeerMessage): boolean {
    const { limits, log } = this.#options;
    if (messageBytesBound(message) > limits.messageBytesMax) {
      log.error('dropped a message to a peer: too large', {
        kind: message.kind,
        bytes: messageBytesBound(message),
        bytesMax: limits.messageBytesMax,
      });
      this.#dropped(1);
      return false;
    }
    if (this.#state.kind !== 'open' || !this.#queue.push(message)) {
      this.#dropped(1);
      return false;
    }
    return true;
  }

  /**
   * Sends queued messages as far as the socket accepts them; the rest follows when it has drained.
   */
  flush(): void {
    if (this.#state.kind !== 'open') return;
    const { limits } = this.#options;
    const { socket } = this.#state;
    while (this.#queue.size > 0 && socket.unsentBytes < limits.socketBytesMax) {
      const messages = this.#queue.take(limits.frameBytes);
      const frame = encodeFrame(messages);
      this.counts.sentMessages += messages.length;
      this.counts.sentBytes += frame.length;
      socket.send(frame);
    }
  }

  /** Call this every `pingEveryMs`. */
  tick(): void {
    if (this.#state.kind !== 'open') return;
    const { socket, roundTrip } = this.#state;
    if (roundTrip.isSilent) {
      const { silentPingsMax, pingEveryMs } = this.#options.limits;
      this.#lost(`no answer to ${silentPingsMax} pings in ${silentPingsMax * pingEveryMs} ms`);
      socket.terminate();
      return;
    }
    socket.ping(roundTrip.ping(this.#options.clock.monotonicMs()));
  }

  /**
   * The peer has just dialed us, so it is reachable: redial now instead of waiting. That does not
   * help after a refusal. `announcedUrls` are tried after those of the member list, which may
   * already contain the URLs that the peer will use after its next start.
   */
  nudge(announcedUrls: readonly string[]): void {
    this.#announcedUrls = announcedUrls;
    if (this.#state.kind !== 'waiting' || this.#state.refused) return;
    this.#state.timer.cancel();
    this.#dial();
  }

  /** The peer's own connection to us has ended, so it may no longer listen where it said. */
  forgetAnnounced(): void {
    this.#announcedUrls = [];
  }

  /**
   * Sets new peer URLs, for the next dial. An open connection stays: the member listens on its old
   * URLs until it is restarted (etcd only updates its URL picker).
   */
  setUrls(urls: readonly string[]): void {
    assert(urls.length > 0, `no peer URL for member ${hexId(this.#options.to)}`);
    if (urls.length === this.#urls.length && urls.every((url, i) => url === this.#urls[i])) return;
    this.#urls = urls;
    this.#urlIndex = 0;
    this.#attempt = 0;
    this.#loggedTrouble.clear();
    const state = this.#state;
    if (state.kind === 'open') return;
    if (state.kind === 'dialing') state.abort();
    else if (state.kind === 'waiting') state.timer.cancel();
    this.#dial();
  }

  /** URLs to dial, the one in use first. */
  get candidateUrls(): readonly string[] {
    const known = [...this.#urls, ...this.#announcedUrls];
    return [...new Set(this.#state.kind === 'open' ? [this.#state.url, ...known] : known)];
  }

  /** Closes the link permanently. Queued messages are sent first, as far as possible. */
  close(code: number, reason: string): void {
    const state = this.#state;
    if (state.kind === 'open') {
      this.flush();
      state.socket.close(code, reason);
      this.#ended(reason);
    } else if (state.kind === 'dialing') state.abort();
    else if (state.kind === 'waiting') state.timer.cancel();
    this.#state = { kind: 'closed' };
  }

  #dial(): void {
    const { clock, dial, limits } = this.#options;
    const urls = this.candidateUrls;
    const url = urls[this.#urlIndex % urls.length]!;
    this.#urlIndex = (this.#urlIndex + 1) % urls.length;
    const greeting = this.#options.greeting();
    const target = { url, path: messagesPath, headers: greetingHeaders(greeting) };
    const dialing = dial(target, (outcome) => {
      timeout.cancel();
      this.#dialed(outcome, url, greeting);
    });
    const timeout = clock.after(limits.dialTimeoutMs, () => {
      dialing.abort();
      this.#retryLater(`no answer within ${limits.dialTimeoutMs} ms`, url, false);
    });
    this.#state = {
      kind: 'dialing',
      abort: () => {
        timeout.cancel();
        dialing.abort();
      },
    };
  }

  #dialed(outcome: DialOutcome, url: string, greeting: Greeting): void {
    if (outcome.kind === 'failed') {
      this.#retryLater(outcome.reason, url, false);
      return;
    }
    const refusal =
      outcome.kind === 'refused'
        ? readRefusal(outcome.status, outcome.headers, outcome.body, greeting)
        : judgeAnswer(outcome.headers, this.#options.greeting());
    if (refusal !== undefined) {
      if (outcome.kind === 'open') outcome.socket.terminate();
      // Another member answers on an announced URL: the URLs of the member list are still worth a
      // quick try.
      const isAnnounced = !this.#urls.includes(url);
      if (isAnnounced) this.#announcedUrls = this.#announcedUrls.filter((other) => other !== url);
      this.#retryLater(`refused (${refusal.reason}): ${refusal.detail}`, url, !isAnnounced);
      this.#options.onRefused(refusal);
      return;
    }
    if (outcome.kind === 'open') this.#opened(outcome.socket, url, outcome.headers);
  }

  #opened(socket: PeerSocket, url: string, headers: IncomingHttpHeaders): void {
    const { clock, limits, log, onOpen, onRoundTrip } = this.#options;
    const roundTrip = new RoundTrip(limits.silentPingsMax);
    this.#state = { kind: 'open', socket, sinceMs: clock.monotonicMs(), url, roundTrip };
    this.#loggedTrouble.clear();
    socket.start({
      // The other side sends on its own link; anything it sends here is ignored.
      message: () => {},
      pinged: () => {},
      pong: (payload) => {
        const tookMs = roundTrip.pong(payload, clock.monotonicMs());
        if (tookMs !== undefined) onRoundTrip(tookMs);
      },
      sent: () => this.flush(),
      closed: (code, reason) => {
        if (this.#state.kind === 'open' && this.#state.socket === socket) this.#closedByPeer(code, reason);
      },
    });
    log.info('connected to peer', { url, version: String(headers['x-server-version']) });
    // Takes the first measurement now instead of at the next tick.
    socket.ping(roundTrip.ping(clock.monotonicMs()));
    onOpen();
  }

  #closedByPeer(code: number, reason: string): void {
    this.#lost(reason === '' ? `the connection was closed (${code})` : reason, code === closeCode.superseded);
    if (code === closeCode.memberRemoved) this.#options.onRefused({ reason: 'memberRemoved', detail: reason });
  }

  /** An open connection has ended without this member closing it. */
  #lost(reason: string, refused = false): void {
    assert(this.#state.kind === 'open', 'a link was lost that was not open');
    const { clock, limits, onLost } = this.#options;
    const { sinceMs, url } = this.#state;
    this.counts.lostConnections++;
    if (clock.monotonicMs() - sinceMs >= limits.stableMs) this.#attempt = 0;
    this.#ended(reason);
    this.#retryLater(`lost: ${reason}`, url, refused);
    onLost();
  }

  /**
   * Messages that were passed to the socket count as sent; those still queued have certainly not
   * been sent.
   */
  #ended(reason: string): void {
    const dropped = this.#queue.clear();
    if (dropped > 0) {
      this.#options.log.debug('dropped messages to a peer', { messages: dropped, reason });
      this.#dropped(dropped);
    }
  }

  #retryLater(trouble: string, url: string, refused: boolean): void {
    const { clock, limits, log, random } = this.#options;
    const maxMs = refused ? limits.refusedBackOffMostMs : limits.backOffMostMs;
    // All URLs of a peer are tried before the wait grows.
    const round = Math.floor(this.#attempt++ / this.candidateUrls.length);
    const waitMs = backoffMs(round, { minMs: limits.backOffFirstMs, maxMs, random });
    this.#state = { kind: 'waiting', refused, timer: clock.after(waitMs, () => this.#dial()) };
    const known = this.#loggedTrouble.get(url) === trouble;
    log[known ? 'debug' : 'warn']('no connection to peer', { url, reason: trouble });
    this.#loggedTrouble.set(url, trouble);
  }

  #dropped(messages: number): void {
    this.counts.droppedMessages += messages;
    this.#options.onDropped();
  }
}

// A client that watches and, when its stream breaks, resumes on another member where it stopped. It
// knows the expected events from the true history. It must get exactly these, each once, in order,
// whole revisions at a time, with the previous values (etcd's watch guarantees).

import type { Random } from '../../common/runtime/random.ts';
import type { Outbound } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import {
  type Event,
  EventEventType,
  type KeyValue,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Caller, SimServer } from './caller.ts';
import { keyPrefix, keysEnd } from './client.ts';
import type { Credentials } from './credentials.ts';
import { previousValueExcuses } from './excuses.ts';
import { show } from './history.ts';
import { demand, type Journal } from './journal.ts';
import type { WorldOptions } from './options.ts';
import type { SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';
import type { TrueEvent, Truth } from './truth.ts';
import { need } from './user-model.ts';

/** How long it stays with one member before it changes to another one. */
const stayMs = 6_000;
/** Number of messages in transit that fill a stream. */
const windowMax = 4;
const retryMs = 200;
/** How long it waits after it was refused. */
const refusedMs = 600;
const refusals = (['userEmpty', 'invalidAuthToken', 'permissionDenied'] as const).map((key) => apiError(key));

export interface WatchClientParts {
  readonly name: string;
  readonly world: WorldOptions;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly journal: Journal;
  readonly caller: Caller;
  readonly truth: Truth;
  readonly servers: () => readonly SimServer[];
  readonly credentials: Credentials;
}

export class WatchClient {
  readonly name: string;
  /** Everything up to this revision has been delivered; undefined before the first response. */
  cursor: number | undefined;
  received = 0;
  private readonly parts: WatchClientParts;
  /** Undefined means every key. */
  private readonly key: string | undefined;
  private readonly prevKv: boolean;
  private readonly progressNotify: boolean;
  private stream: WatchStreamEnd | undefined;

  constructor(parts: WatchClientParts) {
    const { random, world, name } = parts;
    this.parts = parts;
    this.name = name;
    this.key = random.below(3) === 0 ? `${keyPrefix}${random.below(world.keys)}` : undefined;
    this.prevKv = random.below(2) === 0;
    this.progressNotify = random.below(2) === 0;
    this.connect();
  }

  /** Whether it has received all events. */
  get isUpToDate(): boolean {
    const { truth } = this.parts;
    return this.cursor !== undefined && this.expected(this.cursor, truth.revision).length === 0;
  }

  private expected(after: number, to: number): TrueEvent[] {
    return this.parts.truth.eventsBetween(after, to, (key) => this.key === undefined || key === this.key);
  }

  private connect(): void {
    const { random, timeline, journal, name } = this.parts;
    const servers = this.parts.servers();
    const server = servers[random.below(servers.length)]!;
    const startRevision = this.cursor === undefined ? 0 : this.cursor + 1;
    journal.note(`${name} watches @${server.name} from ${startRevision}`);
    const request = WatchRequest.create({
      createRequest: WatchCreateRequest.create({
        key: Buffer.from(this.key ?? keyPrefix),
        rangeEnd: this.key === undefined ? keysEnd : Buffer.alloc(0),
        startRevision,
        prevKv: this.prevKv,
        progressNotify: this.progressNotify,
      }),
    });
    const stream = new WatchStreamEnd(this.parts, server, request, {
      message: (message) => this.take(stream, message, server),
      broken: () => {
        if (this.stream === stream) timeline.after(retryMs * random.next(), () => this.reconnect(stream));
      },
    });
    this.stream = stream;
    timeline.after(stayMs * 2 * random.next(), () => {
      if (random.below(4) === 0) stream.pauseReading();
      else this.reconnect(stream);
    });
    timeline.after(stayMs * 3, () => this.reconnect(stream));
  }

  private reconnect(from: WatchStreamEnd): void {
    if (this.stream !== from) return;
    this.stream = undefined;
    from.cancel();
    this.connect();
  }

  private take(from: WatchStreamEnd, message: WatchResponse, server: SimServer): void {
    if (this.stream !== from) return;
    const { journal, name } = this.parts;
    const { events, created, canceled, cancelReason, compactRevision, header } = message;
    const revision = header!.revision;
    const note = `${events.length} events${created ? ' created' : ''}${canceled ? ` cancelled, compacted ${compactRevision}` : ''}`;
    journal.note(`${name} gets ${note} at ${revision}`);
    if (canceled && cancelReason !== '' && compactRevision === 0) {
      this.refused(from, cancelReason, server);
      return;
    }
    if (created) {
      this.cursor ??= revision;
      return;
    }
    const cursor = this.cursor!;
    if (canceled) this.cancelled(from, compactRevision, cursor);
    else if (events.length === 0) this.progressed(revision, cursor);
    else this.told(events, revision, cursor);
  }

  /** It may not read its keys, now or any longer. */
  private refused(from: WatchStreamEnd, reason: string, server: SimServer): void {
    const { timeline, random, credentials, name, world } = this.parts;
    const error = refusals.find(({ message }) => reason.endsWith(message));
    demand(world.secured && error !== undefined, () => `${name} is refused: ${reason}`);
    const again = (): void => {
      timeline.after(refusedMs * random.next(), () => this.reconnect(from));
    };
    if (credentials.canHelp(error)) credentials.renew(server, again);
    else again();
  }

  private told(events: readonly Event[], revision: number, cursor: number): void {
    const last = events[events.length - 1]!.kv!.modRevision;
    this.compare(events, this.expected(cursor, last), cursor);
    this.checkPermission(last);
    demand(revision >= last, () => `${this.name} gets revision ${last} with a header at ${revision}`);
    this.cursor = Math.max(cursor, last);
    this.received += events.length;
  }

  /** It must have had the permission at the event, or later: then it may read what was before. */
  private checkPermission(revision: number): void {
    const { truth, credentials, name } = this.parts;
    const range = this.key === undefined ? [Buffer.from(keyPrefix), keysEnd] : [Buffer.from(this.key), Buffer.alloc(0)];
    const window = { from: truth.positionsAt(revision).from, to: truth.position };
    demand(
      truth.users.couldEver(credentials.user, [need('read', range[0]!, range[1]!)], window),
      () => `${name} gets revision ${revision}, and had no permission from then on`,
    );
  }

  private cancelled(from: WatchStreamEnd, compactRevision: number, cursor: number): void {
    const { truth, name } = this.parts;
    const known = truth.model.compactRevision;
    demand(
      compactRevision > cursor + 1 && compactRevision <= known,
      () => `${name} at ${cursor} gets a compaction at ${compactRevision}, the log has ${known}`,
    );
    // As the API specifies, compacted events are lost for this client.
    this.cursor = compactRevision - 1;
    this.reconnect(from);
  }

  /** Handles the message "everything up to here has been sent". */
  private progressed(revision: number, cursor: number): void {
    const missed = this.expected(cursor, revision);
    demand(
      missed.length === 0,
      () => `${this.name} gets progress to ${revision} without ${missed.length} events after ${cursor}`,
    );
    this.cursor = Math.max(cursor, revision);
  }

  private compare(events: readonly Event[], expected: readonly TrueEvent[], cursor: number): void {
    const told = inOrder(events.map((event) => this.line(event))).join('; ');
    const true_ = inOrder(expected.map((event) => this.trueLine(event))).join('; ');
    demand(told === true_, () => `${this.name} after ${cursor} gets [${told}] instead of [${true_}]`);
  }

  private line({ type, kv, prevKv }: Event): Line {
    const { key, modRevision } = kv!;
    const change = type === EventEventType.DELETE ? 'deleted' : show(kv);
    return { revision: modRevision, key: key.toString('latin1'), text: `${change}${this.before(modRevision, prevKv)}` };
  }

  private trueLine({ revision, key, kv, previous }: TrueEvent): Line {
    return { revision, key, text: `${kv === undefined ? 'deleted' : show(kv)}${this.before(revision, previous)}` };
  }

  private before(revision: number, previous: KeyValue | undefined): string {
    const { journal, truth } = this.parts;
    if (!this.prevKv) return '';
    if (journal.excuses.note(previousValueExcuses, revision <= truth.model.compactRevision && 'compacted')) return '';
    return ` before ${show(previous) ?? 'nothing'}`;
  }
}

interface Line {
  readonly revision: number;
  readonly key: string;
  readonly text: string;
}

/**
 * Revisions in order of arrival, with sorted keys within a revision, where the order has no
 * meaning.
 */
function inOrder(lines: readonly Line[]): string[] {
  const sorted = lines.map((line, at) => ({ ...line, at }));
  sorted.sort((a, b) => (a.revision === b.revision ? (a.key < b.key ? -1 : 1) : a.at - b.at));
  return sorted.map(({ revision, key, text }) => `${revision} ${key} ${text}`);
}

interface StreamHandlers {
  message(message: WatchResponse): void;
  broken(): void;
}

/**
 * The client's end of a stream: messages are delayed and arrive in order, and unread messages fill
 * it.
 */
class WatchStreamEnd {
  private readonly parts: WatchClientParts;
  private readonly handlers: StreamHandlers;
  private process: SimProcess | undefined;
  private readonly drainListeners: (() => void)[] = [];
  private unread = 0;
  private arrivesMs = 0;
  private reads = true;
  private readonly held: WatchResponse[] = [];
  private over = false;
  private cancelServer: () => void = () => {};

  constructor(parts: WatchClientParts, server: SimServer, request: WatchRequest, handlers: StreamHandlers) {
    this.parts = parts;
    this.handlers = handlers;
    const { timeline, caller } = parts;
    timeline.after(caller.delayMs(), () => {
      const { process } = server;
      if (this.over) return;
      if (process?.isAlive !== true) return this.break();
      this.process = process;
      caller.onEnd(process, () => this.break());
      process.run(() => {
        if (this.over) return;
        if (server.node === undefined) return this.break();
        try {
          const inbound = server.node.service.watch(parts.credentials.call, this.outbound());
          this.cancelServer = () => inbound.cancel();
          inbound.message(request);
        } catch (error) {
          // A learner does not serve watches; transports turn exceptions of a call into responses.
          demand(isApiError(error, 'notSupportedForLearner'), () => `${parts.name}: ${(error as Error).stack}`);
          this.break();
        }
      });
    });
  }

  private outbound(): Outbound<WatchResponse> {
    const stream = this;
    return {
      get writable() {
        return stream.unread < windowMax;
      },
      send: (message) => {
        this.unread++;
        const { timeline, caller } = this.parts;
        this.arrivesMs = Math.max(this.arrivesMs, timeline.nowMs + caller.delayMs());
        timeline.at(this.arrivesMs, () => this.arrive(message));
        return this.unread < windowMax;
      },
      onDrain: (listener) => void this.drainListeners.push(listener),
      end: () => this.break(),
      fail: () => this.break(),
    };
  }

  private arrive(message: WatchResponse): void {
    if (this.over) return;
    if (!this.reads) {
      this.held.push(message);
      return;
    }
    this.handlers.message(message);
    this.drained(1);
  }

  private drained(messages: number): void {
    this.process?.run(() => {
      const wasFull = this.unread >= windowMax;
      this.unread -= messages;
      if (wasFull && !this.over) for (const listener of this.drainListeners) listener();
    });
  }

  /** A slow reader: reads nothing for a while. */
  pauseReading(): void {
    this.reads = false;
    this.parts.timeline.after(stayMs, () => {
      this.reads = true;
      const held = this.held.splice(0);
      for (const message of held) if (!this.over) this.handlers.message(message);
      this.drained(held.length);
    });
  }

  private break(): void {
    if (this.over) return;
    this.over = true;
    this.handlers.broken();
  }

  cancel(): void {
    this.over = true;
    this.process?.run(() => this.cancelServer());
  }
}

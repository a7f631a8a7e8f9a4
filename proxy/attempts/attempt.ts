// The way from the proxy to one instance, for one request or connection of a client. A protocol
// reports here what happens on it. The attempt passes that on to the balancer, and to the loop that
// decides what follows (attempts.ts).

import type { LinkState } from '../../common/port/listener/kernel-tcp.ts';
import { codeOf, isShortage } from '../../common/runtime/error-text.ts';
import type { FaultKind } from '../../registry/records/reports/proxy-reports.ts';
import type { Assignment } from '../balance/assignment.ts';
import { doubtMs } from '../balance/probe-ration.ts';
import type { Dialogue } from '../sockets/dialogue.ts';
import type { Endpoint } from '../sockets/open-instance.ts';

/**
 * How an attempt ends early. `declined`: the instance says that it has not processed the request.
 * `stale`: a connection that was used before ended without a byte, perhaps because it was idle.
 * `refused`: nothing listens at the port. `denied`: by an intention. `shortage`: this process lacks descriptors or memory.
 */
export type Loss = 'declined' | 'stale' | 'broken' | 'timeout' | 'refused' | 'denied' | 'shortage';

export interface AttemptOwner {
  answered(attempt: Attempt): void;
  lost(attempt: Attempt, loss: Loss, cause: string): boolean;
}

/** The connection that an attempt uses. */
export interface Link {
  /** Undefined if the system does not tell. */
  linkState(): LinkState | undefined;
  /** Whether the process of the instance has just shown a sign of life. If not, it is asked for one. */
  askServer?(): boolean;
  /** Whether nothing has arrived since that question. */
  readonly isAsked?: boolean;
}

export interface Candidate {
  readonly place: Endpoint;
  /** Absent for a host that is no instance. */
  readonly assignment?: Assignment | undefined;
  /** See `Attempt`. */
  readonly isStandIn?: boolean | undefined;
}

/** Only its own methods change an attempt. */
export type Attempt = Readonly<AttemptState>;

export function newAttempt(owner: AttemptOwner, candidate: Candidate): Attempt {
  return new AttemptState(owner, candidate);
}

class AttemptState {
  host: string;
  readonly port: number;
  /** Undefined for a host that is no instance. */
  readonly assignment: Assignment | undefined;
  /** The request may have reached the instance. */
  isConnected = false;
  isHeard = false;
  /** An intention probably refuses it, and the instance's machine decides. */
  isOnTrial = false;
  /** Its hedge was answered with an error, so no further instance will get the work. */
  hasFailedHedge = false;
  /** It leads to another datacenter although the name had not failed over, so the intention of ours applies. */
  readonly isStandIn: boolean;
  /** Bytes of the client, and of the instance. */
  bytesSent = 0;
  bytesReceived = 0;
  /** How long nothing has moved. This and the following times are counted in ticks (deadlines.ts). */
  silentMs = 0;
  /** How long the instance has sent nothing. */
  unheardMs = 0;
  /** How long the client has waited since the instance last accepted its bytes; undefined if it has an answer. */
  waitedMs: number | undefined;
  /** How long the instance has left its client's keepalive unanswered, if it has. */
  unansweredMs: number | undefined;
  /** How long the destination has not led to the instance. */
  #unmatchedMs = 0;
  /** What the instance had accepted at the last tick of this wait. */
  #bytesAccepted: number | undefined;
  #link: Link | undefined;
  #cancel: (() => void) | undefined;
  readonly #owner: AttemptOwner;

  constructor(owner: AttemptOwner, { assignment, isStandIn = false, place: { host, port } }: Candidate) {
    this.#owner = owner;
    this.host = host;
    this.port = port;
    this.assignment = assignment;
    this.isStandIn = isStandIn;
  }

  /** Continues where an earlier process has stopped. No gate of this process has allowed it yet. */
  resume(
    { bytesReceived, bytesSent }: Readonly<Record<'bytesSent' | 'bytesReceived', number>>,
    isHeard: boolean,
  ): void {
    [this.bytesSent, this.bytesReceived] = [bytesSent, bytesReceived];
    [this.isConnected, this.isOnTrial, this.isHeard] = [true, true, isHeard];
  }

  /** Replaces the name of the host, before the attempt is opened. */
  resolved(address: string): void {
    this.host = address;
  }

  setTrial(isOnTrial: boolean): void {
    this.isOnTrial = isOnTrial;
  }

  hedgeFailed(): void {
    this.hasFailedHedge = true;
  }

  /** The attempt uses this connection from now on. */
  use(link: Link | undefined): void {
    this.#link = link;
  }

  /** `cancel` ends what the protocol does on this attempt. It replaces the last one. */
  onCancel(cancel: () => void): void {
    this.#cancel = cancel;
  }

  /** The loop is done with this attempt. */
  close(): void {
    this.#cancel?.();
    this.assignment?.closed();
  }

  tick(ms: number): void {
    this.silentMs += ms;
    if (!this.isConnected) return;
    this.unheardMs += ms;
    if (this.unansweredMs !== undefined) this.unansweredMs = this.#link?.isAsked ? this.unansweredMs + ms : undefined;
  }

  /** Counts a tick of the client's wait. Returns how long the instance has been frozen, and has accepted no bytes. */
  countFrozen(ms: number): number {
    if (this.waitedMs === undefined || this.assignment === undefined) return 0;
    const accepted = this.#link?.linkState()?.bytesAccepted ?? this.bytesSent;
    this.waitedMs = accepted > (this.#bytesAccepted ?? accepted) ? 0 : this.waitedMs + ms;
    this.#bytesAccepted = accepted;
    if (this.waitedMs <= doubtMs) return 0;
    this.assignment.doubted({ waitedMs: this.waitedMs, isFirst: !this.isHeard });
    return Math.min(this.waitedMs, this.assignment.frozenMs);
  }

  /** Counts a tick. Returns for how long the destination has certainly not led to the instance. */
  countUnmatched(ms: number, isMatched: boolean): number {
    this.#unmatchedMs = isMatched ? 0 : this.#unmatchedMs + ms;
    // The first tick may come just after the change.
    return this.#unmatchedMs - ms + 1;
  }

  /** How long the instance's machine has answered nothing. Where the system does not tell, the probe does. */
  awayMs(frozenMs: number): number {
    return Math.max(this.#link?.linkState()?.awayMs ?? frozenMs, this.unansweredMs ?? 0);
  }

  /** Flow control has let bytes move again, so the pause was no silence of the instance. */
  unblocked(): void {
    this.silentMs = 0;
  }

  /** Passes on the client's keepalive. */
  askServer(): void {
    this.unansweredMs = this.#link?.askServer?.() === false ? (this.unansweredMs ?? 0) : undefined;
  }

  connected(): void {
    this.isConnected = true;
    this.silentMs = 0;
    this.assignment?.connected();
  }

  sent(bytes: number): void {
    this.silentMs = 0;
    this.waitedMs ??= 0;
    this.bytesSent += bytes;
    this.assignment?.sent(bytes);
  }

  /** With 0 for bytes that are no payload. */
  received(bytes: number): void {
    this.isHeard = true;
    this.silentMs = 0;
    this.unheardMs = 0;
    this.waitedMs = undefined;
    this.#bytesAccepted = undefined;
    this.bytesReceived += bytes;
    this.assignment?.received(bytes);
  }

  /** The client stays with this instance: other attempts end, and there will be no more. */
  answered(): void {
    this.#owner.answered(this);
  }

  /** Bytes flow in both directions from now on, and the joined sockets end themselves. */
  joined(dialogue: Dialogue): void {
    this.#cancel = undefined;
    if (dialogue.isAsked) this.waitedMs ??= 0;
    this.assignment?.carries(dialogue);
  }

  /** Reports the outcome. `error`: why the answer counts against the instance, if it does. */
  judged(error: string | undefined, kind?: FaultKind): void {
    if (error === undefined) this.assignment?.succeeded();
    else this.assignment?.failed('error', error, kind);
  }

  /** Returns false, and does nothing, if the attempt has ended. */
  lost(loss: Loss, cause: string): boolean {
    return this.#owner.lost(this, loss, cause);
  }

  /** Reports the error of its socket. */
  failed(error: Error): void {
    const ofConnecting = isShortage(error) ? 'shortage' : codeOf(error) === 'ECONNREFUSED' ? 'refused' : 'broken';
    this.lost(this.isConnected ? 'broken' : ofConnecting, error.message);
  }

  /** Counts the loss against the instance, if that has caused it. */
  blame(loss: Loss, cause: string): void {
    if (loss !== 'broken' && loss !== 'timeout' && loss !== 'refused') return;
    this.assignment?.failed(this.isConnected && loss !== 'refused' ? loss : 'unreachable', cause);
  }
}

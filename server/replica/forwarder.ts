// Requests between members. Proposals, lease renewals and TTL queries go to the leader; named
// queries can go to any member. A proposal is sent once. Whether a lost one took effect is
// unknown, so it is never sent again: the caller gets a timeout (jetcd's blind retries cost it
// acknowledged writes, jepsen.io 2024).

import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { TransientMap } from '../../common/runtime/transient-map.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError, type ErrorKey, errorKeyOf } from '../../common/wire/api/errors.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import {
  type Command,
  CommandBatch,
  type ForwardedResult,
  ForwardedResults,
  RemainingTtlAnswer,
  RemainingTtlQuestion,
} from '../commands/generated/commands.ts';
import { renewalsName } from '../peer/peer-message.ts';
import { AppliedWaiters } from './applied-waiters.ts';
import {
  encodeOutcome,
  ForwardedAnswers,
  inParts,
  knownError,
  type Outcome,
  withoutAnswer,
} from './forwarded-results.ts';
import type { OutgoingMessage, Peers } from './peers.ts';
import { answerRenewals } from './renewal-batches.ts';

const remainingName = 'remainingTtl';

/**
 * Answers a query from another member, given its bytes. If it fails, no answer is sent: the sender
 * has its own timeout.
 */
export type Answerer = (question: Buffer) => MaybePromise<Buffer>;

/** The leader's part in a request from another member. */
export interface LeaderWork {
  /**
   * Proposes each command and reports each outcome at least once. Returns false if this member is
   * not the leader; then no command was accepted.
   */
  propose(commands: readonly Command[], settle: (place: number, outcome: Outcome) => void): boolean;
  /** Returns the TTL in seconds, or null if the lease does not exist. */
  readonly renew: (lease: bigint) => MaybePromise<number | null>;
  remaining(lease: bigint): MaybePromise<number | null>;
  /**
   * Called before `member` is sent the result of a command: it passes the result on only after
   * applying the command itself.
   */
  sendCommit(member: bigint): void;
}

interface Waiting {
  readonly to: bigint;
  readonly deadlineMs: number;
  /** Number of commands or queries in the request. */
  readonly weight: number;
  /** A renewal may be sent again, so it does not wait for a leader that has been replaced. */
  readonly isRenewal: boolean;
  /** Returns whether this message completes the answer. */
  readonly take: (message: OutgoingMessage) => boolean;
  readonly done: () => void;
  readonly fail: (error: Error) => void;
}

export interface ForwarderOptions {
  readonly peers: Peers;
  readonly clock: Clock;
  readonly random: Random;
  readonly work: LeaderWork;
  /** Other queries that this member answers, by name. */
  readonly answers: ReadonlyMap<string, Answerer>;
  readonly requestTimeoutMs: number;
  /** Limit for commands and queries that are waiting for an answer. */
  readonly waitingMax: number;
  readonly appliedIndex: () => number;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  /** Starts at a random number, so that answers from before a restart do not match. */
  #nextId: bigint;
  readonly #waiting = new TransientMap<bigint, Waiting>();
  readonly #applying = new AppliedWaiters();
  /** Total weight of pending requests. */
  #weight = 0;
  /** Number of commands whose callers still wait for the result. */
  pendingCommands = 0;
  readonly #answers: ReadonlyMap<string, Answerer>;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#nextId = options.random.bits64();
    this.#answers = new Map([
      ...options.answers,
      [remainingName, (body) => this.#answerRemaining(body)],
      [renewalsName, (body) => answerRenewals(body, options.work.renew)],
    ]);
  }

  // ---- requesting

  /**
   * Has `leader` propose the commands. Resolves once those that it carried out are applied on this
   * member too, so that reads here see them.
   */
  async propose(
    leader: bigint,
    commands: readonly Command[],
  ): Promise<Pick<ForwardedAnswers, 'results' | 'lastIndex'>> {
    const { clock, requestTimeoutMs, appliedIndex } = this.#options;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    const answers = new ForwardedAnswers(commands);
    this.pendingCommands += commands.length;
    const request = (id: bigint): OutgoingMessage => ({
      kind: 'proposal',
      id,
      commands: encode(CommandBatch, { commands: [...commands] }),
      deadlineMs: Math.ceil(requestTimeoutMs),
    });
    try {
      await this.#exchange(leader, commands.length, request, (message) => {
        if (message.kind !== 'proposalDone') throw apiError('timeoutDueToConnectionLost');
        return answers.take(message.results);
      });
      await this.#applying.wait(answers.lastIndex, appliedIndex(), deadlineMs);
      return answers;
    } finally {
      this.pendingCommands -= commands.length;
    }
  }

  async remaining(leader: bigint, lease: bigint): Promise<number | null> {
    const question = encode(RemainingTtlQuestion, { lease });
    const { found, remaining } = decode(RemainingTtlAnswer, await this.question(leader, remainingName, question));
    return found ? remaining : null;
  }

  /** Sends a named query to any member, which has `longerMs` more than the usual time for it. */
  async question(member: bigint, name: string, body: Buffer, longerMs = 0): Promise<Buffer> {
    const answer = await this.#ask(member, (id) => ({ kind: 'question', id, name, body }), longerMs);
    if (answer.kind !== 'answer') throw apiError('timeoutDueToConnectionLost');
    return answer.body;
  }

  async #ask(to: bigint, request: (id: bigint) => OutgoingMessage, longerMs = 0): Promise<OutgoingMessage> {
    let answer: OutgoingMessage | undefined;
    const take = (message: OutgoingMessage): boolean => {
      answer = message;
      return true;
    };
    await this.#exchange(to, 1, request, take, longerMs);
    return answer!;
  }

  /** Sends a request and passes the answers to `take` until it has everything. */
  #exchange(
    to: bigint,
    weight: number,
    request: (id: bigint) => OutgoingMessage,
    take: Waiting['take'],
    longerMs = 0,
  ): Promise<void> {
    return new Promise((done, fail) => {
      if (this.#weight + weight > this.#options.waitingMax) return fail(apiError('tooManyRequests'));
      const id = this.#nextId;
      this.#nextId = BigInt.asUintN(64, id + 1n);
      const deadlineMs = this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs + longerMs;
      const message = request(id);
      const isRenewal = message.kind === 'keepAlive' || (message.kind === 'question' && message.name === renewalsName);
      const waiting = { to, deadlineMs, weight, isRenewal, take, done, fail };
      this.#waiting.set(id, waiting);
      this.#weight += weight;
      if (this.#options.peers.sendDriver(to, message)) return;
      // It was never sent, so the caller may ask again, possibly another leader.
      this.#forget(id, waiting);
      fail(apiError('notLeader'));
    });
  }

  #forget(id: bigint, { weight }: Waiting): void {
    if (this.#waiting.delete(id)) this.#weight -= weight;
  }

  /**
   * Rejects requests that have waited too long. `leader` is the leader known now: if it is not the
   * member that was asked, that explains the silence.
   */
  expire(nowMs: number, leader: bigint): void {
    for (const [id, waiting] of this.#waiting.entries()) {
      if (waiting.deadlineMs > nowMs) continue;
      this.#forget(id, waiting);
      waiting.fail(apiError(waiting.to === leader ? 'timeout' : 'timeoutDueToLeaderFail'));
    }
    this.#applying.expire(nowMs);
  }

  /** Answers the forwarded commands that wait for entries up to `index` on this member. */
  applied(index: number): void {
    this.#applying.reached(index);
  }

  /**
   * Call this when the known leader has changed. `lost` is a former leader whose connection has broken. Once it has
   * a successor, its answers are not awaited any longer, so callers can act seconds before their timeout.
   */
  leaderIs(leader: bigint, lost?: bigint): void {
    for (const [id, waiting] of this.#waiting.entries()) {
      const isInVain = waiting.isRenewal || (waiting.to === lost && leader !== 0n);
      if (!isInVain || waiting.to === leader) continue;
      this.#forget(id, waiting);
      waiting.fail(apiError(waiting.isRenewal ? 'notLeader' : 'timeoutDueToLeaderFail'));
    }
  }

  failAll(error: Error): void {
    for (const waiting of this.#waiting.values()) waiting.fail(error);
    this.#waiting.clear();
    this.#weight = 0;
    this.#applying.failAll(error);
  }

  // ---- both sides

  /** Handles a message from another member's driver. */
  receive(from: bigint, message: OutgoingMessage): void {
    switch (message.kind) {
      case 'proposal':
        this.#serveProposal(from, message.id, message.commands);
        return;
      case 'keepAlive':
        this.#serveKeepAlive(from, message.id, message.lease);
        return;
      case 'question':
        this.#serveQuestion(from, message);
        return;
      case 'proposalFailed':
      case 'keepAliveFailed':
        this.#refused(from, message.id, message.error);
        return;
      default:
        this.#answered(from, message);
    }
  }

  #waitingFor(from: bigint, id: bigint): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    return waiting?.to === from ? waiting : undefined;
  }

  #refused(from: bigint, id: bigint, error: string): void {
    const waiting = this.#waitingFor(from, id);
    if (waiting === undefined) return;
    this.#forget(id, waiting);
    waiting.fail(knownError(error));
  }

  #answered(from: bigint, message: OutgoingMessage): void {
    const { id } = message;
    const waiting = this.#waitingFor(from, id);
    if (waiting === undefined) return;
    try {
      if (!waiting.take(message)) return;
      waiting.done();
    } catch (error) {
      waiting.fail(error as Error);
    }
    this.#forget(id, waiting);
  }

  // ---- answering

  #serveProposal(from: bigint, id: bigint, bytes: Buffer): void {
    const { peers, work } = this.#options;
    const { commands } = decode(CommandBatch, bytes);
    const results: ForwardedResult[] = [];
    let left = commands.length;
    const taken = work.propose(commands, (place, outcome) => {
      if (results[place] !== undefined) return;
      results[place] = encodeOutcome(commands[place]!, outcome);
      left--;
      if (left === 0) this.#sendResults(from, id, results);
    });
    if (!taken) peers.sendDriver(from, { kind: 'proposalFailed', id, error: 'notLeader' satisfies ErrorKey });
  }

  #sendResults(from: bigint, id: bigint, results: readonly ForwardedResult[]): void {
    const { peers, work } = this.#options;
    work.sendCommit(from);
    const send = (part: ForwardedResults): boolean =>
      peers.sendDriver(from, { kind: 'proposalDone', id, results: encode(ForwardedResults, part) });
    for (const part of inParts(results)) {
      // The send queue may already hold other large messages, and then no more are accepted.
      if (!send(part))
        send({
          ...part,
          results: part.results.map((result) => (result.error === '' ? withoutAnswer(result) : result)),
        });
    }
  }

  #serveKeepAlive(from: bigint, id: bigint, lease: bigint): void {
    const { peers, work } = this.#options;
    answer(
      () => work.renew(lease),
      (ttl) => peers.sendDriver(from, { kind: 'keepAliveDone', id, ttlSeconds: ttl ?? 0 }),
      (error) => peers.sendDriver(from, { kind: 'keepAliveFailed', id, error: errorKeyOf(error) ?? 'timeout' }),
    );
  }

  #serveQuestion(from: bigint, { id, name, body }: OutgoingMessage & { kind: 'question' }): void {
    const answerer = this.#answers.get(name);
    if (answerer === undefined) return;
    answer(
      () => answerer(body),
      (found) => this.#options.peers.sendDriver(from, { kind: 'answer', id, name, body: found }),
      () => {},
    );
  }

  async #answerRemaining(body: Buffer): Promise<Buffer> {
    const remaining = await this.#options.work.remaining(decode(RemainingTtlQuestion, body).lease);
    return encode(RemainingTtlAnswer, { found: remaining !== null, remaining: remaining ?? 0 });
  }
}

function answer<T>(work: () => MaybePromise<T>, done: (value: T) => void, failed: (error: Error) => void): void {
  try {
    const value = work();
    if (value instanceof Promise) value.then(done, failed);
    else done(value);
  } catch (error) {
    failed(error as Error);
  }
}

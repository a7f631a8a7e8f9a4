// Elects one process among all agents, DNS nodes and proxies: the one that has the keeper's key. A
// process that follows the registry learns of a vacancy from its watch (`see`); the others read one
// key a minute. Then every candidate waits for a random moment, and the first to write the key wins.
// The slower the cluster answers, the longer the waits, so that only a few campaign at once.
// The copies of a sync elect one in the same way, for an office of their own.

import { isDenied } from '../../common/client/is-denied.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { TaskStatus } from '../../common/runtime/tasks/task-status.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { createdAt, put } from '../../common/wire/api/txn.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { keeperRecord } from '../records/keeper/keeper-keys.ts';

const lookPeriodMs = 60_000;
/** How long candidates wait at most, so that a thousand do not write at once. */
const headStartMaxMs = 400;
/** The number of candidates for which the waits are made. */
const crowd = 10_000;
/**
 * The waits spread over this many times the duration of a read. A campaign takes about three such
 * durations until the others see it, and meanwhile the number of campaigns grows sevenfold.
 */
const readsPerHeadStart = 14;
/** A longer wait is interrupted by another read, because the cluster may have recovered. */
const waitMaxMs = 10_000;
const retryMs = 2_000;
const callTimeoutMs = 3_000;

/** What the election is for. */
export interface Office {
  readonly key: string;
  /** Completes "this process is now …". */
  readonly title: string;
  /** The office is vacant for that long after a crash. */
  readonly leaseTtlSeconds: number;
  /** For a process that may not take the office while it is vacant. */
  readonly vacancyWarning: string;
  /** Gets each denial, if every candidate should have the right. */
  readonly status?: TaskStatus;
  /**
   * All that the holder does goes through `Term.write`. So if no renewal was answered in time, the term lasts
   * for this much longer while the process finds out whether its lease has survived. Default: 0.
   */
  readonly doubtMs?: number;
  /** Further fields of the key's value: for the whole term, and until `Term.caughtUp` is written. */
  readonly fields?: Readonly<Record<'always' | 'atFirst', object>>;
}

function keeperOffice(prefix: string): Office {
  return {
    key: keeperRecord.under(prefix).key(),
    title: 'the keeper of the registry',
    leaseTtlSeconds: 3,
    // A new keeper reads the whole registry, and every host is told of it.
    doubtMs: 6_000,
    vacancyWarning:
      'no process keeps the registry: there is no journal, and instances of unreachable agents are dropped; ' +
      'run "rollcall auth setup --keeper" for a few hosts, or start "rollcall dns" with its user',
    fields: { always: { keepsIndexes: true }, atFirst: { isCatchingUp: true } },
  };
}

/** The time in which this process is the keeper. */
export interface Term {
  /** Whether it still lasts, as far as this process knows. */
  readonly isOver: boolean;
  /** The store revision at which it began. */
  readonly revision: number;
  /** The write that tells readers that all changes up to `revision` are decided. */
  readonly caughtUp: m.RequestOp;
  /**
   * Carries out all writes, or none if the key of this term is gone, which ends the term. Resolves with their
   * responses, or with undefined.
   */
  write(operations: readonly m.RequestOp[]): Promise<readonly m.ResponseOp[] | undefined>;
}

export interface ElectionOptions extends TaskEnvironment {
  readonly service: Service;
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
  readonly prefix?: string;
  /** Default: that of the keeper. */
  readonly office?: Office;
  readonly onElected: (term: Term) => void;
  /** The term is over: another process may have been elected. */
  readonly onLost: () => void;
}

/** A vacancy in a slow cluster, in which this process lets others go first. */
interface Turn {
  readonly sinceMs: number;
  /** How much of the spread it waits, from 0 to 1. */
  readonly share: number;
  /** It has waited for as long as the last read demanded. */
  readonly isDue: boolean;
}

export class Election {
  readonly #options: ElectionOptions;
  readonly #office: Office;
  readonly #key: Buffer;
  readonly #backoff: Backoff;
  #timer: Timer | undefined;
  #lease: LeaseKeeper | undefined;
  #term: ElectedTerm | undefined;
  #isStarted = false;
  #isDenied = false;
  #isStoreFull = false;
  /** The key has been there for longer than its lease lasts without its holder. */
  #hasSeenKeeper = false;
  /** Whether the key exists, as a watch shows; undefined without one. */
  #isShown: boolean | undefined;
  /** Counts the planned looks, so that the result of an outdated one is ignored. */
  #looks = 0;
  /** Operators have been warned that nobody else is the keeper either. */
  #hasWarned = false;
  #closed = false;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#office = options.office ?? keeperOffice(options.prefix ?? defaultPrefix);
    this.#key = Buffer.from(this.#office.key);
    this.#backoff = createBackoff({ minMs: retryMs, maxMs: lookPeriodMs, random: options.random });
  }

  get isKeeper(): boolean {
    return this.#term !== undefined;
  }

  /** It tries to become the keeper whenever there is none, and has not been denied that. */
  get isCandidate(): boolean {
    return this.#isStarted && !this.#closed && !this.#isDenied;
  }

  /** The office is vacant, and nobody can take it, because the cluster has no room for a lease. */
  get isStoreFull(): boolean {
    return this.#isStoreFull;
  }

  start(): void {
    this.#isStarted = true;
    if (this.#isShown !== true) this.#lookAfter(this.#headStartMs());
  }

  /** What a watch of the registry shows: whether the key exists. */
  see(exists: boolean): void {
    this.#isShown = exists;
    if (!this.#isStarted || this.#closed || this.#isDenied) return;
    if (this.#lease !== undefined) {
      // Without a lease, this process cannot have written the key.
      if (exists && this.#lease.leaseId === undefined && this.#term === undefined) this.#giveUp();
    } else if (exists) {
      this.#stopLooking();
      this.#backoff.reset();
    } else {
      this.#lookAfter(this.#headStartMs());
    }
  }

  /** Ends the term, and stays a candidate after a pause. */
  stepDown(): void {
    if (this.#term !== undefined) this.#giveUp();
  }

  /** Resigns, so that another process can take over at once. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#office.status?.unlist();
    this.#timer?.cancel();
    const lease = this.#lease;
    this.#end();
    await lease?.revoke(callTimeoutMs).catch(() => {}); // otherwise, it expires
  }

  /**
   * The number of candidates whose wait has ended grows exponentially. So in a fleet of any size,
   * few have begun when the first one has won, and the others see that in their watch.
   */
  #headStartMs(maxMs = headStartMaxMs): number {
    return (maxMs * Math.log1p(this.#options.random.next() * crowd)) / Math.log1p(crowd);
  }

  #periodMs(): number {
    return lookPeriodMs * (0.5 + this.#options.random.next());
  }

  #stopLooking(): void {
    this.#looks++;
    this.#timer?.cancel();
  }

  #lookAfter(delayMs: number, turn?: Turn): void {
    this.#stopLooking();
    this.#timer = this.#options.clock.after(delayMs, () => void this.#look(turn));
  }

  async #look(turn: Turn | undefined): Promise<void> {
    const { clock, service } = this.#options;
    const look = this.#looks;
    const askedMs = clock.monotonicMs();
    try {
      const { kvs } = await service.range(m.RangeRequest.create({ key: this.#key, keysOnly: true }), call());
      if (this.#closed || look !== this.#looks) return;
      const spreadMs = readsPerHeadStart * (clock.monotonicMs() - askedMs);
      if (kvs.length > 0) this.#foundKeeper();
      else if (turn?.isDue === true || spreadMs <= headStartMaxMs) this.#campaign();
      else this.#awaitTurn(spreadMs, turn);
    } catch (error) {
      // Other parts of this process warn that the cluster is unavailable.
      this.#options.log.debug('cannot find out whether the registry has a keeper', { error: messageOf(error) });
      if (isDenied(error)) this.#office.status?.failed(error);
      if (!this.#closed && look === this.#looks) this.#lookAfter(this.#backoff.nextMs());
    }
  }

  #awaitTurn(spreadMs: number, turn: Turn | undefined): void {
    const { clock, random } = this.#options;
    const nowMs = clock.monotonicMs();
    const { share, sinceMs } = turn ?? { share: this.#headStartMs(1), sinceMs: nowMs };
    const leftMs = Math.max(0, sinceMs + share * spreadMs - nowMs);
    const isDue = leftMs <= waitMaxMs;
    this.#lookAfter(isDue ? leftMs : (waitMaxMs * (1 + random.next())) / 2, { share, sinceMs, isDue });
  }

  #foundKeeper(): void {
    this.#backoff.reset();
    this.#hasWarned = false;
    this.#office.status?.worked();
    if (this.#isShown === true && !this.#isDenied) return;
    // The keeper may have been this process before a crash.
    this.#lookAfter(this.#hasSeenKeeper ? this.#periodMs() : this.#office.leaseTtlSeconds * 1500 + this.#headStartMs());
    this.#hasSeenKeeper = true;
  }

  #campaign(): void {
    const { clock, random, service } = this.#options;
    const { doubtMs = 0 } = this.#office;
    let granted: bigint | undefined;
    this.#lease = createLeaseKeeper(service, {
      clock,
      random,
      log: silentLogger,
      ttlSeconds: this.#office.leaseTtlSeconds,
      resumes: doubtMs > 0,
      onTrouble: (error) => {
        this.#isStoreFull ||= isApiError(error, 'noSpace');
      },
      onGranted: (leaseId) => {
        this.#isStoreFull = false;
        if (granted === undefined) void this.#write(leaseId);
        else if (leaseId === granted) this.#stopLooking();
        else this.#giveUp();
        granted = leaseId;
      },
      onLost: (_leaseId, reason) => {
        if (reason === 'expired' || doubtMs === 0 || this.#term === undefined) return this.#giveUp();
        this.#stopLooking();
        this.#timer = clock.after(doubtMs, () => this.#giveUp());
      },
    });
  }

  async #write(leaseId: bigint): Promise<void> {
    const { clock, log, name, onElected, service } = this.#options;
    const { fields, key, title } = this.#office;
    const record = { name, since: clock.wallMs(), ...fields?.always };
    const request = m.TxnRequest.create({
      compare: [this.#createdAt(0)],
      success: [put(key, JSON.stringify({ ...record, ...fields?.atFirst }), leaseId)],
    });
    try {
      const { header, succeeded } = await service.txn(request, call());
      if (this.#closed || this.#lease?.leaseId !== leaseId) return;
      if (!succeeded) {
        this.#giveUp();
        return;
      }
      this.#isDenied = false;
      this.#office.status?.worked();
      this.#backoff.reset();
      const caughtUp = put(key, JSON.stringify(record), leaseId);
      this.#term = new ElectedTerm(service, this.#createdAt(header?.revision ?? 0), caughtUp, () => this.stepDown());
      log.info(`this process is now ${title}`);
      onElected(this.#term);
    } catch (error) {
      if (this.#closed) return;
      if (isDenied(error)) this.#office.status?.failed(error);
      if (isApiError(error, 'permissionDenied')) this.#denied(messageOf(error));
      else log.debug(`cannot become ${title}`, { error: messageOf(error) });
      this.#giveUp();
    }
  }

  /** An agent may not be the keeper if users have least privilege. Somebody else should be. */
  #denied(reason: string): void {
    const { log } = this.#options;
    if (!this.#isDenied) log.info(`this process cannot be ${this.#office.title}`, { reason });
    else if (!this.#hasWarned) {
      this.#hasWarned = true;
      log.warn(this.#office.vacancyWarning);
    }
    this.#isDenied = true;
  }

  #createdAt(createRevision: number): m.Compare {
    return createdAt(this.#key, createRevision);
  }

  #giveUp(): void {
    const lease = this.#lease;
    this.#end();
    void lease?.revoke(callTimeoutMs).catch(() => {}); // otherwise, it expires
    if (!this.#closed) this.#lookAfter(this.#isDenied ? this.#periodMs() : retryMs / 2 + this.#backoff.nextMs() / 2);
  }

  #end(): void {
    this.#lease = undefined;
    this.#isStoreFull = false;
    if (this.#term === undefined) return;
    this.#term.isOver = true;
    this.#term = undefined;
    this.#options.log.info(`this process is no longer ${this.#office.title}`);
    this.#options.onLost();
  }
}

class ElectedTerm implements Term {
  readonly #service: Service;
  readonly #isKeeper: m.Compare;
  readonly #onRefused: () => void;
  readonly revision: number;
  readonly caughtUp: m.RequestOp;
  isOver = false;

  constructor(service: Service, isKeeper: m.Compare, caughtUp: m.RequestOp, onRefused: () => void) {
    this.#onRefused = onRefused;
    this.caughtUp = caughtUp;
    this.#service = service;
    this.#isKeeper = isKeeper;
    this.revision = isKeeper.createRevision ?? 0;
  }

  async write(operations: readonly m.RequestOp[]): Promise<readonly m.ResponseOp[] | undefined> {
    if (this.isOver) return undefined;
    const request = m.TxnRequest.create({ compare: [this.#isKeeper], success: [...operations] });
    const { succeeded, responses } = await this.#service.txn(request, call());
    if (!succeeded && !this.isOver) this.#onRefused();
    return succeeded ? responses : undefined;
  }
}

function call(): ReturnType<typeof outgoingCall> {
  return outgoingCall({ metadata: requireLeader, timeoutMs: callTimeoutMs });
}

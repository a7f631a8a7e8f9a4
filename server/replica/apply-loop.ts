// Applies committed entries one by one, in order, and resumes by itself after waiting for values or
// for the store. Applies nothing while a snapshot is being installed, and skips entries that the
// snapshot already contains. An entry that deletes many keys takes several turns. Between them,
// readers see its open transaction not at all, and none of its rows is written.

import type { Clock } from '../../common/runtime/clock.ts';
import { Fifo } from '../../common/runtime/fifo.ts';
import { type Steps, stepFor } from '../../common/runtime/tasks/steps.ts';
import type { Applier, CommandResult, PreparedBatch } from '../apply/applier.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { Entry } from '../raft/entry.ts';

/** After this much applying, the loop lets heartbeats and keepalives through. */
const runMsMax = 20;

export interface ApplyLoopOptions {
  readonly applier: Applier;
  readonly store: Pick<MvccStore, 'rows' | 'whenWhole'>;
  /** How long such an entry may take in one turn. */
  readonly sliceMs: number;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** Whether a caller on this member waits for the answers to the entry's commands. */
  readonly isAnswered: (entry: Entry) => boolean;
  /** Called before an entry is applied that takes long. */
  readonly onLong: () => void;
  /** Called whenever such an entry is interrupted. Some of its commands may have taken effect. */
  readonly onInterrupted: () => void;
  /** Called when the entry has been applied. */
  readonly onApplied: (entry: Entry, results: readonly CommandResult[]) => void;
  /** Called when applying resumes after a wait. */
  readonly onResumed: () => void;
  readonly onFailure: (error: Error) => void;
}

/** An entry that is being applied in steps. */
interface LongEntry {
  readonly entry: Entry;
  readonly steps: Steps<readonly CommandResult[]>;
  readonly beganMs: number;
  readonly over: Promise<void>;
  readonly end: () => void;
}

export class ApplyLoop {
  readonly #options: ApplyLoopOptions;
  readonly #queue = new Fifo<Entry>();
  readonly #revoked = new WeakMap<Entry, ReadonlySet<bigint>>();
  #long: LongEntry | undefined;
  #running = false;
  #held = false;
  #stopped = false;

  constructor(options: ApplyLoopOptions) {
    this.#options = options;
  }

  push(entries: readonly Entry[]): void {
    this.#queue.pushAll(entries);
    this.#next();
  }

  get isInterrupted(): boolean {
    return this.#long !== undefined;
  }

  /** Whether an entry that is not applied yet revokes this lease. */
  mayRevoke(lease: bigint): boolean {
    const revokes = (entry: Entry): boolean => {
      if (entry.kind === 'membership' || entry.data.length === 0) return false;
      if (!this.#revoked.has(entry)) this.#revoked.set(entry, this.#options.applier.revokedBy(entry.data));
      return this.#revoked.get(entry)!.has(lease);
    };
    return (this.#long !== undefined && revokes(this.#long.entry)) || this.#queue.some(revokes);
  }

  /** Applies the rest of an interrupted entry now, however long that takes. */
  finishEntry(): void {
    this.#goOn(Number.POSITIVE_INFINITY);
  }

  /** Stops applying: a snapshot is about to replace the state. */
  hold(): void {
    this.#held = true;
  }

  /** Resumes: the snapshot is installed. */
  release(): void {
    this.#held = false;
    this.#next();
  }

  stop(): void {
    this.#stopped = true;
  }

  #next(): void {
    if (this.#running || this.#held || this.#stopped) return;
    const { applier, clock, store } = this.#options;
    const { rows } = store;
    const untilMs = this.#queue.length > 1 ? clock.monotonicMs() + runMsMax : undefined;
    this.#running = true;
    while (this.#queue.length > 0) {
      if (rows.congested || (untilMs !== undefined && clock.monotonicMs() > untilMs)) {
        this.#resumeAfter(rows.congested ? rows.drained() : new Promise((resolve) => clock.atTurnEnd(resolve)));
        return;
      }
      const entry = this.#queue.shift()!;
      if (this.isSuperseded(entry)) continue;
      if (entry.kind === 'membership' || entry.data.length === 0) {
        this.#options.onApplied(entry, entry.kind === 'membership' ? [applier.applyMembership(entry.data)] : []);
        continue;
      }
      const batch = applier.prepare(entry.data);
      if (batch.loading !== undefined) {
        this.#resumeAfter(
          batch.loading.then(() => (this.isSuperseded(entry) || this.#stopped ? undefined : this.#apply(entry, batch))),
        );
        return;
      }
      const rest = this.#apply(entry, batch);
      if (rest !== undefined) {
        this.#resumeAfter(rest);
        return;
      }
    }
    this.#running = false;
  }

  /**
   * A snapshot accepted after the entry was handed out already has its effects; they must not be
   * applied twice.
   */
  private isSuperseded({ index }: Entry): boolean {
    return this.#held || index <= this.#options.appliedIndex();
  }

  /** Returns a promise if the entry takes more than this turn. */
  #apply(entry: Entry, batch: PreparedBatch): Promise<void> | undefined {
    const { applier, clock, isAnswered, onApplied, onLong, sliceMs } = this.#options;
    if (!applier.takesLong(batch)) return void onApplied(entry, applier.apply(batch, entry.term, isAnswered(entry)));
    onLong();
    let end = (): void => {};
    const over = new Promise<void>((resolve) => (end = resolve));
    const steps = applier.applyInSteps(batch, entry.term, isAnswered(entry));
    this.#long = { entry, steps, beganMs: clock.monotonicMs(), over, end };
    this.#goOn(sliceMs);
    return this.#long === undefined ? undefined : over;
  }

  #goOn(forMs: number): void {
    const { clock, onApplied, onInterrupted, sliceMs, store } = this.#options;
    const long = this.#long;
    if (long === undefined) return;
    store.whenWhole = undefined;
    const step = stepFor(long.steps, clock, forMs);
    if (step.done === true) {
      this.#long = undefined;
      onApplied(long.entry, step.value);
      long.end();
      return;
    }
    store.whenWhole = long.over;
    store.rows.entryInterrupted();
    onInterrupted();
    clock.atTurnEnd(() => this.#long === long && this.#goOn(sliceMs));
  }

  #resumeAfter(wait: Promise<void>): void {
    wait.then(
      () => {
        this.#running = false;
        if (this.#stopped) return;
        this.#next();
        this.#options.onResumed();
      },
      (error: Error) => this.#options.onFailure(error),
    );
  }
}

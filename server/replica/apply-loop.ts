// Applies committed entries one by one, in order, and resumes by itself after waiting for values or
// for the store. Applies nothing while a snapshot is being installed, and skips entries that the
// snapshot already contains.

import type { Clock } from '../../common/runtime/clock.ts';
import { Fifo } from '../../common/runtime/fifo.ts';
import type { Applier, CommandResult, PreparedBatch } from '../apply/applier.ts';
import type { Entry } from '../raft/types.ts';
import type { RowStore } from '../storage/row-store.ts';

/** After this much applying, the loop lets heartbeats and keepalives through. */
const runMsMax = 20;

export interface ApplyLoopOptions {
  readonly applier: Applier;
  readonly rows: RowStore;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** Whether a caller on this member waits for the answers to the entry's commands. */
  readonly isAnswered: (entry: Entry) => boolean;
  /** Called before an entry is applied that takes long. */
  readonly onLong: () => void;
  /** Called after such an entry, with the time that it took. */
  readonly onLongOver: (tookMs: number) => void;
  /** Called when the entry has been applied. */
  readonly onApplied: (entry: Entry, results: readonly CommandResult[]) => void;
  /** Called when applying resumes after a wait. */
  readonly onResumed: () => void;
  readonly onFailure: (error: Error) => void;
}

export class ApplyLoop {
  readonly #options: ApplyLoopOptions;
  readonly #queue = new Fifo<Entry>();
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
    const { applier, clock, rows } = this.#options;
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
          batch.loading.then(() => {
            if (!this.isSuperseded(entry)) this.#apply(entry, batch);
          }),
        );
        return;
      }
      this.#apply(entry, batch);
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

  #apply(entry: Entry, batch: PreparedBatch): void {
    const { applier, clock, isAnswered, onApplied, onLong, onLongOver } = this.#options;
    const beganMs = applier.takesLong(batch) ? clock.monotonicMs() : undefined;
    if (beganMs !== undefined) onLong();
    onApplied(entry, applier.apply(batch, entry.term, isAnswered(entry)));
    if (beganMs !== undefined) onLongOver(clock.monotonicMs() - beganMs);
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

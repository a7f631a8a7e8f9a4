// What the write-ahead log stores, in the terms of the Raft thesis (figure 3.1: persistent state).
// The log stores these values and checks their order; it does not know what an entry means. Indexes
// and terms are safe integers; a member id is an unsigned 64-bit bigint (0n: none).

/**
 * `normal` carries commands for the state machine; `membership` carries one change of the member
 * list.
 */
export type LogEntryKind = 'normal' | 'membership';

export interface LogEntry {
  /** 1 for the first entry of a cluster; contiguous. */
  readonly index: number;
  /** Never decreases from one entry to the next. */
  readonly term: number;
  readonly kind: LogEntryKind;
  readonly data: Buffer;
}

export interface StoredHardState {
  readonly term: number;
  /** The member voted for in `term`; 0n if none. */
  readonly vote: bigint;
  readonly commit: number;
}

/**
 * A position in the log. As a base, it is the last entry that the log *no longer* holds; {0, 0} for
 * a complete log.
 */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * One durable step: after a crash, either all of it is there or nothing. It takes effect in this
 * order: snapshot, entries, hard state. If the first entry's index is not after the log's last
 * entry, it replaces the entry at its index and all entries after that (thesis 3.5).
 */
export interface LogAppend {
  readonly entries?: readonly LogEntry[];
  readonly hardState?: StoredHardState;
  /**
   * A snapshot installed from another member. It supersedes the entries up to `index`. Entries
   * after `index` are kept only if the log holds this exact (index, term); otherwise the log
   * restarts after it. Not for local compaction: see `release`.
   */
  readonly snapshot?: LogPosition;
}

export const emptyHardState: StoredHardState = { term: 0, vote: 0n, commit: 0 };

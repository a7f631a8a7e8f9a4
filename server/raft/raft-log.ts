// The log as the core sees it: entries in memory; how far it is stable (durable here), committed,
// handed out and applied; and which writes are in progress. Invariants: applied <= handedOut <=
// commit <= last and base <= handedOut always hold; applied <= stable and base <= applied hold
// except while a snapshot is being installed.

import { assert } from '../../common/runtime/assert.ts';
import type { Entry, Position } from './entry.ts';
import { EntryList } from './entry-list.ts';

/** A write that the driver has in progress. */
interface Write {
  readonly last: Position | undefined;
  /**
   * The stable index once it completes; decreases when a later truncation replaces part of what it
   * writes.
   */
  stableIndex: number;
}

/** The part of the log that a Ready asks the driver to make durable. */
export interface Offer {
  readonly snapshot: Position | undefined;
  readonly entries: readonly Entry[];
}

export class RaftLog {
  private list: EntryList;
  /**
   * Highest index known to be durable on this member, taking all writes in progress into account.
   */
  stableIndex: number;
  /** Entries up to this index have been handed out to be made durable. */
  private offeredIndex: number;
  commitIndex: number;
  /** The last membership change at or before the commit index; 0 if none is held. */
  committedMembershipIndex = 0;
  /** The latest commit index persisted on this member. */
  #durableCommitIndex: number;
  #handedOutIndex: number;
  appliedIndex: number;
  /** Accepted by `restore`, but not handed out yet. */
  #unofferedSnapshot: Position | undefined;
  readonly #writes: Write[] = [];

  /**
   * `entries` follow `base` and are durable; everything up to `applied` is in the state machine.
   */
  constructor(base: Position, entries: readonly Entry[], commit: number, applied: number) {
    this.list = new EntryList(base, entries);
    const last = this.lastIndex;
    assert(
      applied >= base.index && applied <= last,
      `applied index ${applied} outside the log (${base.index}, ${last}]`,
    );
    this.stableIndex = last;
    this.offeredIndex = last;
    this.commitIndex = base.index;
    this.commitTo(Math.max(commit, applied));
    this.#durableCommitIndex = this.commitIndex;
    this.#handedOutIndex = applied;
    this.appliedIndex = applied;
  }

  get firstIndex(): number {
    return this.list.base.index + 1;
  }

  get lastIndex(): number {
    return this.list.lastIndex;
  }

  get lastTerm(): number {
    return this.list.termAt(this.lastIndex)!;
  }

  get last(): Position {
    return { index: this.lastIndex, term: this.lastTerm };
  }

  /**
   * How far this member acts on committed entries and reports them to others. A membership change
   * waits until this member would remember its commit after a restart. Otherwise, in a cluster of
   * two, the removed voter may shut down as soon as it learns of its removal, and the restarted
   * survivor would wait for its vote forever (doc.go of etcd-io/raft).
   */
  get settledIndex(): number {
    const isWaiting = this.committedMembershipIndex > this.#durableCommitIndex;
    return isWaiting ? Math.min(this.commitIndex, this.committedMembershipIndex - 1) : this.commitIndex;
  }

  /** The entry at `settledIndex`, for messages. */
  get settled(): Position {
    const index = this.settledIndex;
    return { index, term: this.termAt(index)! };
  }

  /**
   * Term of the entry at `index`, or undefined if the log does not hold it (no longer, or not yet).
   */
  termAt(index: number): number | undefined {
    return this.list.termAt(index);
  }

  get uncommittedBytes(): number {
    return this.list.bytesBetween(this.commitIndex, this.lastIndex);
  }

  get unappliedBytes(): number {
    return this.list.bytesBetween(Math.max(this.appliedIndex, this.list.base.index), this.lastIndex);
  }

  /** Data bytes of the entries after `index`; Infinity if some of them have been discarded. */
  bytesAfter(index: number): number {
    return index < this.list.base.index ? Number.POSITIVE_INFINITY : this.list.bytesBetween(index, this.lastIndex);
  }

  /** A snapshot was accepted but is not in the state machine yet. */
  get isRestoring(): boolean {
    return this.appliedIndex < this.list.base.index;
  }

  /** The entries after `after`, as many as one message carries. */
  entriesAfter(after: number, bytesMax: number): Entry[] {
    return this.list.sliceBytes(after, bytesMax);
  }

  /** See EntryList.lastWithTermAtMost. */
  lastWithTermAtMost(term: number, to: number): number {
    return this.list.lastWithTermAtMost(term, to);
  }

  /** Whether a membership change is known to be committed but not applied yet. */
  get hasUnappliedMembership(): boolean {
    return this.committedMembershipIndex > this.appliedIndex;
  }

  append(term: number, kind: Entry['kind'], data: Buffer): Entry {
    const entry: Entry = { index: this.lastIndex + 1, term, kind, data };
    this.list.push(entry);
    return entry;
  }

  /**
   * Adds the leader's `entries`, which follow a matching entry. Entries already held stay: an old
   * or repeated message must not shorten the log. Only a conflict truncates it, and never its
   * committed part (thesis 3.5, 3.6.2).
   */
  merge(entries: readonly Entry[]): void {
    const conflict = entries.findIndex((entry) => this.termAt(entry.index) !== entry.term);
    if (conflict === -1) return;
    const index = entries[conflict]!.index;
    assert(index > this.commitIndex, `entry ${index} conflicts with a committed one (commit ${this.commitIndex})`);
    if (index <= this.lastIndex) this.truncateFrom(index);
    for (const entry of entries.slice(conflict)) this.list.push(entry);
  }

  /**
   * A write in progress may contain entries that are truncated here. Its completion then says
   * nothing about the entries that replaced them, even if those have the same term as the old ones
   * again, because another write will still overwrite them (the ABA race of etcd-io/raft
   * testdata/async_storage_writes_append_aba_race.txt). So each write remembers how much of it is
   * still valid; terms are not compared when it completes.
   */
  private truncateFrom(index: number): void {
    this.list.truncateFrom(index);
    this.stableIndex = Math.min(this.stableIndex, index - 1);
    this.offeredIndex = Math.min(this.offeredIndex, index - 1);
    for (const write of this.#writes) write.stableIndex = Math.min(write.stableIndex, index - 1);
  }

  /** Replaces the log by the state machine's content up to `position`, which is committed. */
  restore(position: Position): void {
    assert(position.index > this.commitIndex, `snapshot ${position.index} is not beyond commit ${this.commitIndex}`);
    this.list = new EntryList(position);
    this.stableIndex = Math.min(this.stableIndex, position.index - 1);
    this.offeredIndex = position.index;
    this.commitIndex = position.index;
    // A change that was waiting for the disk is now part of the snapshot, whose sender had
    // persisted it.
    this.committedMembershipIndex = 0;
    this.#handedOutIndex = position.index;
    this.#unofferedSnapshot = position;
    for (const write of this.#writes) write.stableIndex = 0;
  }

  get hasUnoffered(): boolean {
    return this.offeredIndex < this.lastIndex || this.#unofferedSnapshot !== undefined;
  }

  /** Hands out everything that must be made durable; each part is handed out once. */
  takeUnoffered(): Offer {
    const offer: Offer = {
      snapshot: this.#unofferedSnapshot,
      entries: this.list.slice(this.offeredIndex, this.lastIndex),
    };
    this.#unofferedSnapshot = undefined;
    this.offeredIndex = this.lastIndex;
    return offer;
  }

  /** The driver was asked to write; `last` is the last log entry in that write, if it has any. */
  writeStarted(last: Position | undefined): void {
    this.#writes.push({ last, stableIndex: last?.index ?? 0 });
  }

  /** The oldest write in progress is durable. */
  writeFinished(last: Position | undefined): void {
    const write = this.#writes.shift();
    const expected = write?.last;
    assert(write !== undefined, 'a write was reported durable that was never requested');
    assert(
      last?.index === expected?.index && last?.term === expected?.term,
      `writes reported out of order: ${last?.index}, expected ${expected?.index}`,
    );
    this.stableIndex = Math.max(this.stableIndex, write.stableIndex);
  }

  /** A hard state with this commit index is on disk. */
  commitStored(index: number): void {
    this.#durableCommitIndex = Math.max(this.#durableCommitIndex, index);
  }

  commitTo(index: number): void {
    assert(
      index <= this.lastIndex,
      `commit ${index} beyond the log's end ${this.lastIndex}: has this member lost its disk?`,
    );
    while (this.commitIndex < index) {
      this.commitIndex++;
      if (this.list.at(this.commitIndex)!.kind === 'membership') this.committedMembershipIndex = this.commitIndex;
    }
  }

  get hasCommitted(): boolean {
    return this.#handedOutIndex < Math.min(this.settledIndex, this.stableIndex);
  }

  /**
   * Committed entries that are durable here, each handed out once (a quorum may be faster than this
   * member's disk).
   */
  takeCommitted(): Entry[] {
    if (!this.hasCommitted) return [];
    const end = Math.min(this.settledIndex, this.stableIndex);
    const entries = this.list.slice(this.#handedOutIndex, end);
    this.#handedOutIndex = end;
    return entries;
  }

  appliedTo(index: number): void {
    assert(index >= this.appliedIndex && index <= this.#handedOutIndex, `applied ${index} was never handed out`);
    this.appliedIndex = index;
  }

  /** Discards entries up to `index` from memory. They must be applied. */
  discardTo(index: number): void {
    assert(index <= this.appliedIndex, `discarding ${index}, applied is ${this.appliedIndex}`);
    this.list.discardTo(index);
  }
}

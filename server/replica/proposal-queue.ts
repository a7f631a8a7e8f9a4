// Commands waiting for their log entry, and entries waiting to be applied on this member. Bounded
// in count and bytes. A caller that waits longer than the request timeout gets an error, although
// the command may still take effect (as in etcd).

import { TransientMap } from '../../common/runtime/transient-map.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { CommandResult } from '../apply/applier.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { Position } from '../raft/entry.ts';

/** One command and the callbacks for its result. */
export interface Proposal {
  readonly command: Command;
  readonly bytes: number;
  readonly deadlineMs: number;
  /** `index` is the log index of the command's entry. */
  readonly resolve: (response: object | Promise<object>, index: number) => void;
  readonly reject: (error: Error) => void;
  /** Another member waits for the result, and it can ask the next leader itself. */
  readonly isForwarded?: true;
}

export interface ProposalLimits {
  /** Limit for commands that are queued, or in the log but not applied. */
  readonly proposalsMax: number;
  readonly proposalBytesMax: number;
  /** Limits for one log entry. */
  readonly batchCommandsMax: number;
  readonly batchBytesMax: number;
}

export class ProposalQueue {
  readonly #limits: ProposalLimits;
  #queued: Proposal[] = [];
  /** Proposals by the index of their entry. */
  readonly #logged = new TransientMap<number, { term: number; proposals: Proposal[] }>();
  #count = 0;
  #bytes = 0;

  constructor(limits: ProposalLimits) {
    this.#limits = limits;
  }

  /** Number of proposals queued or in the log. */
  get size(): number {
    return this.#count;
  }

  /** Their total size in bytes. */
  get bytesHeld(): number {
    return this.#bytes;
  }

  get queued(): number {
    return this.#queued.length;
  }

  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  /** Throws `tooManyRequests` when full. */
  add(proposal: Proposal): void {
    this.hold(proposal);
    this.#queued.push(proposal);
  }

  /**
   * Reserves room for a proposal that waits elsewhere, until `release`. Throws `tooManyRequests`
   * when full.
   */
  hold(proposal: Proposal): void {
    const full =
      this.#count >= this.#limits.proposalsMax || this.#bytes + proposal.bytes > this.#limits.proposalBytesMax;
    if (full) throw apiError('tooManyRequests');
    this.#count++;
    this.#bytes += proposal.bytes;
  }

  /** Takes as many proposals as fit into one entry, oldest first; at least one. */
  takeBatch(): Proposal[] {
    const { batchCommandsMax, batchBytesMax } = this.#limits;
    let taken = 0;
    let bytes = 0;
    while (taken < this.#queued.length && taken < batchCommandsMax) {
      bytes += this.#queued[taken]!.bytes;
      if (taken > 0 && bytes > batchBytesMax) break;
      taken++;
    }
    if (taken === this.#queued.length) {
      const all = this.#queued;
      this.#queued = [];
      return all;
    }
    return this.#queued.splice(0, taken);
  }

  /** Returns a batch that could not be proposed to the front of the queue. */
  putBack(batch: Proposal[]): void {
    this.#queued = [...batch, ...this.#queued];
  }

  /** A proposal that was waiting elsewhere became the log entry at `position`. */
  adopt(position: Position, proposal: Proposal): void {
    this.#count++;
    this.#bytes += proposal.bytes;
    this.placed(position, [proposal]);
  }

  /**
   * The batch became the log entry at `position`. An entry of an earlier term at that index was
   * truncated from the log.
   */
  placed(position: Position, proposals: Proposal[]): void {
    const replaced = this.#logged.get(position.index);
    for (const proposal of replaced?.proposals ?? []) {
      this.release(proposal);
      proposal.reject(apiError('leaderChanged'));
    }
    this.#logged.set(position.index, { term: position.term, proposals });
  }

  /** Whether a caller on this member waits for the entry at `position`. */
  isAwaited({ index, term }: Position): boolean {
    return this.#logged.get(index)?.term === term;
  }

  /** The entry at `position` was applied: resolves its proposals, if they came from this member. */
  applied(position: Position, results: readonly CommandResult[]): void {
    const batch = this.#logged.get(position.index);
    if (batch === undefined) return;
    this.#logged.delete(position.index);
    const own = batch.term === position.term;
    for (const [i, proposal] of batch.proposals.entries()) {
      this.release(proposal);
      const result = own ? results[i]! : { error: apiError('leaderChanged') };
      if ('error' in result) proposal.reject(result.error);
      else proposal.resolve(result.response, position.index);
    }
  }

  /** Rejects all proposals whose deadline has passed; those in the log may still be applied. */
  expire(nowMs: number): void {
    const late = (proposal: Proposal): boolean => proposal.deadlineMs <= nowMs;
    for (const proposal of this.#queued) {
      if (!late(proposal)) continue;
      this.release(proposal);
      proposal.reject(apiError('timeout'));
    }
    if (this.#queued.some(late)) this.#queued = this.#queued.filter((proposal) => !late(proposal));
    for (const { proposals } of this.#logged.values()) {
      // Rejecting twice is harmless; the room is freed when the entry is applied.
      for (const proposal of proposals) if (late(proposal)) proposal.reject(apiError('timeout'));
    }
  }

  /**
   * A snapshot replaced everything up to `index`; whether it contains these commands is unknown.
   */
  superseded(index: number): void {
    for (const [at, { proposals }] of this.#logged.entries()) {
      if (at > index) continue;
      this.#logged.delete(at);
      for (const proposal of proposals) {
        this.release(proposal);
        proposal.reject(apiError('timeoutDueToLeaderFail'));
      }
    }
  }

  /** Takes a batch to pass on to another member. It is in no log yet. */
  giveUpBatch(): Proposal[] {
    const batch = this.takeBatch();
    for (const proposal of batch) this.release(proposal);
    return batch;
  }

  failAll(error: Error): void {
    const all = [...this.#queued, ...this.#logged.values().flatMap((batch) => batch.proposals)];
    this.#queued = [];
    this.#logged.clear();
    this.#count = 0;
    this.#bytes = 0;
    for (const proposal of all) proposal.reject(error);
  }

  release(proposal: Proposal): void {
    this.#count--;
    this.#bytes -= proposal.bytes;
  }
}

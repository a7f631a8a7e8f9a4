// Snapshots between members: the leader sends one to a follower whose next entries have been
// discarded, and the follower installs it. A received snapshot is first written to a store of its
// own, completely, and flushed. Only then is the core informed, the log records the snapshot, the
// data directory's pointer moves, and the state is replaced in one turn. A crash at any point
// leaves the old state or the new one (see openDurableState for a crash between the log record and
// the pointer).

import type { Logger } from '../../common/log.ts';
import { decode } from '../../common/wire/protobuf/codec.ts';
import { MemberRow } from '../commands/generated/commands.ts';
import { loadMeta } from '../mvcc/mvcc-loader.ts';
import type { SnapshotHeader } from '../peer/snapshot-codec.ts';
import type { SnapshotSource, SnapshotTransfer } from '../peer/snapshot-sender.ts';
import type { SnapshotSink } from '../peer/snapshot-stream.ts';
import type { Position } from '../raft/entry.ts';
import type { Raft } from '../raft/raft.ts';
import type { KeyValueStore, Row } from '../storage/key-value-store.ts';
import { everyRow, memberRange } from '../storage/keys.ts';
import { appliedIndexKey, appliedTermKey } from '../storage/row-store.ts';
import { appliedPosition, State, type StateOptions } from './state.ts';

/** A store that is being filled next to the current one. */
export interface NextStore {
  readonly store: KeyValueStore;
  /** Makes it the current store, durably. */
  commit(): Promise<void>;
  /** Removes the stores that are no longer in use; they must be closed. */
  removeOld(): Promise<void>;
}

export interface SnapshotOptions {
  readonly raft: Raft;
  readonly state: State;
  readonly stateOptions: StateOptions;
  readonly log: Logger;
  readonly openNext: () => Promise<NextStore>;
  /** Starts a transfer to a member. */
  readonly transfer: (to: bigint, source: SnapshotSource) => SnapshotTransfer;
  readonly sent: (to: bigint, index: number) => void;
  readonly failed: (to: bigint) => void;
  /** Offers a complete snapshot to the core; returns false if the core does not accept it. */
  readonly offer: (position: Position, voters: readonly bigint[], learners: readonly bigint[]) => boolean;
  /** Called when the state has been replaced; `before` was the current revision until then. */
  readonly replaced: (before: number) => void;
}

export class SnapshotExchange {
  readonly #options: SnapshotOptions;
  readonly #sending = new Map<bigint, SnapshotTransfer | undefined>();
  /** Accepted by the core, but not installed yet. */
  #pending: NextStore | undefined;
  /**
   * True while a snapshot is being received, or old stores are being removed: one of those may be
   * in the directory that the next store needs.
   */
  #busy = false;

  constructor(options: SnapshotOptions) {
    this.#options = options;
  }

  // ---- sending

  send(to: bigint, position: Position): void {
    if (this.#sending.has(to)) return;
    this.#sending.set(to, undefined);
    this.#sendTo(to, position).then(
      (index) => {
        this.#sending.delete(to);
        this.#options.sent(to, index);
      },
      (error: Error) => {
        this.#sending.delete(to);
        this.#options.log.warn('could not send a snapshot', { member: to.toString(16), error: error.message });
        this.#options.failed(to);
      },
    );
  }

  async #sendTo(to: bigint, position: Position): Promise<number> {
    const { state, log, raft, transfer } = this.#options;
    await state.rows.settled();
    const snapshot = state.rows.store.snapshot();
    try {
      const [index, term] = await snapshot.getMany([appliedIndexKey, appliedTermKey]);
      const at = { index: Number(index!.readBigUInt64BE()), term: Number(term!.readBigUInt64BE()) };
      if (at.index < position.index)
        throw new Error(`the store is only at entry ${at.index}, not at ${position.index}`);
      log.info('sending a snapshot', { member: to.toString(16), index: at.index });
      // The current members may be newer than those in the snapshot. The rows contain theirs, and
      // the core learns of changes from the log.
      const { voters, learners } = await membersOf(snapshot);
      const header = {
        term: raft.currentTerm,
        position: at,
        voters,
        learners,
        rowsEstimate: 0,
        details: Buffer.alloc(0),
      };
      const running = transfer(to, { header, chunks: snapshot.scan({ ...everyRow }) });
      this.#sending.set(to, running);
      await running.done;
      return at.index;
    } finally {
      await snapshot.release();
    }
  }

  // ---- receiving

  /** Prepares to receive a snapshot. */
  async open(header: SnapshotHeader): Promise<SnapshotSink> {
    if (this.#busy || this.#pending !== undefined) throw new Error('another snapshot is being received');
    if (header.position.index <= this.#options.raft.log.commitIndex)
      throw new Error('older than what is committed here');
    this.#busy = true;
    try {
      const next = await this.#options.openNext();
      return this.#sink(header, next);
    } catch (error) {
      this.#busy = false;
      throw error;
    }
  }

  #sink(header: SnapshotHeader, next: NextStore): SnapshotSink {
    const discard = (): Promise<void> => this.#remove(next.store, next);
    return {
      write: (rows: readonly Row[]) =>
        next.store.write(
          rows.map(({ key, value }) => ({ kind: 'put', key: Buffer.from(key), value: Buffer.from(value) })),
        ),
      finish: async () => {
        await next.store.flush();
        const stored = appliedPosition(await loadMeta(next.store));
        if (stored.index !== header.position.index || stored.term !== header.position.term) {
          await discard();
          throw new Error(`the rows are from entry ${stored.index}, but the header says ${header.position.index}`);
        }
        this.#pending = next;
        this.#busy = false;
        if (!this.#options.offer(header.position, header.voters, header.learners)) {
          this.#pending = undefined;
          await discard();
        }
      },
      abort: async () => {
        await discard().catch((error: Error) =>
          this.#options.log.warn('could not remove an incomplete snapshot', { error: error.message }),
        );
      },
    };
  }

  /** The log has recorded the snapshot: switches over to it. */
  async install(position: Position): Promise<void> {
    const { state, stateOptions, log, replaced } = this.#options;
    const next = this.#pending!;
    const fresh = await State.load(next.store, stateOptions);
    await next.commit();
    const old = state.rows.store;
    await state.rows.fetchesSettled();
    // Compaction may still write rows; nothing else does while a snapshot is being installed.
    while (!state.rows.isIdle) await state.rows.settled();
    const before = state.store.currentRevision;
    state.adopt(fresh);
    this.#pending = undefined;
    replaced(before);
    log.info('installed a snapshot', { index: position.index, revision: state.store.currentRevision });
    await this.#remove(old, next);
  }

  /**
   * Closes an unused store and removes all unused stores; no snapshot can be received meanwhile.
   */
  async #remove(store: KeyValueStore, { removeOld }: NextStore): Promise<void> {
    this.#busy = true;
    try {
      await store.close();
      await removeOld();
    } finally {
      this.#busy = false;
    }
  }

  async stop(): Promise<void> {
    for (const transfer of this.#sending.values()) transfer?.abort('the member stops');
    await this.#pending?.store.close();
  }
}

async function membersOf(snapshot: Pick<KeyValueStore, 'scan'>): Promise<{ voters: bigint[]; learners: bigint[] }> {
  const voters: bigint[] = [];
  const learners: bigint[] = [];
  for await (const rows of snapshot.scan({ ...memberRange })) {
    for (const row of rows) {
      const { id, isLearner } = decode(MemberRow, row.value);
      (isLearner ? learners : voters).push(id);
    }
  }
  return { voters, learners };
}

// Rules that are broken on purpose, from outside: the simulator must detect each within a limited
// number of seeds. Mutations that the core's own random schedules (test/server/raft) detect better
// are tested there.

import { Admission } from '../../common/port/serve/admission.ts';
import { FairQueue } from '../../common/runtime/tasks/fair-queue.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import { Applier } from '../../server/apply/applier.ts';
import type { AuthStore } from '../../server/auth/auth-store.ts';
import { Permissions } from '../../server/auth/permissions.ts';
import { Alarms } from '../../server/cluster/alarms.ts';
import type { Command } from '../../server/commands/generated/commands.ts';
import { Lessor } from '../../server/lease/lessor.ts';
import { LogicalSize } from '../../server/mvcc/logical-size.ts';
import { MvccStore } from '../../server/mvcc/mvcc-store.ts';
import { Members } from '../../server/raft/membership.ts';
import { Outbox } from '../../server/raft/message.ts';
import { RaftLog } from '../../server/raft/raft-log.ts';
import { ReadRounds } from '../../server/raft/read-index.ts';
import { Replication } from '../../server/raft/replication.ts';
import { ApplyLoop } from '../../server/replica/apply-loop.ts';
import { Forwarder } from '../../server/replica/forwarder.ts';
import { Replica } from '../../server/replica/replica.ts';
import type { RowChange } from '../../server/storage/key-value-store.ts';
import { appliedIndexKey, appliedTermKey } from '../../server/storage/row-store.ts';
import { WriteAheadLog } from '../../server/storage/wal/write-ahead-log.ts';
import { WatchHub } from '../../server/watch/watch-hub.ts';
import { MemoryStore } from '../harness/memory-store.ts';
import { countUnstable, hasten, type Inside, type Method, type Mutation } from '../harness/mutation.ts';
import { crowdedWorld, greedyWorld, noFaults, securedWorld, type WorldOverrides } from './options.ts';

export interface SimulatedMutation extends Mutation {
  /** A world in which it has an effect. */
  readonly world?: WorldOverrides;
}

const nothing: (original: Method) => Method = () => () => undefined;

const powerLosses: WorldOverrides = {
  faults: { powerLosses: true, slowDisks: true, everyMs: 400, lastsMs: 300 },
  network: { delayMsMax: 2 },
};
const leadersReplaced: WorldOverrides = {
  members: 3,
  faults: { pauses: true, partitions: true, everyMs: 400, lastsMs: 1_500, memberChanges: false },
};
const readsMatter: WorldOverrides = {
  members: 3,
  clients: 8,
  thinkMs: 5,
  keys: 2,
  calls: { put: 20, delete: 0, read: 60, readSerializable: 0, txn: 0, compact: 0, grant: 0, keepAlive: 0, revoke: 0 },
  network: { delayMsMax: 5, lossRate: 0 },
  faults: { ...noFaults, pauses: true, partitions: true, everyMs: 3_000, lastsMs: 1_500 },
};
const leasesMatter: WorldOverrides = {
  ...readsMatter,
  clients: 5,
  thinkMs: 30,
  calls: { put: 10, delete: 2, read: 2, readSerializable: 2, txn: 2, compact: 1, grant: 30, keepAlive: 40, revoke: 0 },
};
const leasesEnd: WorldOverrides = { ...leadersReplaced, clients: 8, thinkMs: 10, calls: leasesMatter.calls! };
/** Decisions that a leader makes during a transfer wait, and go to the next leader. */
const leasesEndInTransfers: WorldOverrides = {
  ...leasesEnd,
  network: { delayMsMin: 20, delayMsMax: 40, lossRate: 0 },
  faults: { ...noFaults, transfers: true, everyMs: 100 },
};
const snapshots: WorldOverrides = {
  members: 3,
  watchers: 3,
  thinkMs: 5,
  budgets: { retainedEntries: 2 },
  faults: { partitions: true, everyMs: 400, lastsMs: 1_500 },
};

const usersMatter: WorldOverrides = { ...securedWorld, members: 3, thinkMs: 5, faults: noFaults };

export const mutations: readonly SimulatedMutation[] = [
  {
    title: 'a turn takes all input that has arrived, however long that lasts',
    target: SharedTurns,
    member: 'hasRoom',
    mutate: () => () => true,
    world: crowdedWorld,
  },
  {
    title: 'writes are admitted whatever they cost',
    target: Admission,
    member: 'run',
    mutate:
      () =>
      (...args: never[]) =>
        (args[2] as unknown as () => unknown)(),
    world: greedyWorld(2),
  },
  {
    title: 'waiting writes are served in the order of their arrival',
    target: FairQueue,
    member: 'push',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return original.apply(this, [[], ...args.slice(1)] as never[]);
      },
    world: greedyWorld(2),
  },
  {
    title: 'writes are acknowledged before the log is synced',
    target: WriteAheadLog,
    member: 'append',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [batch, done] = args as unknown as [object, (error: Error | null) => void];
        queueMicrotask(() => done(null));
        return original.apply(this, [batch, () => {}] as unknown as never[]);
      },
    world: powerLosses,
  },
  {
    title: 'a vote is answered before it is durable',
    target: Outbox,
    member: 'sendAfterPersist',
    mutate: hasten('voteAnswer'),
    world: { ...powerLosses, members: 5 },
  },
  {
    title: 'entries are acknowledged to the leader before they are durable',
    target: Outbox,
    member: 'sendAfterPersist',
    mutate: hasten('appendAccepted'),
    world: { ...powerLosses, members: 3 },
  },
  {
    title: 'the leader counts itself for entries that are not durable on it',
    target: Replication,
    member: 'advanceCommit',
    mutate: countUnstable,
    world: { ...powerLosses, members: 3 },
  },
  {
    title: 'a conflicting end of the log is not truncated',
    target: RaftLog,
    member: 'truncateFrom',
    mutate: nothing,
    world: leadersReplaced,
  },
  {
    title: 'reads are served without confirmation by a majority',
    target: ReadRounds,
    member: 'takeConfirmed',
    mutate: () =>
      function (this: Inside) {
        const open = this.open as unknown[];
        this.open = [];
        return open;
      },
    world: readsMatter,
  },
  {
    title: 'read rounds have equal numbers',
    target: ReadRounds,
    member: 'openRound',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        this.lastRound = 0;
        return original.apply(this, args);
      },
    world: readsMatter,
  },
  {
    title: 'learners count as voters',
    target: Members,
    member: 'change',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [voters, learners] = args as unknown as [readonly bigint[], readonly bigint[]];
        return original.apply(this, [[...voters, ...learners], []] as unknown as never[]);
      },
    world: { faults: { memberChanges: true } },
  },
  {
    title: 'a forwarded write with an unknown outcome is sent again',
    target: Forwarder,
    member: 'propose',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return (original.apply(this, args) as Promise<unknown>).catch(() => original.apply(this, args));
      },
    world: leadersReplaced,
  },
  {
    title: 'the applied index is written separately from the data',
    target: MemoryStore,
    member: 'write',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [changes] = args as unknown as [readonly RowChange[]];
        const isIndex = (change: RowChange): boolean =>
          change.kind === 'put' && (change.key.equals(appliedIndexKey) || change.key.equals(appliedTermKey));
        const write = (rows: readonly RowChange[]): unknown => original.apply(this, [rows] as unknown as never[]);
        void write(changes.filter(isIndex));
        return write(changes.filter((change) => !isIndex(change)));
      },
    world: powerLosses,
  },
  {
    title: "the store recovers batches from RocksDB's logs, which may have gaps (facebook/rocksdb#12488)",
    target: MemoryStore,
    member: 'recovered',
    mutate:
      () =>
      (...args: never[]) =>
        (args[0] as unknown as Inside).withLogs,
    world: powerLosses,
  },
  {
    title: 'the revision is only stored in rows that compaction removes (etcd-io/etcd#17780)',
    target: MvccStore,
    member: 'persistRevision',
    mutate: nothing,
    world: powerLosses,
  },
  {
    title: 'rows that a crash kept from being deleted count as in use after a restart',
    target: LogicalSize,
    member: 'compact',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        // Empty, because the state is being loaded.
        return (this as unknown as LogicalSize).bytes === 0 ? undefined : original.apply(this, args);
      },
    world: {
      ...powerLosses,
      calls: { ...leasesMatter.calls!, put: 60, delete: 20, compact: 20, grant: 0, keepAlive: 0 },
      faults: { ...powerLosses.faults, slowStores: true, kills: true },
    },
  },
  {
    title: 'the NOSPACE alarm of a member survives its removal',
    target: Alarms,
    member: 'forget',
    mutate: nothing,
    world: {
      members: 3,
      clients: 8,
      thinkMs: 5,
      quotaBytes: 1_000,
      autoCompactionMs: 1_000,
      faults: { ...noFaults, memberChanges: true },
    },
  },
  {
    title: 'a snapshot is installed without its leases',
    target: Lessor,
    member: 'adopt',
    mutate: nothing,
    world: {
      ...snapshots,
      calls: {
        put: 10,
        delete: 5,
        read: 5,
        readSerializable: 5,
        txn: 5,
        compact: 2,
        grant: 20,
        keepAlive: 20,
        revoke: 10,
      },
    },
  },
  {
    title: 'entries that were waiting are applied on top of a snapshot',
    target: ApplyLoop,
    member: 'isSuperseded',
    mutate: () => () => false,
    world: {
      members: 3,
      clients: 8,
      thinkMs: 5,
      watchers: 0,
      calls: {
        put: 60,
        delete: 5,
        read: 0,
        readSerializable: 0,
        txn: 20,
        compact: 0,
        grant: 0,
        keepAlive: 0,
        revoke: 0,
      },
      budgets: { retainedEntries: 2, valueCacheBytesMax: 0, unwrittenBytesMax: 200 },
      network: { delayMsMax: 10, lossRate: 0.15, straggleRate: 0 },
      faults: { ...noFaults, slowStores: true, everyMs: 1_500, lastsMs: 1_500 },
    },
  },
  {
    title: 'watchers do not get the changes that a snapshot contains',
    target: WatchHub,
    member: 'stateReplaced',
    mutate: nothing,
    world: snapshots,
  },
  {
    title: 'watchers that fell behind skip to the newest events',
    target: WatchHub,
    member: 'fallBehind',
    mutate: () =>
      function (this: Inside, ...args: never[]) {
        const [watcher] = args as unknown as [{ nextRevision: number; synced: boolean }];
        watcher.synced = true;
        watcher.nextRevision = (this.currentRevision as number) + 1;
      },
    world: { watchers: 3, thinkMs: 5 },
  },
  {
    title: 'an expiry that a leader of an earlier term decided is executed',
    target: Applier,
    member: 'checkExpiry',
    mutate: () => () => {},
    world: leasesEndInTransfers,
  },
  {
    title: 'a checkpoint that a leader of an earlier term decided is executed',
    target: Applier,
    member: 'leaseCheckpoint',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [{ leases }, term] = args as unknown as [{ leases: object[] }, number];
        return original.apply(this, [{ leases, term }, term] as unknown as never[]);
      },
    world: { ...leasesEndInTransfers, leaseCheckpointMs: 300 },
  },
  {
    title: 'a renewed lease keeps its old checkpoint',
    target: Lessor,
    member: 'renew',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [id] = args as unknown as [bigint];
        const lease = (this as unknown as Lessor).lookup(id);
        if (lease !== undefined) lease.checkpointToUndo = 0;
        return original.apply(this, args);
      },
    world: { ...leasesEnd, leaseCheckpointMs: 300 },
  },
  {
    title: 'keepalives are acknowledged by a leader that may have been replaced',
    target: Replica,
    member: 'renewLease',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const { leases } = this.options as { leases: { renew(id: bigint): number | null } };
        const [id] = args as unknown as [bigint];
        return this.leading === true ? Promise.resolve(leases.renew(id)) : original.apply(this, args);
      },
    world: leasesMatter,
  },
  {
    title: 'a new leader does not give leases their full TTL again',
    target: Lessor,
    member: 'promote',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [nowMs] = args as unknown as [number];
        original.apply(this, [nowMs - 1_500] as unknown as never[]);
      },
    world: leasesMatter,
  },
  {
    title: 'a write whose permission is revoked on its way takes effect',
    target: Permissions,
    member: 'command',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [{ requester }] = args as unknown as [Command];
        const { revision } = this.store as AuthStore;
        return requester !== undefined && requester.revision < revision ? undefined : original.apply(this, args);
      },
    world: usersMatter,
  },
  {
    title: 'a watch goes on after its permission was revoked',
    target: WatchHub,
    member: 'permissionsChanged',
    mutate: nothing,
    world: usersMatter,
  },
];

// The core below the simulated edge: real members, which can be replaced by ones that start from a
// backup. The rules of the core itself are checked by ../simulation.ts.

import { prefixRange } from '../../../common/client/prefix-range.ts';
import type { Random } from '../../../common/runtime/random.ts';
import { CompactionRequest, type KeyValue, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { defaultPrefix } from '../../../registry/records/declaration.ts';
import { registryRange } from '../../../registry/records/layouts/key-layout.ts';
import { memberId } from '../../../server/cluster/member-ids.ts';
import { loadMeta } from '../../../server/mvcc/mvcc-loader.ts';
import { compactRevisionKey, currentRevisionKey } from '../../../server/mvcc/mvcc-store.ts';
import { appliedPosition } from '../../../server/node/state.ts';
import type { RowChange } from '../../../server/storage/key-value-store.ts';
import { encodeSafeU64 } from '../../../server/storage/keys.ts';
import { encodeIdentity } from '../../../server/storage/log-identity.ts';
import { createLog } from '../../../server/storage/wal/open-log.ts';
import { MemoryStore } from '../../harness/memory-store.ts';
import { Caller, call } from '../caller.ts';
import { Breach, type Journal } from '../journal.ts';
import { clusterToken, SimMember, type Surroundings } from '../member.ts';
import { SimNetwork } from '../network.ts';
import { noFaults, worldOf } from '../options.ts';
import type { Timeline } from '../timeline.ts';
import { StoreView } from './store-view.ts';
import { Trouble } from './trouble.ts';

const clusterId = 0x5151n;
/** As docs/reference/backup.md recommends. */
const bumpRevision = 1_000_000_000;

export interface CoreParts {
  readonly size: number;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly journal: Journal;
  readonly fail: (error: Error) => void;
  /** Members whose turns take time, as one seed in six has them, cost several times as many events. */
  readonly hasInstantTurns?: boolean;
  /** With a quota, the members also compact early. */
  readonly quotaBytes?: number | undefined;
  /** Gets the service of each member that has started. */
  readonly onOpened?: (service: Service) => void;
}

interface Backup {
  readonly rows: readonly RowChange[];
  readonly revision: number;
}

export class EdgeCore {
  readonly size: number;
  readonly caller: Caller;
  readonly network: SimNetwork;
  readonly trouble: Trouble;
  readonly store = new StoreView();
  members: readonly SimMember[];
  readonly #parts: CoreParts;
  readonly #around: Surroundings;
  #backup: Backup | undefined;
  #restores = 0;

  constructor(parts: CoreParts) {
    const { size, timeline, random, journal, fail } = parts;
    const world = worldOf(random.below(2 ** 31), {
      members: size,
      faults: noFaults,
      network: { delayMsMin: 0.2, delayMsMax: 2, lossRate: 0, duplicateRate: 0, straggleRate: 0 },
      budgets: { segmentBytes: 8_192, indexPageBytes: 65_536, unwrittenBytesMax: 1_000_000, releaseBytes: 30_000 },
      quotaBytes: parts.quotaBytes,
      compactsEarly: parts.quotaBytes !== undefined,
      autoCompactionMs: 0,
      corruptCheckMs: 0,
      leaseCheckpointMs: 300_000,
      progressNotifyMs: 600_000,
      ...(parts.hasInstantTurns && { turnMs: 0 }),
    });
    this.#parts = parts;
    this.size = size;
    this.trouble = new Trouble(timeline);
    this.caller = new Caller(timeline, random);
    this.network = new SimNetwork(world.network, timeline, random, { note: () => {}, count: () => {} });
    this.#around = {
      world,
      timeline,
      journal,
      network: this.network,
      peer: (id) => this.members.find((member) => member.id === id),
      onOpened: ({ node }) => {
        this.store.follow(node!.service);
        parts.onOpened?.(node!.service);
      },
      onSent: () => {},
      onEnded: (_, process) => this.caller.ended(process),
      onGivenUp: ({ name }, error) => fail(new Breach(`${name} gave up: ${error.stack}`)),
    };
    this.members = this.#newMembers();
    for (const member of this.members) member.start();
  }

  get leader(): SimMember | undefined {
    return this.members.find(({ node, process }) => node?.replica.isLeading === true && process?.isPaused === false);
  }

  get isWhole(): boolean {
    const { leader, members, network } = this;
    if (leader === undefined) return false;
    return members.every((it) => it.isRunning && !it.process!.isPaused && !network.isCut(it.id, leader.id));
  }

  get revision(): number {
    return this.leader?.node?.store.currentRevision ?? 0;
  }

  /** How long the lease of this key lasts at the leader; 0 if there is no leader, key or lease. */
  leaseLeftMs(key: string): number {
    const { leader } = this;
    const lease = leader?.node?.lessor.lookup(this.store.keys.get(key)?.lease ?? 0n);
    return lease === undefined ? 0 : lease.deadlineMs - leader!.process!.monotonicMs();
  }

  async registry(): Promise<readonly KeyValue[]> {
    return (await this.leader!.node!.service.range(RangeRequest.create(registryRange()), call)).kvs;
  }

  /** The keys that were written after this revision, and still exist. */
  async writtenAfter(revision: number): Promise<readonly string[]> {
    const request = RangeRequest.create({ ...prefixRange(defaultPrefix), minModRevision: revision + 1 });
    return (await this.leader!.node!.service.range(request, call)).kvs.map(({ key, value }) => `${key} ${value}`);
  }

  compact(): void {
    const { leader, revision } = this;
    if (leader === undefined) return;
    this.caller.ask(
      leader,
      (service) => service.compact(CompactionRequest.create({ revision }), call),
      () => {},
    );
  }

  /** Copies the leader's store, with the revision raised and the history marked as compacted. */
  async backUp(): Promise<void> {
    const { leader, revision } = this;
    if (leader === undefined) return;
    const rows: RowChange[] = [];
    for await (const page of leader.data.store.scan({ gte: Buffer.of(0), lt: Buffer.of(255) })) {
      for (const row of page) rows.push({ kind: 'put', ...row });
    }
    const bumped = revision + bumpRevision * ++this.#restores;
    const value = encodeSafeU64(bumped);
    rows.push({ kind: 'put', key: currentRevisionKey, value }, { kind: 'put', key: compactRevisionKey, value });
    this.#backup = { rows, revision: bumped };
  }

  get hasBackup(): boolean {
    return this.#backup !== undefined;
  }

  /** Replaces all members. The caller starts the new ones. */
  async restore(): Promise<void> {
    const backup = this.#backup!;
    this.#backup = undefined;
    for (const member of this.members) member.end('kill');
    this.members = [];
    this.store.restore(backup.revision);
    const members = this.#newMembers();
    for (const { id, data } of members) {
      data.store = new MemoryStore();
      await data.store.write(backup.rows);
      await data.store.flush();
      const base = appliedPosition(await loadMeta(data.store));
      const metadata = encodeIdentity({ memberId: id, clusterId });
      await createLog({
        disk: data.disk,
        metadata,
        base,
        hardState: { term: base.term, vote: 0n, commit: base.index },
      });
      data.disk = data.disk.afterKill();
    }
    this.members = members;
  }

  #newMembers(): SimMember[] {
    const { size, random } = this.#parts;
    const founders = Array.from({ length: size }, (_, index) => {
      const peerUrls = [`http://m${index + 1}:2380`];
      return { id: memberId(peerUrls, clusterToken), name: `m${index + 1}`, peerUrls, isLearner: false };
    }).sort((a, b) => (a.id < b.id ? -1 : 1));
    return founders.map(({ id, name, peerUrls }) => {
      const firstMembers = () => ({ identity: { memberId: id, clusterId }, members: founders, founding: true });
      const seed = random.below(2 ** 31);
      const member = new SimMember({ id, name, peerUrl: peerUrls[0]!, seed, around: this.#around, firstMembers });
      this.network.join(member);
      return member;
    });
  }
}

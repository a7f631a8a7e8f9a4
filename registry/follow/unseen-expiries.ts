// Closes a race of hosts that follow only some services. When a lease expires, its instances vanish, and a moment
// later the keeper may bring them back as held. A host that reads a service in between has seen no expiry, and
// would answer that the service is empty. So if a service that was just read has no usable instance, the host polls
// the cluster until the keeper has decided about all earlier expiries. A host that follows the whole registry
// finds these facts in its snapshot (catalog/silent-instances.ts).

import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { RangeRequest, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { graceMs, mayBeHeld } from '../catalog/may-be-held.ts';
import { leaseCountOf, leaseCountRecord, progressOf, progressRecord } from '../records/keeper/keeper-keys.ts';
import { heldPrefix } from '../records/leases/held-record.ts';
import { leaseRecords } from '../records/leases/lease-record.ts';
import type { FollowedService } from './followed-service.ts';

/** The state of the keeper: a host that can reach the cluster expects one to be elected. */
const state = 'expected';
const pauses = { minMs: 100, maxMs: 1_000 } as const;
/** To find new leases, the cluster scans all lease records. Above this number, only their count is compared. */
const searchedLeasesMax = 2_000;
const call = (): ReturnType<typeof outgoingCall> => outgoingCall({ metadata: requireLeader, timeoutMs: 5_000 });

export interface UnseenExpiriesOptions extends TaskEnvironment {
  readonly service: Service;
  readonly prefix: string;
  readonly onSettled: (followed: FollowedService) => void;
}

export class UnseenExpiries {
  readonly #options: UnseenExpiriesOptions;
  /** When each was read, until it is settled. */
  readonly #reads = new WeakMap<FollowedService, { readonly atMs: number; readonly revision: number }>();
  readonly #asked = new Set<FollowedService>();
  readonly #task: Task;
  #rounds = 0;

  constructor(options: UnseenExpiriesOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'look for expired leases',
      retry: pauses,
      isPatient: true,
      run: () => this.#ask(),
    });
  }

  wasRead(followed: FollowedService): void {
    this.#reads.set(followed, { atMs: this.#options.clock.monotonicMs(), revision: followed.revision });
  }

  /** Starts to poll for those of the services that were just read. Returns whether any poll is still open. */
  pollFor(services: readonly FollowedService[]): boolean {
    for (const followed of services) {
      if (this.#asked.has(followed) || !this.#isRecent(followed)) continue;
      this.#asked.add(followed);
      this.#rounds = 0;
      this.#task.hurry();
    }
    return services.some((followed) => this.#asked.has(followed));
  }

  close(): void {
    void this.#task.stop();
  }

  #isRecent(followed: FollowedService): boolean {
    const read = this.#reads.get(followed);
    return read !== undefined && this.#options.clock.monotonicMs() < read.atMs + graceMs({ kind: 'read' }, state);
  }

  async #ask(): Promise<number | undefined> {
    for (const followed of [...this.#asked]) {
      if (this.#isRecent(followed) && !(await this.#isSettled(followed))) continue;
      if (this.#task.isStopped) return undefined;
      this.#asked.delete(followed);
      this.#reads.delete(followed);
      this.#options.onSettled(followed);
    }
    return this.#asked.size === 0 ? undefined : backoffMs(this.#rounds++, { ...pauses, random: this.#options.random });
  }

  /** The keeper has decided, and this reader has its holds. */
  async #isSettled(followed: FollowedService): Promise<boolean> {
    const { prefix, service } = this.#options;
    const [leasePrefix, holds] = [leaseRecords.under(prefix).prefix, heldPrefix(followed.name, prefix)];
    const success = [
      get(progressRecord.under(prefix).key()),
      get(leaseCountRecord.under(prefix).key()),
      get({ ...prefixRange(leasePrefix), countOnly: true }),
      get({ ...prefixRange(holds), keysOnly: true }),
    ];
    const { header, responses } = await service.txn(TxnRequest.create({ success }), call());
    const [progress, counted, present, held] = responses.map(({ responseRange }) => responseRange!);
    if (!held!.kvs.every(({ key }) => followed.has(key.toString('latin1', Buffer.byteLength(holds))))) return false;
    const decided = progressOf(progress!.kvs[0]?.value ?? Buffer.alloc(0));
    const keeper = { state, decided, leaseCount: leaseCountOf(counted!.kvs[0]?.value, decided) } as const;
    const { revision } = this.#reads.get(followed)!;
    const isInDoubt = (leases: number): boolean => mayBeHeld({ kind: 'read', revision, leases }, keeper);
    const { count } = present!;
    // If not even the loss of all leases would leave a doubt, there is nothing to count.
    if (!isInDoubt(0)) return true;
    // Fewer leases than the keeper has counted reveal an expiry. New leases could hide one, so they are subtracted.
    if (count > searchedLeasesMax || count < keeper.leaseCount!) return !isInDoubt(count);
    const newer = {
      ...prefixRange(leasePrefix),
      revision: header!.revision,
      minCreateRevision: decided + 1,
      keysOnly: true,
    };
    return !isInDoubt(count - (await service.range(RangeRequest.create(newer), call())).kvs.length);
  }
}

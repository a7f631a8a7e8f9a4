// A service that is read between an expiry and the keeper's decision lacks instances that may be held in a
// moment. That matters only if it has no usable one, so a partial reader asks only then. A reader of the whole
// has the facts in its snapshot (catalog/silent-instances.ts).

import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { RangeRequest, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { mayBeHeld, patienceMs } from '../catalog/may-be-held.ts';
import { leaseCountOf, leaseCountRecord, progressOf, progressRecord } from '../records/keeper/keeper-keys.ts';
import { heldPrefix } from '../records/leases/held-record.ts';
import { leaseRecords } from '../records/leases/lease-record.ts';
import type { FollowedService } from './followed-service.ts';

/** The reader asks the cluster itself, so it counts on a keeper. */
const state = 'expected';
const pauses = { minMs: 100, maxMs: 1_000 } as const;
/** The cluster reads all records to find the new ones. With more, their number has to do. */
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

  areUnseen(services: readonly FollowedService[]): boolean {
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
    return read !== undefined && this.#options.clock.monotonicMs() < read.atMs + patienceMs({ kind: 'read' }, state);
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
    const [leases, holds] = [leaseRecords.under(prefix).prefix, heldPrefix(followed.name, prefix)];
    const success = [
      get(progressRecord.under(prefix).key()),
      get(leaseCountRecord.under(prefix).key()),
      get({ ...prefixRange(leases), countOnly: true }),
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
    // A new lease may have taken the place of an expired one. That matters only if the loss of all leases would.
    if (!isInDoubt(0)) return true;
    if (count > searchedLeasesMax || count < keeper.leaseCount!) return !isInDoubt(count);
    const newer = {
      ...prefixRange(leases),
      revision: header!.revision,
      minCreateRevision: decided + 1,
      keysOnly: true,
    };
    return !isInDoubt(count - (await service.range(RangeRequest.create(newer), call())).kvs.length);
  }
}

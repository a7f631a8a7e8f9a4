// The Maintenance calls about a core node's state and space: status, alarms, hashes,
// defragmentation, and the response to downgrade requests.

import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { apiVersion } from '../../common/version.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type AlarmRequest,
  AlarmRequestAlarmAction,
  type AlarmResponse,
  AlarmType,
  DefragmentResponse,
  DowngradeInfo,
  type DowngradeRequest,
  DowngradeRequestDowngradeAction,
  type DowngradeResponse,
  type HashKVRequest,
  type HashKVResponse,
  type HashResponse,
  type StatusRequest,
  StatusResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { stalledDiskError } from '../../common/wire/api/lag-report.ts';
import { spaceReportLine, spaceReportName } from '../../common/wire/api/space-report.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { Alarms } from '../cluster/alarms.ts';
import type { Membership } from '../cluster/membership.ts';
import type { StoreSizes } from '../cluster/store-sizes.ts';
import type { StoreUsage } from '../cluster/store-usage.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import { hashKv, type KvHash } from '../mvcc/hash-kv.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { Raft } from '../raft/raft.ts';
import type { Replica } from '../replica/replica.ts';
import type { RowStore } from '../storage/row-store.ts';
import type { Callers } from './callers.ts';
import type { Headers } from './headers.ts';

export interface MaintenanceParts {
  readonly raft: Raft;
  readonly store: MvccStore;
  readonly rows: RowStore;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly sizes: StoreSizes;
  readonly usage: StoreUsage;
  readonly callers: Callers;
  readonly quotaBytes: number | undefined;
  readonly headers: Headers;
}

/**
 * Limit for hash requests in progress. Each reads every row, hundreds of large ones at a time, so
 * they run one after the other.
 */
const hashesMax = 32;

type MaintenanceCalls = 'status' | 'alarm' | 'defragment' | 'hash' | 'hashKv' | 'downgrade';

export class MaintenanceService implements Pick<Service, MaintenanceCalls> {
  readonly limit: FairShare = new FairShare({ name: 'hashes', max: hashesMax, reserve: 8 });
  readonly #parts: MaintenanceParts;
  #reclaiming: Promise<void> | undefined;
  #lastHash: Promise<unknown> = Promise.resolve();

  constructor(parts: MaintenanceParts) {
    this.#parts = parts;
  }

  async status(_: StatusRequest, call: Call): Promise<StatusResponse> {
    const { raft, headers, sizes, membership, quotaBytes } = this.#parts;
    const report = call.metadata.has(spaceReportName) ? [await this.#spaceReport(call)] : [];
    const dbSize = await sizes.allocated();
    return StatusResponse.create({
      header: headers.now(),
      version: apiVersion,
      storageVersion: apiVersion,
      dbSize,
      dbSizeInUse: sizes.inUse,
      dbSizeQuota: quotaBytes ?? 0,
      leader: raft.workingLeader,
      raftIndex: raft.log.commitIndex,
      raftTerm: raft.currentTerm,
      raftAppliedIndex: raft.log.appliedIndex,
      isLearner: membership.learners.includes(raft.id),
      errors: [...this.#troubles(), ...report],
      downgradeInfo: DowngradeInfo.create(),
    });
  }

  /** It has the names of keys. */
  async #spaceReport(call: Call): Promise<string> {
    const { callers, usage } = this.#parts;
    await callers.admit(call, (permissions, requester) => permissions.root(requester));
    return spaceReportLine(await usage.report());
  }

  /** Uses the text form of etcd's messages, which omits zeros. */
  #troubles(): string[] {
    const { raft, alarms, replica } = this.#parts;
    const noLeader = raft.workingLeader === 0n ? ['etcdserver: no leader'] : [];
    const raised = alarms.list().map(({ memberId, alarm }) => {
      const member = memberId === 0n ? '' : `memberID:${memberId} `;
      return `${member}alarm:${alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT'} `;
    });
    return [...noLeader, ...(replica.lag.isStalled ? [stalledDiskError] : []), ...raised];
  }

  async alarm(request: AlarmRequest): Promise<AlarmResponse> {
    const { alarms, headers, replica } = this.#parts;
    const { action, memberId, alarm } = request;
    switch (action) {
      case AlarmRequestAlarmAction.GET:
        await replica.linearize();
        return { header: headers.now(), alarms: alarms.list(alarm) };
      case AlarmRequestAlarmAction.ACTIVATE:
      case AlarmRequestAlarmAction.DEACTIVATE: {
        // Without an alarm type nothing changes (etcd 3.4 crashes when asked to raise none).
        if (alarm === AlarmType.NONE) return { header: headers.now(), alarms: [] };
        if (alarm !== AlarmType.NOSPACE && alarm !== AlarmType.CORRUPT) throw unknown('alarm', alarm);
        const command = { ...emptyCommand, alarm: { action, memberId, alarm, byQuota: false, fullAtBytes: 0 } };
        return headers.complete((await replica.propose(command)) as AlarmResponse);
      }
      default:
        throw unknown('alarm action', action);
    }
  }

  /**
   * Frees the space of deleted rows now instead of gradually. Unlike etcd, the node keeps serving
   * meanwhile. Calls that arrive while one is running share its result.
   */
  async defragment(): Promise<DefragmentResponse> {
    const { rows } = this.#parts;
    this.#reclaiming ??= rows.reclaim().finally(() => {
      this.#reclaiming = undefined;
    });
    await this.#reclaiming;
    // Without a header, like etcd's.
    return DefragmentResponse.create();
  }

  async hashKv(request: HashKVRequest, call: Call): Promise<HashKVResponse> {
    const { hash, hashRevision, compactRevision, currentRevision } = await this.#hashInTurn(request.revision, call);
    return {
      header: this.#parts.headers.at(currentRevision),
      hash,
      // As etcd's: 0 would be a revision.
      compactRevision: compactRevision === 0 ? -1 : compactRevision,
      hashRevision,
    };
  }

  async hash(call: Call): Promise<HashResponse> {
    const { hash, currentRevision } = await this.#hashInTurn(0, call);
    return { header: this.#parts.headers.at(currentRevision), hash };
  }

  #hashInTurn(revision: number, call: Call): Promise<KvHash> {
    const release = this.limit.take([addressOf(call.peer)]);
    if (release === undefined) throw apiError('tooManyRequests');
    const hash = this.#lastHash.then(() => {
      if (call.cancelled) throw apiError('requestCancelled');
      return hashKv(this.#parts.store, revision);
    });
    this.#lastHash = hash.then(release, release);
    return hash;
  }

  /**
   * There is one storage version, so a downgrade is never possible. Where etcd's own rules refuse,
   * the response is etcd's error; where etcd would start a downgrade, it says what to do instead.
   */
  async downgrade({ action, version }: DowngradeRequest): Promise<DowngradeResponse> {
    switch (action) {
      case DowngradeRequestDowngradeAction.VALIDATE:
      case DowngradeRequestDowngradeAction.ENABLE:
        await this.#parts.replica.linearize();
        throw downgradeRefusal(version);
      case DowngradeRequestDowngradeAction.CANCEL:
        // As in etcd, this succeeds although there is none.
        return { header: this.#parts.headers.now(), version: `${apiMajor}.${apiMinor}` };
      default:
        throw unknown('downgrade action', action);
    }
  }
}

const [apiMajor, apiMinor] = apiVersion.split('.').map(Number) as [number, number];

/** etcd downgrades by one minor version, and accepts a version with or without its patch level. */
function downgradeRefusal(target: string): ApiError {
  const parts = /^(0|[1-9]\d*)\.(0|[1-9]\d*)(?:\.(?:0|[1-9]\d*))?$/.exec(target);
  if (parts === null) return apiError('wrongDowngradeVersionFormat');
  if (Number(parts[1]) !== apiMajor || Number(parts[2]) !== apiMinor - 1)
    return apiError('invalidDowngradeTargetVersion');
  return new ApiError(
    Status.FAILED_PRECONDITION,
    `rollcall: a cluster cannot be downgraded to ${target}: restore a snapshot of it with an etcd of that version instead`,
  );
}

function unknown(what: string, value: number): ApiError {
  return new ApiError(Status.INVALID_ARGUMENT, `etcdserver: unknown ${what} ${value}`);
}

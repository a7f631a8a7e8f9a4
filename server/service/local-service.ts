// The core node's Service: combines the parts, and decides which of their calls a learner may
// answer and which are for root only. Locks and elections are built on the other calls.

import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { AlarmRequestAlarmAction } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ElectionService } from '../concurrency/election-service.ts';
import { LockService } from '../concurrency/lock-service.ts';
import type { AuthCalls } from './auth-service.ts';
import type { Callers, Check } from './callers.ts';
import type { ClusterService } from './cluster-service.ts';
import type { KvService } from './kv-service.ts';
import type { LeaseService } from './lease-service.ts';
import type { MaintenanceService } from './maintenance-service.ts';
import type { SnapshotService } from './snapshot-service.ts';
import type { WatchCalls } from './watch-calls.ts';

export interface ServiceParts {
  readonly kv: KvService;
  readonly lease: LeaseService;
  readonly cluster: ClusterService;
  readonly maintenance: MaintenanceService;
  readonly snapshotFiles: SnapshotService;
  readonly watches: WatchCalls;
  readonly callers: Callers;
  readonly auth: Pick<Service, AuthCalls>;
  readonly isLearner: () => boolean;
}

const someone: Check = (permissions, requester) => permissions.someone(requester);
const root: Check = (permissions, requester) => permissions.root(requester);

type ConcurrencyCalls = 'lock' | 'unlock' | 'campaign' | 'proclaim' | 'leader' | 'resign' | 'observe';

export function localService(parts: ServiceParts): Service {
  const { kv, lease, cluster, maintenance, snapshotFiles, watches, callers, isLearner } = parts;
  /**
   * A learner answers calls that need no vote: its status, and reads that may be stale (etcd
   * v3rpc/interceptor.go).
   */
  const votersOnly = (): void => {
    if (isLearner()) throw apiError('notSupportedForLearner');
  };
  const guarded = <Request, Response>(handler: (request: Request, call: Call) => MaybePromise<Response>) => {
    return (request: Request, call: Call): MaybePromise<Response> => {
      votersOnly();
      return handler(request, call);
    };
  };
  const admitted = <Request, Response>(check: Check, handler: (request: Request, call: Call) => Promise<Response>) => {
    return guarded(async (request: Request, call: Call): Promise<Response> => {
      await callers.admit(call, check);
      return handler(request, call);
    });
  };
  // Object.entries loses the type of each call.
  const authCalls = Object.entries(
    parts.auth as unknown as Record<string, (request: unknown, call: Call) => Promise<unknown>>,
  );
  const auth: unknown = Object.fromEntries(authCalls.map(([name, call]) => [name, guarded(call)]));
  const calls: Omit<Service, ConcurrencyCalls> = {
    range: (request, call) => {
      if (!request.serializable) votersOnly();
      return kv.range(request, call);
    },
    rangeStream: (call, out) => {
      votersOnly();
      return kv.rangeStream(call, out);
    },
    put: guarded((request, call) => kv.put(request, call)),
    deleteRange: guarded((request, call) => kv.deleteRange(request, call)),
    txn: guarded((request, call) => kv.txn(request, call)),
    compact: guarded((request, call) => kv.compact(request, call)),
    watch: (call, out) => {
      votersOnly();
      return watches.open(call, out);
    },
    leaseGrant: guarded((request, call) => lease.leaseGrant(request, call)),
    leaseRevoke: guarded((request, call) => lease.leaseRevoke(request, call)),
    leaseKeepAlive: (call, out) => {
      votersOnly();
      return lease.leaseKeepAlive(call, out);
    },
    leaseTimeToLive: guarded((request, call) => lease.leaseTimeToLive(request, call)),
    leaseLeases: guarded((_request, call) => lease.leaseLeases(call)),
    memberList: admitted(someone, (request) => cluster.memberList(request)),
    memberAdd: admitted(root, (request) => cluster.memberAdd(request)),
    memberRemove: admitted(root, (request) => cluster.memberRemove(request)),
    memberUpdate: admitted(root, (request) => cluster.memberUpdate(request)),
    memberPromote: admitted(root, (request) => cluster.memberPromote(request)),
    moveLeader: admitted(root, (request) => cluster.moveLeader(request)),
    // For everyone, as in etcd up to 3.5: load balancers, proxies and clients that choose an
    // endpoint ask for it before they have credentials.
    status: (request, call) => maintenance.status(request, call),
    // A learner's snapshot is as good as any other (etcd allows it too).
    snapshot: (call, out) => snapshotFiles.snapshot(call, out, () => callers.admit(call, root)),
    alarm: guarded(async (request, call) => {
      await callers.admit(call, request.action === AlarmRequestAlarmAction.GET ? someone : root);
      return maintenance.alarm(request);
    }),
    defragment: admitted(root, () => maintenance.defragment()),
    hash: admitted(root, (_request, call) => maintenance.hash(call)),
    hashKv: admitted(root, (request, call) => maintenance.hashKv(request, call)),
    downgrade: admitted(root, (request) => maintenance.downgrade(request)),
    ...(auth as Pick<Service, AuthCalls>),
  };
  const locks = new LockService(calls);
  const elections = new ElectionService(calls);
  return {
    ...calls,
    lock: guarded((request, call) => locks.lock(request, call)),
    unlock: guarded((request, call) => locks.unlock(request, call)),
    campaign: guarded((request, call) => elections.campaign(request, call)),
    proclaim: guarded((request, call) => elections.proclaim(request, call)),
    leader: guarded((request, call) => elections.leader(request, call)),
    resign: guarded((request, call) => elections.resign(request, call)),
    observe: (call, out) => {
      votersOnly();
      return elections.observe(call, out);
    },
  };
}

// The calls of a core node: each service over the parts of the node that it needs, with the quota
// that writes are checked against. Which calls a learner answers is decided in local-service.ts.

import { Admission, admissionDefaults } from '../../common/port/serve/admission.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { callerPath } from '../../common/wire/api/caller-path.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { auditedService } from '../audit/audited-service.ts';
import { Permissions } from '../auth/permissions.ts';
import type { Tokens } from '../auth/tokens.ts';
import type { Quota } from '../cluster/quota.ts';
import { ReconfigurationGuard } from '../cluster/reconfiguration-guard.ts';
import { StoreSizes } from '../cluster/store-sizes.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { Compactor } from '../mvcc/compactor.ts';
import type { Raft } from '../raft/raft.ts';
import type { Replica } from '../replica/replica.ts';
import { admittedService } from '../service/admitted-service.ts';
import { authCalls } from '../service/auth-service.ts';
import { BackgroundTick } from '../service/background-tick.ts';
import { Callers } from '../service/callers.ts';
import { Clients } from '../service/client-limits.ts';
import { ClientShares } from '../service/client-shares.ts';
import { ClusterService } from '../service/cluster-service.ts';
import { Headers } from '../service/headers.ts';
import { KvService } from '../service/kv-service.ts';
import { LeaseService } from '../service/lease-service.ts';
import { localService } from '../service/local-service.ts';
import { MaintenanceService } from '../service/maintenance-service.ts';
import { ReadTurns } from '../service/read-turns.ts';
import { LeaderRequirement } from '../service/require-leader.ts';
import { SnapshotService } from '../service/snapshot-service.ts';
import { WatchCalls } from '../service/watch-calls.ts';
import type { Identity } from '../storage/log-identity.ts';
import type { WatchHub } from '../watch/watch-hub.ts';
import type { CoreNodeOptions } from './core-node-options.ts';
import { nodeSpace } from './node-space.ts';
import type { State } from './state.ts';

export interface NodeServiceParts {
  readonly identity: Identity;
  readonly options: CoreNodeOptions;
  readonly state: State;
  readonly raft: Raft;
  readonly replica: Replica;
  readonly compactor: Compactor;
  readonly watches: WatchHub;
  readonly tokens: Tokens;
}

export interface NodeService {
  /** Rejects unless the call has the credentials of a user, or authentication is off. */
  readonly requireUser: (call: Call) => MaybePromise<unknown>;
  /** Undefined without authentication, and for credentials that this member has not seen. */
  readonly userOf: (call: Call) => string | undefined;
  readonly service: Service;
  readonly quota: Quota;
  readonly sizes: StoreSizes;
  readonly clients: Clients;
  readonly admission: Admission;
  readonly shares: ClientShares;
  /** Resolves when no snapshot for a client reads the store any more. */
  stop(): Promise<void>;
}

export function nodeService(parts: NodeServiceParts): NodeService {
  const { identity, options, state, raft, replica, compactor, watches, tokens } = parts;
  const { store, lessor, membership, rows } = state;
  const { clock, random, log, txnOpsMax, electionMs, quotaBytes, openSpool, passwords } = options;
  const { clusterToken } = options.bootstrap;
  const permissions = new Permissions(state.auth, lessor);
  const linearize = (): MaybePromise<void> => replica.linearize();
  const propose = (command: Command): Promise<object> => replica.propose(command);
  const callers = new Callers({
    store: state.auth,
    permissions,
    tokens,
    clock,
    namedByCertificate: options.clientCertAuth,
    linearize,
    propose,
  });
  const userOf = (call: Call): string | undefined => callers.userOf(call);
  const clients = new Clients({ limits: options.clientLimits, userOf, clock, log });
  const space = nodeSpace({ memberId: identity.memberId, options, state, replica });
  const { quota, usage } = space;
  const sizes = new StoreSizes(rows, quota, clock);
  const snapshotFiles = new SnapshotService({
    rows,
    openSpool,
    scrubbed: () => compactor.scrub(),
    // The state of a member without a leader may be old, so it must not silence the warning of an old backup.
    onSent: async () => (raft.workingLeader === 0n ? undefined : options.recordBackup?.(clock.wallMs())),
    log,
  });
  const leaderRequirement = new LeaderRequirement({
    hasLeader: () => raft.workingLeader !== 0n,
    isStalled: () => replica.lag.isStalled,
    clock,
    electionMs,
  });
  const headers = new Headers({ ...identity, term: () => raft.currentTerm, revision: () => store.currentRevision });
  const guard = new ReconfigurationGuard({
    raft,
    membership,
    clock,
    strict: options.strictReconfigCheck,
    learnersMax: options.learnersMax,
    connectedSince: options.connectedSince,
  });
  // etcd: one and a half election timeouts, in whole seconds.
  const ttlSecondsMin = Math.ceil((1.5 * electionMs) / 1000);
  const pathOf = (call: Call): readonly string[] => callerPath(call, clients.nameOf(call));
  const admission = new Admission({ limits: { ...admissionDefaults, ...options.admission }, pathOf });
  const shares = new ClientShares(clock, (call) => clients.nameOf(call));
  const turns = new ReadTurns(clock, { pathOf, charge: (call, cost) => shares.charge(call, cost) });
  const tick = new BackgroundTick(clock, () => lessor.size);
  const shared = { ...state, raft, replica, callers, clients, headers, quota, turns };
  const maintenance = new MaintenanceService({ ...shared, sizes, usage, quotaBytes });
  const service = localService({
    kv: new KvService({ ...shared, compactor, txnOpsMax }),
    lease: new LeaseService({ ...shared, random, ttlSecondsMin, tick }),
    cluster: new ClusterService({ ...shared, clusterToken, clock, guard }),
    maintenance,
    auth: authCalls({
      store: state.auth,
      callers,
      passwords,
      tokens,
      headers,
      linearize,
      propose,
      turns,
      clients,
    }),
    snapshotFiles,
    watches: new WatchCalls({ hub: watches, store: state.auth, permissions, callers, headers, clients }),
    callers,
    isLearner: () => membership.learners.includes(identity.memberId),
  });
  const limits = [...clients.limits(), passwords.limit, snapshotFiles.limit, maintenance.limit, admission.limit];
  const listed = limits.map((limit) => options.limitList?.add(limit));
  const { audit } = options;
  const admitted = admittedService(service, { admission, shares, store, lessor, tick, clock, log });
  const served = clients.over(leaderRequirement.over(admitted));
  return {
    service: audit === undefined ? served : auditedService(served, { ...audit, userOf }),
    requireUser: (call) => callers.admit(call, (rules, requester) => rules.someone(requester)),
    userOf,
    clients,
    admission,
    shares,
    quota,
    sizes,
    stop: () => {
      for (const unlist of listed) unlist?.();
      leaderRequirement.stop();
      space.stop();
      return snapshotFiles.stop();
    },
  };
}

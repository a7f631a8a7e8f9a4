// The table of client verbs: dispatch and help are loops over it.

import { accessGrant } from './access/grant.ts';
import { accessList } from './access/list.ts';
import { loginVerbs } from './access/login.ts';
import { accessRevoke } from './access/revoke.ts';
import { signOnVerbs } from './access/sign-on.ts';
import { aclBootstrap } from './acl/bootstrap.ts';
import { aclCreateToken } from './acl/create-token.ts';
import { aclExplain } from './acl/explain.ts';
import { aclImport } from './acl/import.ts';
import { aclDisable, aclEnable } from './acl/mode.ts';
import { aclStatus } from './acl/status.ts';
import { aclTokens } from './acl/tokens.ts';
import { apply } from './apply/apply.ts';
import { exportSettings } from './apply/export.ts';
import { corednsAdd, corednsRemove } from './coredns/coredns.ts';
import { debug } from './debug/debug.ts';
import { doctor } from './doctor/doctor.ts';
import { nodeDrain, serviceDrain } from './drain/drain.ts';
import { explain } from './explain/explain.ts';
import { intentionAllow, intentionMode, intentionRemove, intentionRevoke } from './intentions/changes.ts';
import { intentionList } from './intentions/list.ts';
import { intentionShow } from './intentions/show.ts';
import { intentionVerify } from './intentions/verify.ts';
import { authPasswords } from './join/auth-passwords.ts';
import { certRotate } from './join/cert-rotate.ts';
import { joinTokenCreate, joinTokenHosts, joinTokenList, joinTokenRevoke } from './join/join-token.ts';
import { nodeReset } from './join/node-reset.ts';
import { joinTokenPrepare } from './join/prepare-tokens.ts';
import { kvDelete, kvImport, kvPut } from './kv/changes.ts';
import { kvHistory, kvRollback } from './kv/history.ts';
import { kvExport, kvGet, kvList } from './kv/reads.ts';
import { nodeForget, nodeRemove } from './node/node-forget.ts';
import { nodeList, nodeShow } from './node/node-list.ts';
import { resolverSetup } from './resolver/setup.ts';
import { serviceAlias } from './rules/alias.ts';
import { serviceRules } from './rules/rules.ts';
import { serviceSplit } from './rules/split.ts';
import { serviceCallers } from './service/callers.ts';
import { serviceDeregister } from './service/deregister.ts';
import { serviceHistory } from './service/history.ts';
import { serviceList } from './service/list.ts';
import { serviceRegister } from './service/register.ts';
import { serviceRelease } from './service/release.ts';
import { serviceResolve } from './service/resolve.ts';
import { serviceRetire } from './service/retire.ts';
import { serviceShow } from './service/show.ts';
import { serviceTraffic } from './service/traffic.ts';
import { serviceWait } from './service/wait.ts';
import { serviceWatch } from './service/watch.ts';
import { datacenterAdd, datacenterList, datacenterRemove, datacenterRename } from './sites/datacenter.ts';
import { servicePolicy } from './sites/policy.ts';
import { status } from './status/status.ts';
import type { Verb } from './verb.ts';
import { alarmDisarm, alarmList } from './verbs/alarm.ts';
import { authDisable, authEnable, authStatus } from './verbs/auth.ts';
import { authSetup } from './verbs/auth-setup.ts';
import { certCreate, certRenew } from './verbs/cert.ts';
import { checkDatascale } from './verbs/check-datascale.ts';
import { checkPerf } from './verbs/check-perf.ts';
import { clusterHealth } from './verbs/cluster-health.ts';
import { compaction } from './verbs/compaction.ts';
import { completionOf } from './verbs/completion.ts';
import { dashboardLink, dashboardRevoke, dashboardSessions } from './verbs/dashboard.ts';
import { defrag } from './verbs/defrag.ts';
import { del } from './verbs/del.ts';
import { downgradeCancel, downgradeEnable, downgradeValidate } from './verbs/downgrade.ts';
import { earlierValuesKeep, earlierValuesPurge } from './verbs/earlier-values.ts';
import { elect } from './verbs/elect.ts';
import { endpointHashKv, endpointHealth, endpointStatus } from './verbs/endpoint.ts';
import { get } from './verbs/get.ts';
import { leaseGrant, leaseList, leaseRevoke, leaseTimeToLive } from './verbs/lease.ts';
import { leaseKeepAlive } from './verbs/lease-keep-alive.ts';
import { lock } from './verbs/lock.ts';
import { makeMirror } from './verbs/make-mirror.ts';
import { memberAdd, memberList, memberPromote, memberRemove, memberUpdate } from './verbs/member.ts';
import { migrate } from './verbs/migrate.ts';
import { moveLeader } from './verbs/move-leader.ts';
import { profileVerbs } from './verbs/profile.ts';
import { put } from './verbs/put.ts';
import { roleAdd, roleDelete, roleGet, roleGrantPermission, roleList, roleRevokePermission } from './verbs/role.ts';
import { snapshotRestore } from './verbs/snapshot-restore.ts';
import { snapshotSave } from './verbs/snapshot-save.ts';
import { snapshotStatus } from './verbs/snapshot-status.ts';
import { tokenCreate } from './verbs/token.ts';
import { txn } from './verbs/txn.ts';
import { userAdd, userDelete, userGet, userGrantRole, userList, userPasswd, userRevokeRole } from './verbs/user.ts';
import { version } from './verbs/version.ts';
import { watch } from './verbs/watch.ts';
import { xdsBootstrap } from './verbs/xds.ts';
import { virtualList } from './virtual/list.ts';
import { virtualSetup } from './virtual/setup.ts';

/** The verbs that know what the keys of the registry mean. */
export const registryVerbs: readonly Verb[] = [
  serviceList,
  serviceShow,
  serviceResolve,
  serviceWait,
  serviceRegister,
  serviceDeregister,
  serviceRelease,
  serviceRetire,
  serviceDrain,
  nodeDrain,
  nodeForget,
  nodeRemove,
  nodeReset,
  nodeList,
  nodeShow,
  serviceCallers,
  serviceTraffic,
  serviceHistory,
  serviceWatch,
  serviceAlias,
  servicePolicy,
  serviceRules,
  serviceSplit,
  intentionAllow,
  intentionRevoke,
  intentionMode,
  intentionShow,
  intentionList,
  intentionVerify,
  intentionRemove,
  datacenterAdd,
  datacenterList,
  datacenterRemove,
  datacenterRename,
  kvGet,
  kvPut,
  kvList,
  kvDelete,
  kvExport,
  kvImport,
  kvHistory,
  kvRollback,
  earlierValuesKeep,
  earlierValuesPurge,
  aclImport,
  aclBootstrap,
  aclCreateToken,
  aclEnable,
  aclDisable,
  aclStatus,
  aclTokens,
  aclExplain,
  explain,
  doctor,
  apply,
  exportSettings,
  status,
  debug,
];

/** They only read the registry, so every user of a host can run them through its agent. */
export const readingVerbs: readonly Verb[] = [
  serviceList,
  serviceShow,
  serviceResolve,
  serviceWait,
  serviceCallers,
  serviceHistory,
  nodeList,
  nodeShow,
  intentionShow,
  intentionList,
  intentionVerify,
  explain,
  status,
];

export const verbs: readonly Verb[] = [
  ...registryVerbs,
  get,
  put,
  del,
  txn,
  watch,
  compaction,
  leaseGrant,
  leaseRevoke,
  leaseTimeToLive,
  leaseList,
  leaseKeepAlive,
  lock,
  elect,
  endpointHealth,
  endpointStatus,
  endpointHashKv,
  memberList,
  memberAdd,
  memberRemove,
  memberUpdate,
  memberPromote,
  alarmList,
  alarmDisarm,
  defrag,
  moveLeader,
  downgradeValidate,
  downgradeEnable,
  downgradeCancel,
  snapshotSave,
  snapshotStatus,
  snapshotRestore,
  authEnable,
  authDisable,
  authStatus,
  authSetup,
  authPasswords,
  userAdd,
  userDelete,
  userGet,
  userList,
  userPasswd,
  userGrantRole,
  userRevokeRole,
  roleAdd,
  roleDelete,
  roleGet,
  roleList,
  roleGrantPermission,
  roleRevokePermission,
  certCreate,
  certRenew,
  certRotate,
  joinTokenCreate,
  joinTokenList,
  joinTokenHosts,
  joinTokenRevoke,
  joinTokenPrepare,
  tokenCreate,
  accessGrant,
  accessList,
  accessRevoke,
  ...signOnVerbs,
  ...loginVerbs,
  ...profileVerbs,
  dashboardLink,
  dashboardSessions,
  dashboardRevoke,
  resolverSetup,
  virtualSetup,
  virtualList,
  xdsBootstrap,
  corednsAdd,
  corednsRemove,
  makeMirror,
  checkPerf,
  checkDatascale,
  clusterHealth,
  migrate,
  completionOf(() => verbs),
  version,
];

/** The first words of verbs that have two, in the order of the table: `service`, `lease`, … */
export function groupNames(): readonly string[] {
  return [...new Set(verbs.filter(({ name }) => name.includes(' ')).map(({ name }) => name.split(' ')[0]!))];
}

export const groupSummaries: Readonly<Record<string, string>> = {
  service: 'registers, lists and resolves services',
  node: 'lists the nodes, and drains them',
  intention: 'who may call a service',
  datacenter: 'the name of this datacenter, and the others that it knows',
  kv: "reads, writes, exports and imports Consul's keys",
  'earlier-values': 'which replaced values of keys are kept for 30 days; purges them',
  acl: "Consul's ACLs: imports, enables and explains them",
  lease: 'grants, renews and revokes leases',
  endpoint: 'health, status and hashes of endpoints',
  member: 'members of the cluster',
  alarm: 'alarms of the cluster',
  snapshot: "saves, inspects and restores snapshots, in etcd's format",
  downgrade: 'taking the cluster back to an older version',
  auth: 'users with the least rights; turns authentication on and off',
  user: 'users and their roles',
  role: 'roles and what they may do',
  cert: 'creates and renews certificates, for TLS on every connection',
  'join-token': 'tokens with which hosts and core nodes join a secure cluster',
  token: "tokens for the agent's HTTP API",
  access: 'gives people a role; lists and ends all access of a person or a machine',
  'sign-on': "lets people sign in to the dashboard with the company's accounts",
  profile: 'saves your endpoints, CA and user, so that commands need no flags',
  dashboard: 'links that sign people in to the dashboard, and their sessions',
  resolver: "lets the programs of this machine resolve Rollcall's names",
  virtual: 'addresses at which any program reaches a service through the local proxy',
  xds: 'lets gRPC programs get instances from this host, and call them without a proxy',
  coredns: 'makes the CoreDNS of a Kubernetes cluster forward the domain',
  check: 'measures whether the cluster is fit for a load',
};

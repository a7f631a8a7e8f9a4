// The routes of the agent and the commands that have no job, by the reason.

const byReason = {
  'The answer is constant.': [
    'GET /livez, GET /ui/:file, GET /ui/data/home, GET /ui/data/datacenters, GET /v1/agent/version',
    'GET /v1/acl/replication, GET /v1/config, GET /v1/connect, GET /v1/coordinate, GET /v1/peerings',
    'GET /v1/catalog/connect, GET /v1/catalog/gateway-services, GET /v1/health/connect, GET /v1/health/ingress',
  ],
  'A job does the same work by another name, or as a part of its own.': [
    'GET /health, GET /run, PUT /run, DELETE /run, GET /v1/rollcall/registry, GET /v1/rollcall/copy, GET /ui/data/key/, GET /ui/data/drain',
    'POST /ui/data, elect, dashboard revoke',
    'join-token hosts, user delete, user passwd, user revoke-role, role delete, role revoke-permission',
  ],
  'It repairs something, and nothing fails here.': ['service release, service retire, alarm disarm'],
  'It runs until it is stopped, or for a fixed time.': [
    'GET /v1/agent/monitor, GET /ui/data/traffic, watch, service watch, service traffic, make-mirror, check',
  ],
  'It sets a cluster up, or changes its members.': [
    'PUT /v1/acl/bootstrap, PUT /v1/agent/token, PUT /v1/agent/leave, PUT /v1/agent/force-leave',
    'acl bootstrap, acl enable, acl disable, auth enable, auth disable, auth setup, auth passwords, cert rotate',
    'member add, member remove, member update, member promote, move-leader, downgrade, node forget, node remove',
    'datacenter rename',
  ],
  'It needs a further system: an identity provider, a datacenter, a guard, a virtual range, Consul or Kubernetes.': [
    'POST /v1/acl/log, GET /v1/acl/auth-method, PUT /v1/acl/auth-method, DELETE /v1/acl/auth-method',
    'GET /v1/acl/binding-rule, PUT /v1/acl/binding-rule, DELETE /v1/acl/binding-rule, sign-on, login, logout',
    'datacenter add, datacenter remove, intention mode, intention verify, virtual list, acl import, coredns',
  ],
  'It works on the files or the settings of a machine, and not on a running system.': [
    'node reset, cert create, cert renew, join-token prepare, token create, profile, resolver setup, virtual setup',
    'xds bootstrap, migrate, completion',
  ],
};

/** Each stands for all routes or commands that begin with it. */
export const leftOut: readonly string[] = Object.values(byReason).flatMap((lines) => lines.join(', ').split(', '));

// Jobs of the agent's HTTP API, also with TLS and ACLs.

import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { change, keepId, query, register, setKey, value } from './contents.ts';
import {
  ask,
  type Job,
  job,
  listOf,
  type Mark,
  type More,
  nameOf,
  repeated,
  type Step,
  type Traits,
  until,
  type Wishes,
} from './job.ts';

const waiters = 500;
/** For 500 requests to arrive and begin to wait. */
const arrivalMs = 700;

/** A request that is repeated while nothing else happens. */
const call = (line: string, mark: Mark, more: More = {}): Job =>
  job(`api: ${nameOf(line.replace('/v1/', ''))}`, ask(line, mark, more), { count: 100, ...more });
/** A read whose answer has the mark once for each of `least`. */
const list = (path: string, mark: Mark, least: string, more: More = {}): Job =>
  call(`GET ${path}`, mark, { least, grows: true, count: 10, ...more });
/** The first read after one instance has changed, which no cache can answer. */
const changed = (read: Job, step = change()): Job => ({
  ...read,
  name: `${read.name}, after a change`,
  before: [...(read.before ?? []), step],
  count: 1,
  samples: 5,
});
const flow = (name: string, steps: Step | Step[], traits: Traits = {}): Job =>
  job(`api: ${name}`, steps, { count: 30, ...traits });
const isAlone = true;

const services = list('/v1/catalog/services', '"svc-', 'services');
const nodes = list('/v1/catalog/nodes', '"node-', 'nodes');
const allChecks = list('/v1/health/state/any', '"alive-', 'instances', { count: 2 });
const health = call('GET /v1/health/service/svc-1?passing', '"alive-', { exactly: 5 });
const someServices: Step = (turn) => {
  turn.values.names = listOf('few', turn, (at) => `service=svc-${at}`).join('&');
};

const catalog = [
  services,
  changed(services),
  nodes,
  changed(nodes),
  allChecks,
  changed(allChecks),
  health,
  changed(health),
  changed(call('GET /v1/health/state/critical', '[]')),
  changed(list('/v1/health/service/big', '"alive-', 'big'), change('instances')),
  changed(list('/v1/catalog/service/big', '"big-', 'big'), change('instances')),
  changed(call('GET /v1/catalog/service/svc-1', '"svc-1-', { exactly: 5 })),
  changed(call('GET /v1/health/checks/svc-1', '"alive-', { exactly: 5 })),
  changed(call('GET /v1/health/node/node-0', '"alive-', { exactly: 22 }), change(0)),
  changed(call('GET /v1/catalog/node/node-0', '"Port"', { exactly: 22 }), change(0)),
  changed(call('GET /v1/catalog/node-services/node-0', '"Port"', { exactly: 22 }), change(0)),
  call('GET /v1/health/state/any?filter=ServiceName=="svc-2"', '"alive-', { exactly: 5, count: 3, grows: true }),
  list('/v1/health/service/big?filter=Service.Meta.version=="2"', '"alive-', 'half', { count: 3 }),
  call('GET /v1/catalog/datacenters', 'dc1'),
  call('GET /v1/rollcall/resolve/svc-2', '"share"', { exactly: 5, count: 300, isAlone }),
  changed(list('/v1/rollcall/resolve/big', '"share"', 'big', { isAlone }), change('instances')),
  changed(list('/v1/rollcall/traefik?$names', '127.2.', 'few', { before: [someServices], isAlone })),
  call('GET /v1/rollcall/callers/svc-2', '[', { count: 10, isAlone }),
  flow('PUT catalog/register, a change', change(), { after: [ask('GET /v1/health/checks/svc-1', '"alive-5"')] }),
  flow('PUT catalog/deregister', ask('PUT /v1/catalog/deregister', 'true', { body: { Node: 'gone-$i' } }), {
    before: [
      repeated(
        'count',
        ask('PUT /v1/catalog/register', 'true', {
          body: { Node: 'gone-$i', Address: '127.3.0.1', Service: { Service: 'gone' } },
        }),
      ),
    ],
    after: [until(ask('GET /v1/catalog/service/gone', '[]'))],
  }),
];

const [add, remove] = [register('local', 'local-$i'), ask('PUT /v1/agent/service/deregister/local-$i')];
const locals = (exactly: number | string): Step => until(ask('GET /v1/health/checks/local', '"CheckID"', { exactly }));
const [added, removed] = [
  [repeated('count', add, 50), locals('count')],
  [repeated('count', remove, 50), locals(0)],
];
const registration = (inFlight: number): Job =>
  flow(`register, ${inFlight} in flight`, add, { count: 50, inFlight, after: [locals('count'), ...removed] });
const deregistration = (inFlight: number): Job =>
  flow(`deregister, ${inFlight} in flight`, remove, { count: 50, inFlight, before: added, after: [locals(0)] });
const ownPasses = ask('GET /v1/agent/health/service/name/own', '"passing"');
const heartbeat = call('PUT /v1/agent/check/pass/service:own', '', { count: 1_000, after: [ownPasses] });
const report = (verb: string, body = {}): Step => ask(`PUT /v1/agent/check/${verb}/service:own`, '', { body });
const maintenance = (path: string): Step[] => [
  ask(`PUT /v1/agent/${path}?enable=true`),
  ask('GET /v1/agent/checks', '_maintenance'),
  ask(`PUT /v1/agent/${path}?enable=false`),
];
const extraCheck = [
  ask('PUT /v1/agent/check/register', '', { body: { Name: 'extra', ServiceID: 'own', TTL: '1h' } }),
  ask('PUT /v1/agent/check/deregister/extra'),
];

const agent = [
  ...[1, 50].flatMap((inFlight) => [registration(inFlight), deregistration(inFlight)]),
  heartbeat,
  flow('a check warns, fails, passes', [report('warn'), report('fail'), report('update', { Status: 'passing' })], {
    after: [ownPasses],
  }),
  flow('register and deregister a check', extraCheck, { after: [ownPasses] }),
  flow('maintenance of a service, on and off', maintenance('service/maintenance/own'), { after: [ownPasses] }),
  flow('maintenance of the node, on and off', maintenance('maintenance'), { after: [ownPasses] }),
  call('GET /v1/agent/self', '"NodeName":"edge"', { count: 30 }),
  call('GET /v1/agent/members', '"edge"'),
  call('GET /v1/agent/services', '"own"'),
  call('GET /v1/agent/service/own', '"ContentHash"'),
  call('GET /v1/agent/checks', '"service:own"'),
  call('GET /v1/agent/health/service/id/own', '"passing"'),
  call('GET /v1/agent/health/service/name/own', '"passing"'),
  call('GET /v1/agent/metrics', '"Gauges"', { count: 20 }),
  call('GET /metrics', '# TYPE', { least: 20, count: 20, peer: 'GET /v1/agent/metrics?format=prometheus' }),
  call('GET /readyz', '', { isAlone }),
  call('GET /v1/status/leader', '127.0.0.1'),
  call('GET /v1/status/peers', '127.0.0.1'),
  call('GET /v1/operator/raft/configuration', '"Leader":true'),
  call('GET /v1/operator/autopilot/health', '"Healthy":true'),
  call('GET /v1/operator/autopilot/state', '"Healthy":true'),
  call('PUT /v1/event/fire/deploy', '"deploy"', { body: '$n', count: 30 }),
  call('GET /v1/event/list?name=listed', '"listed"', {
    before: [ask('PUT /v1/event/fire/listed'), until(ask('GET /v1/event/list', '"listed"'))],
  }),
];

const get = call('GET /v1/kv/app/team-0/key-1', '"Value"', { count: 1_000 });
const put = call('PUT /v1/kv/put/$i', 'true', { body: '$n', count: 200 });
const createSession = ask('PUT /v1/session/create', '"ID"', { body: { TTL: '10m' }, keep: keepId('session') });
const destroySession = ask('PUT /v1/session/destroy/$session', 'true');
const inSession = { before: [createSession], after: [destroySession] };
const lock = ['acquire', 'release'].map((verb) => ask(`PUT /v1/kv/lock?${verb}=$session`, 'true'));
const locking = flow('create a session, acquire, release, destroy', [createSession, ...lock, destroySession]);
const swap = [
  ask('GET /v1/kv/app/team-0/key-2', '"Value"', { keep: /"ModifyIndex":(?<index>\d+)/ }),
  ask('PUT /v1/kv/app/team-0/key-2?cas=$index', 'true', { body: `${value}$n` }),
];
const tenKeys: Wishes['body'] = (turn) => listOf(10, turn, (at) => setKey(`txn/${at}`, String(turn.values.n)));

const keys = [
  get,
  put,
  list('/v1/kv/app/?recurse', '"Value"', 'keys', { count: 2 }),
  list('/v1/kv/app/?keys', 'key-', 'keys', { count: 3 }),
  list('/v1/kv/app/?keys&separator=/', 'team-', 'folders', { count: 5 }),
  call('DELETE /v1/kv/gone/$i', 'true', { before: [repeated('count', ask('PUT /v1/kv/gone/$i', 'true'), 20)] }),
  flow('read a key, and write it with ?cas', swap),
  flow('PUT txn with 10 keys', ask('PUT /v1/txn', '"txn/', { body: tenKeys, exactly: 10 })),
  locking,
  call('PUT /v1/session/renew/$session', '$session', inSession),
  call('GET /v1/session/info/$session', '$session', inSession),
  list('/v1/session/list', '"kept"', 'few'),
  list('/v1/session/node/edge', '"kept"', 'few'),
];

const queryLife = [
  ask('POST /v1/query', '"ID"', { body: query('new-$n'), keep: keepId('id') }),
  ask('PUT /v1/query/$id', '', { body: query('renamed-$n') }),
  ask('GET /v1/query/$id', '"renamed-$n"'),
  ask('DELETE /v1/query/$id'),
];

const queries = [
  call('GET /v1/query/query-1/execute', '"alive-', { exactly: 5, count: 200 }),
  call('GET /v1/query/query-1/explain', '"svc-2"'),
  list('/v1/query', '"query-', 'few'),
  flow('create, change, read and delete a query', queryLife, { count: 20 }),
];

function waking(what: string, path: string, cause: Step): Job {
  let old: string;
  let answers: Promise<string[]>;
  const wait: Step = async (turn) => {
    const first = await turn.system.request('edge', `GET ${path}`);
    const line = `GET ${path}&index=${first.headers['x-consul-index']}`;
    old = await text(first);
    answers = Promise.all(listOf(waiters, turn, () => turn.system.request('edge', line).then(text)));
    assert.equal(await Promise.race([answers, sleep(arrivalMs)]), undefined, 'the queries do not block');
  };
  const woken: Step = async () => assert(!(await answers).includes(old), 'a query has ended without news');
  return job(`api: wake ${waiters} blocking queries of ${what}`, [cause, woken], { before: [wait] });
}

export const agentJobs: readonly Job[] = [
  catalog,
  agent,
  keys,
  queries,
  waking('a service', '/v1/health/service/svc-1?passing', change()),
  waking(
    '100 keys',
    '/v1/kv/app/team-1/?recurse',
    ask('PUT /v1/kv/app/team-1/key-100', 'true', { body: `${value}$n` }),
  ),
].flat();

/** `id` matches the field by which the API names such an object. */
function aclLife(kind: string, body: object, id = keepId('id')): Job {
  const steps = [
    ask(`PUT /v1/acl/${kind}`, '"Hash"', { body, keep: id }),
    ask(`PUT /v1/acl/${kind}/$id`, '"changed"', { body: { ...body, Description: 'changed' } }),
    ask(`GET /v1/acl/${kind}/$id`, '"changed"'),
    ask(`DELETE /v1/acl/${kind}/$id`, 'true'),
  ];
  return flow(`create, change, read and delete a ${kind}`, steps, { count: 20 });
}

const Policies = [{ Name: 'application' }];
const role = {
  before: [ask('PUT /v1/acl/role', '', { body: { Name: 'role-$n', Policies }, keep: /"Name":"(?<role>role-\d+)"/ })],
};

export const securedJobs: readonly Job[] = [
  get,
  put,
  locking,
  registration(1),
  heartbeat,
  health,
  changed(health),
  changed(services),
  call('GET /v1/acl/token/self', 'global-management'),
  call('GET /v1/acl/policy/name/application', '"Rules"'),
  call('GET /v1/acl/policies', '"application"'),
  call('GET /v1/acl/role/name/$role', '"application"', role),
  call('GET /v1/acl/roles', '"application"', role),
  list('/v1/acl/tokens', '"kept"', 'few'),
  aclLife('policy', { Name: 'policy-$n', Rules: 'key "one" { policy = "read" }' }),
  aclLife('role', { Name: 'role-$n', Policies }),
  aclLife('token', { Policies }, /"AccessorID":"(?<id>[^"]+)"/),
  call('PUT /v1/acl/token/$accessor/clone', '"SecretID"', { body: {}, count: 20 }),
].map((it) => ({ ...it, name: it.name.replace('api:', 'secured:') }));

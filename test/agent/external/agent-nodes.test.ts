// What the catalog API may do to a node that has an agent: change tags where the service allows it,
// and remove what nobody would register again.

import test, { type ExecutionContext } from 'ava';
import { instanceRecord, nodeRecord } from '../../../agent/state/desired-records.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import { drainedKey, formatDrainedMark } from '../../../registry/records/drains/drained-instances.ts';
import { heldKeyOf, holdRecords } from '../../../registry/records/leases/held-record.ts';
import { type Serving, serving, whileTimePasses } from '../api/serving-agent.ts';

const auditMs = 17_000;
const cache = { Name: 'cache', Port: 6379, Tags: ['replica'], EnableTagOverride: true, Check: { TTL: '1h' } };

const put = (agent: Serving, path: string, body?: unknown) => whileTimePasses(agent, 'PUT', path, body);

function setTags(agent: Serving, Tags: readonly string[], more: object = {}) {
  const Service = { Service: 'cache', Port: 6379, Tags, ...more };
  return put(agent, 'catalog/register', { Node: 'host-a', Address: '10.0.0.9', Service });
}

/** In the cluster, and on the agent. */
async function tagsAfter({ agent, clock, cluster }: Serving, ms: number): Promise<unknown[]> {
  await clock.runFor(ms);
  const { key = '', definition } = agent.service('cache') ?? {};
  const stored = cluster.keys.get(key);
  return [stored?.lease === 0n ? 'no lease' : JSON.parse(`${stored?.value}`).tags, definition?.tags];
}

async function withCache(t: ExecutionContext, fields: object = {}): Promise<Serving> {
  const agent = await serving(t);
  await agent.register({ ...cache, ...fields });
  await agent.clock.runFor(2_000);
  return agent;
}

test('tags from the catalog stay over a change of status, audits and a lost lease', async (t) => {
  const agent = await withCache(t);
  t.like(await setTags(agent, ['primary']), { status: 200 });
  t.deepEqual(await tagsAfter(agent, 100), [['primary'], ['primary']], 'long before the next audit');
  await put(agent, 'agent/check/pass/service:cache');
  t.deepEqual(await tagsAfter(agent, 100), [['primary'], ['primary']]);
  const Service = { Service: 'cache', Tags: [] };
  t.like(await put(agent, 'txn', [{ Service: { Verb: 'set', Node: 'host-a', Service } }]), { status: 200 });
  t.deepEqual(await tagsAfter(agent, auditMs), [[], []]);
  agent.cluster.away = true;
  await agent.clock.runFor(60_000);
  agent.cluster.away = false;
  t.deepEqual(await tagsAfter(agent, 60_000), [[], []]);
  await put(agent, 'agent/check/register', { Name: 'more', ServiceID: 'cache', TTL: '1h' });
  t.deepEqual(await tagsAfter(agent, auditMs), [[], []]);
  await agent.register(cache);
  t.deepEqual(await tagsAfter(agent, auditMs), [['replica'], ['replica']]);
});

const override = '/rollcall/registry/tags/host-a/cache/cache';

/** A script on another host. This agent is cut off, and the lease of its records expires. */
async function setTagsElsewhere(t: ExecutionContext, away: Serving, isExpiredBefore: boolean): Promise<void> {
  const [other, { etcd }] = [await serving(t), away.cluster];
  const own = [...away.cluster.keys].filter(([key]) => /^\/rollcall\/(services|nodes)\//.test(key));
  for (const [key, { value }] of own) {
    const failedKey = key.replace('/services/', '/registry/failed/').replace('/nodes/', '/registry/failed-nodes/');
    other.cluster.etcd.put(
      (isExpiredBefore ? failedKey : key).replace('host-a', 'host-b'),
      `${value}`.replaceAll('host-a', 'host-b'),
    );
  }
  const Service = { Service: 'cache', Tags: ['primary'] };
  t.like(await put(other, 'catalog/register', { Node: 'host-b', SkipNodeUpdate: true, Service }), { status: 200 });
  away.cluster.away = true;
  await away.clock.runFor(60_000);
  etcd.put(override, `${other.cluster.keys.get(override.replace('host-a', 'host-b')).value}`);
  away.cluster.away = false;
}

for (const isExpiredBefore of [false, true]) {
  const when = isExpiredBefore ? 'after' : 'before';
  test(`an agent that returns gets the tags that were set ${when} its lease expired, and never shows the old ones`, async (t) => {
    const agent = await withCache(t);
    await setTagsElsewhere(t, agent, isExpiredBefore);
    const { history } = agent.cluster.etcd;
    const returnedAt = history.length;
    t.deepEqual(await tagsAfter(agent, 60_000), [['primary'], ['primary']]);
    t.false(history.slice(returnedAt).some(({ kv }) => kv.value.includes('["replica"]')));
    t.false(agent.cluster.keys.has(override));
    await agent.register(cache);
    t.deepEqual(await tagsAfter(agent, auditMs), [['replica'], ['replica']]);
  });
}

test('a host that has stopped in order, and left no record, gets the tags that were set meanwhile', async (t) => {
  const [other, agent] = [await serving(t), await serving(t)];
  const request = { Node: 'host-b', SkipNodeUpdate: true, Service: { Service: 'cache', Tags: ['primary'] } };
  t.like(await put(other, 'catalog/register', request), { status: 200 });
  t.false([...other.cluster.keys.keys()].some((key) => /^\/rollcall\/(services|nodes)\/.*host-b/.test(key)));
  agent.cluster.etcd.put(override, `${other.cluster.keys.get(override.replace('host-a', 'host-b')).value}`);
  await agent.register(cache);
  t.deepEqual(await tagsAfter(agent, auditMs), [['primary'], ['primary']]);
  const external = { ...request, Service: { Service: 'cache', Port: 6379 } };
  t.like(await put(other, 'catalog/register', external), { status: 400 }, 'a registration still needs its node');
});

test('they stay when the file is read again, until the file has other tags or loses the flag', async (t) => {
  const agent = await serving(t);
  const file = (fields: object) => agent.file('cache.json', JSON.stringify({ service: { ...cache, ...fields } }));
  for (const [change, expected] of [
    [{ Meta: { a: 'b' } }, ['primary']],
    [{ Tags: ['standby'] }, ['standby']],
    [{ EnableTagOverride: false }, ['replica']],
  ] as const) {
    for (const waitMs of [0, auditMs]) {
      file({});
      await agent.clock.runFor(2_000);
      await setTags(agent, ['primary']);
      await agent.clock.runFor(waitMs);
      file(change);
      t.deepEqual(await tagsAfter(agent, auditMs), [expected, expected], JSON.stringify([change, waitMs]));
    }
  }
});

test('without the flag, or for more than tags, the catalog refuses; the rest is logged', async (t) => {
  const without = await withCache(t, { EnableTagOverride: false });
  t.like(await setTags(without, ['primary'], { EnableTagOverride: true }), { status: 409 });
  const agent = await withCache(t);
  t.like(await setTags(agent, ['primary'], { Port: 1 }), { status: 409 });
  t.like(await setTags(agent, ['primary'], { Meta: { a: 'b' } }), { status: 200 });
  t.regex(agent.log.texts.join('\n'), /Service\.Meta: has no effect: the agent of the node sets it/);
});

const definition = {
  ...{ service: 'db', id: 'db-1', address: '', port: 1, protocol: 'tcp', tags: [], meta: {}, checks: [] },
  ...{ weight: 1, warningWeight: 1, priority: 1 },
};
const checks = [{ id: 'alive', name: '', type: 'tcp', status: 'passing', since: 1, summary: '' }] as const;
const db = instanceRecord({ definition, address: '10.0.0.2', checks, node: 'host-b', since: 1 });

async function withOtherHost(t: ExecutionContext, leaseTtlSeconds = 15) {
  const agent = await serving(t);
  const { clock, cluster } = agent;
  const holder = { node: 'host-b', name: 'agent', dropExpired: false };
  const other = new Registrar({
    service: cluster.service,
    clock,
    random: seededRandom(2),
    log: silentLogger,
    leaseTtlSeconds,
    holder,
  });
  other.setDesired(new Map([db, nodeRecord('host-b', '10.0.0.2')].map(({ key, record }) => [key, record])));
  await clock.runFor(1_000);
  const store = async (key: string, value: string): Promise<void> => {
    const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) });
    await cluster.etcd.service.put(request, outgoingCall({}));
  };
  const die = async (): Promise<void> => {
    void other.handOver(100);
    await clock.runFor(200);
  };
  return { agent, die, store };
}

const removals: readonly (readonly [string, unknown])[] = [
  ['catalog/deregister', { Node: 'host-b', ServiceID: 'db-1' }],
  ['catalog/deregister', { Node: 'host-b', CheckID: 'alive' }],
  ['catalog/deregister', { Node: 'host-b', CheckID: 'serfHealth' }],
  ['catalog/deregister', { Node: 'HOST-B' }],
  ['txn', [{ Service: { Verb: 'delete', Node: 'host-b', Service: { ID: 'db-1' } } }]],
  ['txn', [{ Check: { Verb: 'delete', Check: { Node: 'host-b', CheckID: 'alive' } } }]],
  ['txn', [{ Node: { Verb: 'delete', Node: { Node: 'host-b' } } }]],
];

test('a removal that a running agent would undo is refused, and names the agent', async (t) => {
  const { agent } = await withOtherHost(t);
  for (const [path, body] of removals) {
    const { status, text } = await put(agent, path, body);
    t.is(status, 409, JSON.stringify(body));
    t.regex(text, /agent on host-b runs and would register it again/);
  }
  t.true(agent.cluster.keys.has(db.key));
  t.like(await put(agent, 'catalog/deregister', { Node: 'host-b', ServiceID: 'none' }), { status: 200 });
  t.like(await put(agent, 'catalog/deregister', { Node: 'host-a' }), { status: 409 });
});

test('a host that has just died can be removed within its lease, also if it was drained', async (t) => {
  for (const [path, body] of [removals[3]!, removals[6]!]) {
    const { agent, die, store } = await withOtherHost(t);
    await store(drainedKey('db', db.key.split('/').at(-1)!), formatDrainedMark(1));
    await die();
    const startMs = agent.clock.monotonicMs();
    t.like(await put(agent, path, body), { status: 200 });
    t.true(agent.clock.monotonicMs() - startMs < 12_000, 'before its lease ends');
    t.false(agent.cluster.keys.has(db.key) || agent.cluster.keys.has('/rollcall/nodes/host-b'));
  }
});

test('with a long lease, the refusal says when to ask again', async (t) => {
  const { agent, die } = await withOtherHost(t, 300);
  await die();
  const { text } = await put(agent, ...removals[3]!);
  await agent.clock.runFor(1000 * Number(/has a lease .* ask again in (\d+)s$/.exec(text)?.[1]));
  t.like(await put(agent, ...removals[3]!), { status: 200 });
});

test('the held instances of a dead host can be removed', async (t) => {
  const { agent, die, store } = await withOtherHost(t);
  await die();
  await agent.clock.runFor(20_000);
  const untilMs = agent.clock.wallMs() + 600_000;
  await store(heldKeyOf(db.key), holdRecords.format({ sinceMs: 1, untilMs, reason: '', value: db.record.value }));
  const count = async () => ((await whileTimePasses(agent, 'GET', 'catalog/service/db')).json as unknown[]).length;
  t.is(await count(), 1);
  t.like(await put(agent, ...removals[3]!), { status: 200 });
  t.is(await count(), 0);
});

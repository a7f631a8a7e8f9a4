// Sessions that no agent of their own can end: on nodes without an agent, and on failed hosts.

import test from 'ava';
import { endsWithNodeMs, readSettings } from '../../../agent/kv/session.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { forgetNode } from '../../../registry/forget-node.ts';
import { moveSessionsOf } from '../../../registry/kv/node-sessions.ts';
import { type Serving, serving, whileTimePasses } from '../api/serving-agent.ts';
import { KvAgents } from './kv-agents.ts';

const put = (agent: Serving, path: string, body?: unknown) => whileTimePasses(agent, 'PUT', path, body);
const node = (Status: string) => ({ Node: 'db-1', Address: '192.0.2.7', Check: { CheckID: 'up', Name: 'up', Status } });

async function lockedOnExternalNode(t, NodeChecks = ['up']) {
  const agent = await serving(t);
  await put(agent, 'catalog/register', node('passing'));
  const { ID } = (await put(agent, 'session/create', { Node: 'db-1', NodeChecks })).json as { ID: string };
  await put(agent, `kv/leader?acquire=${ID}`);
  const hasSession = (): boolean => Object.keys(agent.cluster.etcd.values).some((key) => key.includes(ID));
  return { agent, hasSession };
}

const failures = {
  'a critical check': ['catalog/register', node('critical')],
  'a removed check': ['catalog/deregister', { Node: 'db-1', CheckID: 'up' }],
  'a removed node': ['catalog/deregister', { Node: 'db-1' }],
  'a transaction': ['txn', [{ Check: { Verb: 'set', Check: { Node: 'db-1', ...node('critical').Check } } }]],
} as const;

for (const [title, [path, body]] of Object.entries(failures)) {
  test(`${title} has ended the session of a node without an agent when its client gets the answer`, async (t) => {
    const { agent, hasSession } = await lockedOnExternalNode(t);
    await put(agent, 'catalog/register', node('warning'));
    t.true(hasSession());
    t.is((await put(agent, path, body)).status, 200);
    t.false(hasSession());
  });
}

test('such a session also ends if it has no check, and its node is removed without this host', async (t) => {
  const { agent, hasSession } = await lockedOnExternalNode(t, []);
  await agent.clock.runFor(3_600_000);
  t.true(hasSession());
  agent.cluster.etcd.delete('/rollcall/nodes/db-1');
  await agent.clock.runFor(1_000);
  t.false(hasSession());
});

test('in a secured cluster, a session for another host lasts as long as that host, which may not see it', async (t) => {
  const agent = await serving(t, {}, { usesCredentials: true });
  const { etcd } = agent.cluster;
  etcd.put('/rollcall/nodes/other', JSON.stringify({ address: '192.0.2.7' }));
  await agent.clock.runFor(1_000);
  const { ID } = (await put(agent, 'session/create', { Node: 'other' })).json as { ID: string };
  const hasSession = (): boolean => Object.keys(etcd.values).some((key) => key.includes(ID));
  await agent.clock.runFor(600_000);
  t.true(hasSession());
  await whileTimePasses(agent, 'GET', 'health/state/any');
  etcd.put('/rollcall/registry/failed-nodes/other', JSON.stringify({ address: '192.0.2.7' }));
  etcd.delete('/rollcall/nodes/other');
  await agent.clock.runFor(17_000);
  t.true(hasSession(), 'a holder on that host may not have noticed yet');
  await agent.clock.runFor(2_000);
  t.false(hasSession());
});

test('such a session also ends if its host has been away while nobody judged it', async (t) => {
  const agent = await serving(t, {}, { usesCredentials: true });
  const { etcd } = agent.cluster;
  const register = () => etcd.put('/rollcall/nodes/other', JSON.stringify({ address: '192.0.2.7' }));
  register();
  await agent.clock.runFor(1_000);
  const { ID } = (await put(agent, 'session/create', { Node: 'other' })).json as { ID: string };
  const hasSession = (): boolean => Object.keys(etcd.values).some((key) => key.includes(ID));
  register();
  await agent.clock.runFor(60_000);
  t.true(hasSession(), 'a restart of its agent only writes the key again');
  etcd.delete('/rollcall/nodes/other');
  register();
  await agent.clock.runFor(20_000);
  t.false(hasSession());
});

test('the id of a session may be in upper case, as some UUID libraries print it', async (t) => {
  const agent = await serving(t);
  const { ID } = (await put(agent, 'session/create', { TTL: '10s' })).json as { ID: string };
  const Session = ID.toUpperCase();
  t.true((await put(agent, `kv/leader?acquire=${Session}`)).json);
  t.is((await put(agent, 'txn', [{ KV: { Verb: 'check-session', Key: 'leader', Session } }])).status, 200);
  t.like((await put(agent, `session/renew/${Session}`)).json, [{ ID }]);
  await put(agent, `session/destroy/${Session}`);
  t.is((await put(agent, `session/renew/${ID}`)).status, 404);
});

test('a renewal waits for a cluster that is away for 6 s', async (t) => {
  const agent = await serving(t);
  const { ID } = (await put(agent, 'session/create', { TTL: '10s' })).json as { ID: string };
  agent.cluster.away = true;
  agent.clock.after(6_000, () => (agent.cluster.away = false));
  t.is((await put(agent, `session/renew/${ID}`)).status, 200);
});

/** A session of host-a holds a lock, which a client of host-b has read. */
async function contended(t, body: object, more: object = {}) {
  const agents = new KvAgents(t);
  agents.checks.set('alive', 'passing');
  const [a, b] = [agents.start('host-a'), agents.start('host-b')];
  const { settings } = readSettings({ TTL: '1h', ...body }, 'host-a');
  const session = await agents.clock.outcome(a.sessions.create({ ...settings, ...more }));
  await agents.locks(a, session);
  const next = await agents.session(b, { TTL: '1h' }, 'host-b');
  a.close();
  t.false(await agents.locks(b, next));
  /** The second in which the contender gets the lock, within two minutes. */
  const passesAfter = async (): Promise<number | undefined> => {
    for (let second = 0; second < 120; second++) {
      if (await agents.locks(b, next)) return second;
      await agents.clock.runFor(1_000);
    }
    return undefined;
  };
  return { agents, passesAfter };
}

const endsWithNode = { endsWithNodeMs: endsWithNodeMs(15_000) };
const cases = [
  ['by default, never', {}, {}, undefined],
  ['with --sessions-end-with-node, 8 s later', {}, endsWithNode, 8],
  ['and after the rest of a longer lock delay', { LockDelay: '20s' }, endsWithNode, 13],
  ['with a check of the host, after 18 s and the whole delay', { ServiceChecks: ['alive'] }, {}, 33],
] as const;

for (const [title, body, more, seconds] of cases) {
  test(`the lock of a failed host passes on: ${title}`, async (t) => {
    const { agents, passesAfter } = await contended(t, body, more);
    agents.setFailed(true);
    const after = await passesAfter();
    t.true(after === seconds || after === seconds! + 1, `after ${after} s`);
  });
}

test('the lock of a failed host passes on as soon if its TTL ends the session first', async (t) => {
  const { agents, passesAfter } = await contended(t, { TTL: '10s' }, endsWithNode);
  await agents.clock.runFor(15_000);
  agents.setFailed(true);
  t.true([8, 9].includes((await passesAfter())!));
});

test('the lock of a host that has left passes on, and removing a failed host does not delay that', async (t) => {
  const left = await contended(t, {}, endsWithNode);
  left.agents.setFailed('gone');
  t.true([18, 19].includes((await left.passesAfter())!));
  const { agents, passesAfter } = await contended(t, {}, endsWithNode);
  agents.setFailed(true);
  await agents.clock.runFor(5_000);
  agents.setFailed('gone');
  t.true([3, 4].includes((await passesAfter())!));
});

test('a host that returns in time keeps its sessions', async (t) => {
  const { agents, passesAfter } = await contended(t, {}, endsWithNode);
  for (const isFailed of [true, false, true, false]) {
    agents.setFailed(isFailed);
    await agents.clock.runFor(7_000);
  }
  t.is(await passesAfter(), undefined);
});

async function endlessLock(t) {
  const agents = new KvAgents(t);
  const [a, b] = [agents.start('host-a'), agents.start('host-b')];
  const session = await agents.session(a, { NodeChecks: [] });
  await agents.locks(a, session);
  await agents.clock.runFor(1_000);
  const isHeldAfter = async (ms: number) => {
    await agents.holder(b);
    await agents.clock.runFor(ms);
    return (await agents.holder(b)) === session;
  };
  return { a, agents, isHeldAfter };
}

test('a session without a TTL or a check outlives the failure of its host, but not its removal', async (t) => {
  const { a, agents, isHeldAfter } = await endlessLock(t);
  const renewed = await agents.session(a, { TTL: '1h' });
  a.close();
  for (const state of [true, 'gone'] as const) {
    agents.setFailed(state);
    t.true(await isHeldAfter(600_000));
  }
  await agents.clock.outcome(forgetNode(agents.etcd.service, 'host-a', () => outgoingCall({})));
  t.false(await isHeldAfter(0));
  t.true(agents.etcd.rows.has(`/rollcall-kv/sessions/${renewed}`));
});

test('such a session ends by itself 30 s after its host has left, unless that is back', async (t) => {
  const { a, agents, isHeldAfter } = await endlessLock(t);
  a.close();
  await agents.clock.outcome(a.keeper.leave());
  t.true(await isHeldAfter(25_000));
  const back = agents.start('host-a');
  t.true(await isHeldAfter(600_000));
  await agents.clock.outcome(back.keeper.leave());
  await agents.clock.runFor(31_000);
  t.deepEqual(
    [...agents.etcd.rows.keys()].filter((key) => /sessions|nodes|locks/.test(key)),
    [],
  );
  t.false(await isHeldAfter(0));
  await agents.clock.runFor(20_000);
  t.is(agents.etcd.leases.size, 0);
});

test('the locks of such a session follow it to its new lease, also after a failure in between', async (t) => {
  const { agents, a, isHeldAfter } = await endlessLock(t);
  a.close();
  await agents.clock.outcome(a.keeper.leave());
  const { service } = agents.etcd;
  const range = (request, call) =>
    request.key.includes('/locks/') ? Promise.reject(new Error('cut')) : service.range(request, call);
  const move = (through) =>
    agents.clock.outcome(moveSessionsOf({ service: through, call: () => outgoingCall({}) }, 'host-a', false));
  await t.throwsAsync(move(Object.create(service, { range: { value: range } })), { message: 'cut' });
  await move(service);
  t.true(await isHeldAfter(600_000));
  t.true([...agents.etcd.rows.keys()].some((key) => key.includes('/locks/')));
});

test('a node without an agent and without a check can have a session', async (t) => {
  const agent = await serving(t);
  await put(agent, 'catalog/register', { Node: 'bare', Address: '192.0.2.7' });
  t.is((await put(agent, 'session/create', { Node: 'bare', NodeChecks: [] })).status, 200);
  t.is((await put(agent, 'session/create', { Node: 'none', NodeChecks: [] })).status, 400);
});

// Clients that run longer than the members in their settings.

import test from 'ava';
import { type ClientOptions, createClient } from '../../../../common/client/cluster-client.ts';
import type { RememberedCluster } from '../../../../common/client/endpoints/cluster-tracker.ts';
import { MemberNews, memberListText } from '../../../../common/client/endpoints/member-news.ts';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import { Member, MemberListResponse, RangeRequest } from '../../../../common/wire/api/generated/messages.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { FakeNetwork } from '../fake-dial.ts';

/** A cluster whose member list is `members`, and a client that follows it. */
function following(endpoints: string, members: string[], options: Partial<ClientOptions> = {}) {
  const clock = new SimulatedClock();
  const network = new FakeNetwork();
  const cluster = { members, reads: 0 };
  network.answer = async (endpoint, method) => {
    if (method.name !== 'memberList') return endpoint;
    cluster.reads++;
    const list = cluster.members.map((name) => Member.create({ clientUrls: name === '' ? [] : [`http://${name}`] }));
    return MemberListResponse.create({ members: list });
  };
  const client = createClient({
    ...{ endpoints, clock, random: seededRandom(1), log: silentLogger, dial: network.dial, follow: true },
    ...options,
  });
  const whoAnswers = async (): Promise<string> => {
    let answer = 'nobody';
    const call = outgoingCall({ timeoutMs: 5_000 });
    Promise.resolve(client.range(RangeRequest.create(), call)).then(
      (endpoint) => {
        answer = String(endpoint);
      },
      (error: Error) => {
        answer = error.message;
      },
    );
    for (let i = 0; answer === 'nobody' && i < 100; i++) await clock.runFor(100);
    return answer;
  };
  const stop = (endpoint: string): void => {
    network.fates.set(endpoint, 'refuse');
    for (const connection of network.connections) if (connection.endpoint === endpoint) connection.lose();
  };
  return { clock, network, cluster, client, whoAnswers, stop };
}

test('a client keeps working while all members in its settings are replaced one by one', async (t) => {
  const { clock, cluster, whoAnswers, stop } = following('a:1', ['a:1']);
  t.is(await whoAnswers(), 'a:1');
  let before = 'a:1';
  for (const next of ['b:1', 'c:1', 'd:1', 'e:1', 'f:1']) {
    cluster.members = [before, next];
    await clock.runFor(6_000);
    cluster.members = [next];
    stop(before);
    t.is(await whoAnswers(), next);
    before = next;
  }
});

test('the client URL of a member that was just added is requested every second, for a minute', async (t) => {
  const { clock, cluster, whoAnswers } = following('a:1', ['a:1']);
  await whoAnswers();
  await clock.runFor(30_000);
  cluster.reads = 0;
  await clock.runFor(60_000);
  t.true(cluster.reads >= 12 && cluster.reads <= 24, `${cluster.reads} reads in a quiet minute`);
  cluster.members = ['a:1', ''];
  await clock.runFor(6_000);
  cluster.reads = 0;
  await clock.runFor(10_000);
  t.true(cluster.reads >= 10 && cluster.reads <= 20, `${cluster.reads} reads in ten seconds of change`);
  await clock.runFor(60_000);
  cluster.reads = 0;
  await clock.runFor(60_000);
  t.true(cluster.reads <= 24, `${cluster.reads} reads in a minute after a member has not come up`);
});

test('a configured endpoint is preferred: discovered members are used only while it is unavailable', async (t) => {
  const { clock, network, client, whoAnswers, stop } = following('proxy:1', ['a:1', 'b:1']);
  t.is(await whoAnswers(), 'proxy:1');
  await clock.runFor(6_000);
  t.deepEqual(network.attempts, ['proxy:1'], 'nobody connects to members without need');
  stop('proxy:1');
  t.regex(await whoAnswers(), /^[ab]:1$/);
  network.fates.set('proxy:1', 'accept');
  await clock.runFor(20_000);
  t.is(await whoAnswers(), 'proxy:1');
  t.deepEqual(
    client
      .endpointStatus()
      .map(({ endpoint, isLearned }) => `${endpoint} ${isLearned}`)
      .sort(),
    ['http://a:1 true', 'http://b:1 true', 'http://proxy:1 false'],
  );
});

test('the previous member list is kept, because a disconnected member may report an old one', async (t) => {
  const { clock, cluster, whoAnswers, stop } = following('a:1', ['b:1']);
  await whoAnswers();
  await clock.runFor(2_000);
  cluster.members = ['gone:1'];
  await clock.runFor(10_000);
  stop('gone:1');
  stop('a:1');
  t.is(await whoAnswers(), 'b:1');
});

test('discovered members are remembered for the next run, when the configured ones may be gone', async (t) => {
  const saved: RememberedCluster[] = [];
  const memory = { last: undefined, save: (cluster: RememberedCluster) => void saved.push(cluster) };
  const first = following('a:1', ['a:1', 'b:1'], { memory });
  await first.whoAnswers();
  await first.clock.runFor(5_000);
  const last = saved.at(-1)!;
  t.deepEqual(last, { configured: ['http://a:1'], clusterId: 7n, endpoints: ['http://a:1', 'http://b:1'] });
  const count = saved.length;
  await first.clock.runFor(60_000);
  t.is(saved.length, count, 'nothing new, nothing written');

  const second = following('a:1', ['b:1'], { memory: { ...memory, last } });
  second.network.fates.set('a:1', 'refuse');
  t.is(await second.whoAnswers(), 'b:1');
});

test('a remembered cluster is used even if another one answers first after a restart', async (t) => {
  const last = { configured: ['http://a:1', 'http://x:1'], clusterId: 7n, endpoints: ['http://a:1', 'http://b:1'] };
  const { network, whoAnswers } = following('x:1,a:1', ['a:1', 'b:1'], { memory: { last, save: () => {} } });
  network.fates.set('a:1', 'refuse');
  network.identities.set('x:1', { clusterId: 8n });
  t.is(await whoAnswers(), 'b:1');
});

test('settings that name other endpoints mean another cluster: the memory is dropped', async (t) => {
  const last = { configured: ['http://old:1'], clusterId: 7n, endpoints: ['http://old:1', 'http://old:2'] };
  const { network, client, whoAnswers } = following('new:1', [], { memory: { last, save: () => {} } });
  network.identities.set('new:1', { clusterId: 8n });
  t.is(await whoAnswers(), 'new:1');
  t.deepEqual(
    client.endpointStatus().map(({ endpoint }) => endpoint),
    ['http://new:1'],
  );
});

test('endpoints found in DNS are looked up at the start, and again when none of them answers', async (t) => {
  const records = { urls: [] as string[], lookups: 0 };
  const find = async () => {
    records.lookups++;
    if (records.urls.length === 0) throw new Error('ENOTFOUND');
    return records.urls;
  };
  const { clock, client, network, whoAnswers, stop } = following('', [], {
    endpoints: [],
    discovery: { name: 'SRV records of example.org', find },
  });
  t.is(await whoAnswers(), 'no endpoint is available: SRV records of example.org: ENOTFOUND');
  records.urls = ['http://a:1'];
  await clock.runFor(30_000);
  t.is(await whoAnswers(), 'a:1');
  const lookups = records.lookups;
  await clock.runFor(600_000);
  t.is(records.lookups, lookups, 'DNS is left alone while the endpoints work');
  records.urls = ['http://b:1'];
  stop('a:1');
  await clock.runFor(5_000);
  t.is(await whoAnswers(), 'b:1');
  t.false(network.attempts.includes(''));
  await client.close();
});

test('endpoints are looked up again as often as asked, and kept while that fails', async (t) => {
  let urls = ['http://a:1'];
  let lookups = 0;
  const find = async () => {
    lookups++;
    if (urls.length === 0) throw new Error('nobody answers');
    return urls;
  };
  const discovery = { name: 'members', find, refreshMs: 30_000 };
  const { clock, client, whoAnswers } = following('', [], { endpoints: [], discovery });
  await clock.runFor(1_000);
  t.is(await whoAnswers(), 'a:1');
  urls = ['http://b:1', 'http://c:1'];
  await clock.runFor(31_000);
  const endpoints = (): string[] => client.endpointStatus().map(({ endpoint }) => endpoint);
  t.deepEqual(endpoints(), ['http://b:1', 'http://c:1', 'http://a:1'], 'the connection in use is kept');
  urls = [];
  await clock.runFor(300_000);
  t.is(lookups, 12);
  t.true(endpoints().includes('http://c:1'));
  await client.close();
  await clock.settle();
  t.is(clock.pendingTimers, 0);
});

test('a closed client reads no member list and leaves no timer', async (t) => {
  const { clock, client, cluster, whoAnswers } = following('a:1', ['a:1', '']);
  await whoAnswers();
  await clock.runFor(5_000);
  await client.close();
  await clock.settle();
  cluster.reads = 0;
  await clock.runFor(600_000);
  t.is(cluster.reads, 0);
  t.is(clock.pendingTimers, 0);
});

test('a client reads an announced list once a minute, follows each change, and polls when the news ends', async (t) => {
  const news = new MemberNews();
  const { clock, cluster, whoAnswers, stop } = following('a:1', ['a:1'], { news });
  const announce = (...names: string[]): void => {
    cluster.members = names;
    news.set(memberListText(names.map((name) => Member.create({ clientUrls: [`http://${name}`] }))));
  };
  const readsIn = async (ms: number): Promise<number> => {
    cluster.reads = 0;
    await clock.runFor(ms);
    return cluster.reads;
  };
  announce('a:1');
  await whoAnswers();
  t.true((await readsIn(600_000)) <= 11);
  let before = 'a:1';
  for (const next of ['b:1', 'c:1', 'd:1']) {
    announce(before, next);
    await clock.runFor(600);
    announce(next);
    stop(before);
    t.is(await whoAnswers(), next);
    before = next;
  }
  await clock.runFor(10_000);
  news.set(undefined);
  t.true((await readsIn(60_000)) >= 12);
});

test('a list that is announced after its first read is not read again for a minute', async (t) => {
  const news = new MemberNews();
  const { clock, cluster, whoAnswers } = following('a:1', ['a:1'], { news });
  await whoAnswers();
  await clock.runFor(1_500);
  t.is(cluster.reads, 1);
  news.set(memberListText([Member.create({ clientUrls: ['http://a:1'] })]));
  await clock.runFor(58_000);
  t.is(cluster.reads, 1);
  await clock.runFor(40_000);
  t.is(cluster.reads, 2);
});

test('a client with a standby loses its member without a new connection, and a fleet spreads over the others', async (t) => {
  const members = ['a:1', 'b:1', 'c:1'];
  const moves = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    const { clock, network, whoAnswers, stop } = following(members.join(), members, {
      keepsStandby: true,
      random: seededRandom(seed),
    });
    const first = await whoAnswers();
    await clock.runFor(10_000);
    t.is(network.connections.filter(({ state }) => state === 'ready').length, 2);
    t.true(network.attempts.splice(0).length <= 4);
    t.is(await whoAnswers(), first);
    stop(first);
    moves.add(`${first} ${await whoAnswers()}`);
    t.deepEqual(
      network.attempts.filter((endpoint) => endpoint !== first),
      [],
    );
  }
  t.is(moves.size, 6);
});

/** A client with a standby, and the endpoints of its open connections. */
async function withStandby(seed = 1) {
  const members = ['a:1', 'b:1', 'c:1'];
  const all = following(members.join(), members, { keepsStandby: true, random: seededRandom(seed) });
  const first = await all.whoAnswers();
  await all.clock.runFor(10_000);
  const connected = () => all.network.connections.flatMap(({ endpoint, state }) => (state === 'ready' ? endpoint : []));
  const standby = connected().find((endpoint) => endpoint !== first)!;
  return { ...all, connected, first, standby, third: members.find((name) => name !== first && name !== standby)! };
}

test('a standby that stays away is replaced, but not at once', async (t) => {
  const { clock, connected, first, standby, stop, third } = await withStandby();
  stop(standby);
  await clock.runFor(20_000);
  t.deepEqual(connected(), [first]);
  await clock.runFor(30_000);
  t.deepEqual(connected(), [first, third]);
});

test('a client keeps two connections when a replaced standby returns, and stays with its member', async (t) => {
  const { clock, connected, first, network, standby, stop, whoAnswers } = await withStandby();
  stop(standby);
  await clock.runFor(60_000);
  network.fates.set(standby, 'accept');
  await clock.runFor(60_000);
  t.is(connected().length, 2);
  network.attempts.length = 0;
  await clock.runFor(600_000);
  t.deepEqual([await whoAnswers(), network.attempts], [first, []]);
});

test('a standby that a full port has closed does not return at once', async (t) => {
  const { clock, connected, network, standby } = await withStandby();
  network.attempts.length = 0;
  for (const connection of network.connections) if (connection.endpoint === standby) connection.lose();
  await clock.runFor(20_000);
  t.deepEqual(network.attempts, []);
  await clock.runFor(30_000);
  t.is(connected().length, 2);
});

test('calls move from a member that cannot serve to the standby, without a new connection', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const { first, network, standby, whoAnswers } = await withStandby(seed);
    const { answer } = network;
    network.answer = (endpoint, ...call) =>
      endpoint === first ? Promise.reject(apiError('timeoutDueToLeaderFail')) : answer(endpoint, ...call);
    network.attempts.length = 0;
    t.deepEqual([await whoAnswers(), network.attempts], [standby, []]);
  }
});

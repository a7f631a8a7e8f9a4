// Which endpoints a client uses if they do not all belong to one cluster.

import test from 'ava';
import { type ClientOptions, createClient } from '../../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { RangeRequest } from '../../../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../../../common/wire/api/status.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { type FakeIdentity, FakeNetwork } from '../fake-dial.ts';

function connected(identities: Readonly<Record<string, FakeIdentity>>, options: Partial<ClientOptions> = {}) {
  const clock = new SimulatedClock();
  const network = new FakeNetwork();
  for (const [endpoint, identity] of Object.entries(identities)) network.identities.set(endpoint, identity);
  const log: string[] = [];
  const add = (level: string) => (text: string) => log.push(`${level} ${text}`);
  const client = createClient({
    endpoints: Object.keys(identities),
    clock,
    random: seededRandom(1),
    log: { ...silentLogger, error: add('error'), warn: add('warn') },
    dial: network.dial,
    ...options,
  });
  /** Returns the endpoint that answers a read, or the reason why none does. */
  const whoAnswers = async (): Promise<string> => {
    let answer: string | undefined;
    Promise.resolve(client.range(RangeRequest.create(), outgoingCall())).then(
      (endpoint) => {
        answer = String(endpoint);
      },
      (error: Error) => {
        answer = error.message;
      },
    );
    for (let i = 0; answer === undefined && i < 100; i++) await clock.runFor(100);
    return answer ?? 'nobody';
  };
  const refuse = (endpoint: string): void => {
    network.fates.set(endpoint, 'refuse');
    for (const connection of network.connections) if (connection.endpoint === endpoint) connection.lose();
  };
  return { clock, network, client, log, whoAnswers, refuse };
}

const other = { clusterId: 8n };
const bothNamed =
  'error endpoint refused: http://b:1 belongs to cluster 8, but http://a:1 to cluster 7; all endpoints must belong to one cluster';

test('if endpoints belong to two clusters, every client uses that of the first endpoint and reports the other one', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const { client, log, whoAnswers } = connected({ 'a:1': {}, 'b:1': other }, { random: seededRandom(seed) });
    t.is(await whoAnswers(), 'a:1');
    await client.inspectEndpoints(100);
    t.deepEqual(log, [bothNamed]);
  }
});

test('an endpoint of another cluster is not used either while the right ones are away, and the error says why', async (t) => {
  const { clock, whoAnswers, refuse, client } = connected({ 'a:1': {}, 'b:1': other });
  await whoAnswers();
  await client.inspectEndpoints(100);
  refuse('a:1');
  await clock.runFor(60_000);
  const answer = await whoAnswers();
  t.regex(answer, /^no endpoint is available \(http:\/\/a:1: connect ECONNREFUSED/);
  t.regex(answer, /http:\/\/b:1 belongs to cluster 8, but http:\/\/a:1 to cluster 7\)$/);
});

test('the first endpoint decides also when it comes up a little after the others', async (t) => {
  const { clock, network, log, whoAnswers } = connected({ 'a:1': {}, 'b:1': other });
  network.fates.set('a:1', 'refuse');
  t.is(await whoAnswers(), 'b:1');
  network.fates.set('a:1', 'accept');
  await clock.runFor(6_000);
  t.is(await whoAnswers(), 'a:1');
  t.true(log.includes(bothNamed));
});

test('a client stays with its random endpoint if the first one, which decides, is slow to accept', async (t) => {
  const used = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) {
    const { clock, network, whoAnswers } = connected({ 'a:1': {}, 'b:1': {} }, { random: seededRandom(seed) });
    network.fates.set('a:1', 'ignore');
    const answer = whoAnswers();
    clock.after(500, () => network.connections.find(({ endpoint }) => endpoint === 'a:1')?.accept());
    used.add(await answer);
  }
  t.true(used.has('b:1'));
});

test('a member that was wiped and started as a cluster of its own does not draw clients away from the others', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const all = { 'a:1': other, 'b:1': {}, 'c:1': {} };
    const { clock, client, whoAnswers } = connected(all, { random: seededRandom(seed) });
    await whoAnswers();
    await client.inspectEndpoints(100);
    await clock.runFor(6_000);
    t.not(await whoAnswers(), 'a:1');
  }
});

test('a cluster that was wiped or restored at the same endpoints is used again, with a warning', async (t) => {
  const { network, log, whoAnswers, refuse } = connected({ 'a:1': {} });
  await whoAnswers();
  refuse('a:1');
  network.identities.set('a:1', other);
  network.fates.set('a:1', 'accept');
  t.is(await whoAnswers(), 'a:1');
  t.regex(log.at(-1)!, /^warn the cluster was replaced by a new one at the same address/);
});

test('a member that comes back as another cluster is refused as long as one of the others answers', async (t) => {
  const { clock, network, log, whoAnswers, refuse } = connected({ 'a:1': {}, 'b:1': {} }, { inOrder: true });
  t.is(await whoAnswers(), 'a:1');
  refuse('a:1');
  t.is(await whoAnswers(), 'b:1');
  network.identities.set('a:1', other);
  network.fates.set('a:1', 'accept');
  await clock.runFor(60_000);
  t.is(await whoAnswers(), 'b:1');
  t.true(log.some((line) => line.includes('http://a:1 now belongs to cluster 8, and previously to cluster 7')));
  refuse('b:1');
  await clock.runFor(15_000);
  t.is(await whoAnswers(), 'a:1', 'nothing is left of the old cluster');
});

test('two clusters with equal ids are distinguished by their logs', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const twins = { 'a:1': { memberId: 5n, raftIndex: 40 }, 'b:1': { memberId: 5n, raftIndex: 4 } };
    const { client, log, whoAnswers } = connected(twins, { random: seededRandom(seed) });
    t.is(await whoAnswers(), 'a:1');
    await client.inspectEndpoints(100);
    t.regex(log.join('\n'), /http:\/\/b:1 and http:\/\/a:1 are two clusters, although both have the id 7/);
  }
});

test('two addresses of one member are allowed: one is used, and the other one replaces it on failure', async (t) => {
  const one = { memberId: 5n, raftIndex: 40 };
  const { log, whoAnswers, refuse, client } = connected({ 'a:1': one, 'b:1': one });
  const first = await whoAnswers();
  await client.inspectEndpoints(100);
  refuse(first);
  t.is(await whoAnswers(), first === 'a:1' ? 'b:1' : 'a:1');
  t.deepEqual(log, [`warn endpoint failed`]);
});

test('two addresses of one member are not taken for two clusters because one answer was late', async (t) => {
  const one = { memberId: 5n, raftIndex: 40 };
  const { network, log, whoAnswers, refuse, client } = connected({ 'a:1': one, 'b:1': one }, { inOrder: true });
  t.is(await whoAnswers(), 'a:1');
  const status = network.status.bind(network);
  network.status = (endpoint) => {
    network.status = status;
    return { ...status(endpoint), raftIndex: 39 };
  };
  await client.inspectEndpoints(100);
  refuse('a:1');
  t.is(await whoAnswers(), 'b:1');
  t.deepEqual(log, ['warn endpoint failed']);
});

test('a learner is skipped unless there is no other member', async (t) => {
  const learner = { isLearner: true };
  t.is(await connected({ 'a:1': learner, 'b:1': {} }, { inOrder: true }).whoAnswers(), 'b:1');
  t.is(await connected({ 'a:1': learner }).whoAnswers(), 'a:1');
});

test('an endpoint that does not report its cluster is used all the same', async (t) => {
  const { network, whoAnswers } = connected({ 'a:1': {} });
  network.status = () => {
    throw new ApiError(Status.UNIMPLEMENTED, 'unknown service etcdserverpb.Maintenance');
  };
  t.is(await whoAnswers(), 'a:1');
});

test('an endpoint without a cluster (a proxy whose upstream is away) is left for another one', async (t) => {
  const { network, whoAnswers } = connected({ 'a:1': {}, 'b:1': {} }, { inOrder: true });
  const status = network.status.bind(network);
  network.status = (endpoint) => {
    if (endpoint === 'a:1') throw new ApiError(Status.UNAVAILABLE, 'no endpoint is available');
    return status(endpoint);
  };
  t.is(await whoAnswers(), 'b:1');
});

test('a closed client leaves no timer of its checks', async (t) => {
  const { clock, network, client } = connected({ 'a:1': {}, 'b:1': {} }, { random: seededRandom(3) });
  network.fates.set('a:1', 'ignore');
  void client.inspectEndpoints(60_000);
  await clock.settle();
  await client.close();
  await clock.settle();
  t.is(clock.pendingTimers, 0);
});

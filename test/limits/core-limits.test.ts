// The limits that the clients of a core node share. In each case, one client takes all that it can get,
// and another one is still served.

import { generateKeyPairSync } from 'node:crypto';
import { get, type IncomingMessage } from 'node:http';
import test, { type ExecutionContext } from 'ava';
import { joinPaths } from '../../access/trust/join-routes.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { serveService } from '../../common/port/serve/serve-service.ts';
import { addV2KeysRoutes } from '../../common/port/v2-api/keys/v2-keys-routes.ts';
import { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { discoveryLeaseName } from '../../common/wire/api/discovery-lease.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { proxyClientsName } from '../../common/wire/api/proxy-path.ts';
import { sessionHeader } from '../../dashboard/messages.ts';
import type { AuthStore } from '../../server/auth/auth-store.ts';
import { LoginLanes, waitingLoginsMax } from '../../server/auth/login-lanes.ts';
import { SimpleTokens } from '../../server/auth/simple-tokens.ts';
import { Sessions } from '../../server/dashboard/sessions.ts';
import { Entrance, type EntranceParts } from '../../server/join/entrance.ts';
import { Clients, clientLimitDefaults } from '../../server/service/client-limits.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { nextEvent } from '../harness/next-event.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { TestNode } from '../harness/test-node.ts';
import { addUser, enableAuth } from '../server/auth/node-users.ts';

const tooMany = 'etcdserver: too many requests';
const from = (port: number, program = 'leaky'): Call =>
  outgoingCall({ peer: `10.0.0.1:${port}`, metadata: new Map([['user-agent', program]]) });
const holders = (list: LimitList): string[] => list.near().map(({ holder, name }) => `${name}: ${holder}`);

/** Each takes one for good, and resolves with whether it was granted. */
const takers: Record<string, (node: TestNode, call: Call) => Promise<boolean>> = {
  leases: (node, call) =>
    node
      .answer(() => node.service.leaseGrant(m.LeaseGrantRequest.create({ ttl: 1_000 }), call))
      .then(Boolean, () => false),
  streams: async (node, call) => Boolean(node.service.leaseKeepAlive(call, outTo([]))),
  watches: async (node, call) => {
    const responses: m.WatchResponse[] = [];
    const createRequest = m.WatchCreateRequest.create({ key: Buffer.from('a') });
    node.service.watch(call, outTo(responses)).message(m.WatchRequest.create({ createRequest }));
    return !responses[0]!.canceled;
  },
};

function outTo<T>(sent: T[]) {
  return { send: (message: T) => sent.push(message) > 0, writable: true, onDrain() {}, end() {}, fail() {} };
}

for (const [resource, taker] of Object.entries(takers)) {
  test(`a program that leaks ${resource} leaves room for the others at its address`, async (t) => {
    const limitList = new LimitList();
    const node = await TestNode.open({ limitList, clientLimits: { ...clientLimitDefaults, [resource]: 50 } });
    const take = (call: Call): Promise<boolean> => taker(node, call).catch(() => false);
    let count = 0;
    while (await take(from(1))) count++;
    t.is(count, 50);
    t.true(await take(from(2)), 'another connection');
    while (await take(from(count))) count++;
    t.true(count < 60);
    t.true(await take(from(3, 'rollcall')), 'another program, although the first opens a connection each time');
    t.deepEqual(holders(limitList), [`${resource} of one client: address 10.0.0.1`]);
    await node.stop();
    t.deepEqual(limitList.all(), []);
  });
}

test("clients of a host's etcd port that leak leases leave room for its sessions and its registrations", async (t) => {
  const node = await TestNode.open({ clientLimits: { ...clientLimitDefaults, leases: 50 } });
  const take = (...more: [string, string][]): Promise<boolean> =>
    takers.leases(node, outgoingCall({ peer: '10.0.0.1:1', metadata: new Map([['user-agent', 'rollcall'], ...more]) }));
  let port = 0;
  while (await take([proxyClientsName, `127.0.0.1:${port}`])) port++;
  t.true(await take());
  while (await take());
  t.true(await take([discoveryLeaseName, 'true']));
});

test('two clients that have all watches of a member leave room for a third', (t) => {
  const clients = new Clients({
    ...{ limits: { ...clientLimitDefaults, watches: 50 }, memberWatches: { max: 90, reserve: 12 } },
    ...{ userOf: () => undefined, clock: new SimulatedClock(), log: silentLogger },
  });
  const counts = ['a', 'b'].map((client) => {
    let count = 0;
    while (clients.take([client, '', ''], 'watches')) count++;
    return count;
  });
  t.deepEqual(counts, [50, 40]);
  t.true(clients.take(['c', '', ''], 'watches'));
  t.is(clients.limits().at(-1)!.largestHolder(), 'a');
});

test('a user who logs in again and again loses only its own tokens', async (t) => {
  const node = await TestNode.open();
  const parts = { ttlMs: 60_000, clock: node.clock, random: seededRandom(1), linearize() {} };
  const tokens = new SimpleTokens({ ...parts, store: node.node.users as AuthStore, max: 10 });
  const logIn = (user: string): string => {
    const { announcement, token } = tokens.issue(user, 1);
    tokens.accept(announcement!);
    return token;
  };
  const all = [logIn('anna'), ...Array.from({ length: 30 }, () => logIn('loop'))];
  t.deepEqual(
    [all[0]!, all[1]!, all[30]!].map((token) => tokens.find(token)?.user),
    ['anna', undefined, 'loop'],
  );
  t.deepEqual([tokens.used, tokens.largestHolder()], [10, 'user loop']);
});

test('a thousand logins at once with the right password all succeed, with and without lanes', async (t) => {
  const node = await TestNode.open();
  for (const name of ['shop', 'mail']) await addUser(node, name, []);
  await enableAuth(node);
  const lanes = new LoginLanes({ clock: node.clock, log: silentLogger });
  const logins = Array.from({ length: 1_000 }, (_, port) => {
    const [shop, mail] = ['shop', 'mail'].map((name) => ({ name, password: name }));
    const call = from(port);
    return [
      node.service.authenticate(shop!, call),
      lanes.run(mail!, call, () => node.service.authenticate(mail!, call)),
    ];
  });
  const answers = await node.answer(() => Promise.all(logins.flat()));
  t.is(new Set(answers.map(({ token }) => token)).size, 2_000);
});

function lanesWith(limitList?: LimitList) {
  const clock = new SimulatedClock();
  const lanes = new LoginLanes({ clock, limitList, log: silentLogger });
  const tried: string[] = [];
  const answers: string[] = [];
  const logIn = (name: string, password: string, call = from(1)): void => {
    const attempt = (): void => {
      tried.push(password);
      if (password !== 'right') throw apiError('authFailed');
    };
    lanes.run({ name, password }, call, attempt).then(
      () => answers.push(name),
      (error: Error) => error.message === tooMany && answers.push(tooMany),
    );
  };
  return { answers, clock, logIn, tried };
}

test('a user whose wrong passwords fill the limit holds up no other user, and is not named', async (t) => {
  const limitList = new LimitList();
  const { answers, clock, logIn } = lanesWith(limitList);
  for (let at = 0; at <= waitingLoginsMax; at++) logIn('billing', `guess ${at}`);
  const people = Array.from({ length: 24 }, (_, at) => `person${at}`);
  for (const name of people) logIn(name, 'right');
  await clock.runFor(1);
  t.deepEqual(answers.sort(), [tooMany, ...people].sort());
  t.deepEqual(holders(limitList), ['waiting logins: address 10.0.0.1']);
});

test('an address tries eight passwords a second, whatever its names and connections', async (t) => {
  const { clock, logIn, tried } = lanesWith();
  for (let at = 0; at < 100; at++) logIn(`user${at}`, 'guess', from(at));
  await clock.runFor(2_500);
  t.is(tried.length, 24);
});

test('a guess learns nothing from the same password further ahead in its lane', async (t) => {
  const { answers, clock, logIn } = lanesWith();
  for (const password of ['a', 'right', 'b', 'c', 'right']) logIn('anna', password);
  await clock.runFor(2_500);
  t.deepEqual(answers, ['anna']);
  await clock.runFor(1_000);
  t.deepEqual(answers, ['anna', 'anna']);
});

test('copies with an old password, and logins that were given up, hold up the new password only briefly', async (t) => {
  const { answers, clock, logIn } = lanesWith();
  for (let at = 0; at < 40; at++) logIn('billing', 'old', from(at));
  const gone = outgoingCall({ peer: '10.0.0.1:1' });
  for (let at = 0; at < 40; at++) logIn('billing', `older ${at}`, gone);
  logIn('billing', 'right');
  gone.cancel();
  await clock.runFor(2_001);
  t.is(answers.at(-1), 'billing');
});

test('an address that shows unknown sessions leaves room for the lookup of another one', async (t) => {
  const limitList = new LimitList();
  const { clock, node } = await TestNode.open();
  const parts = { clock, limitList, log: silentLogger, random: seededRandom(1) };
  const sessions = new Sessions({ ...parts, node, lanes: new LoginLanes(parts), ttlMs: 60_000 });
  const show = (remoteAddress: string): Promise<unknown> => {
    const request = { headers: { [sessionHeader]: 'unknown' }, socket: { remoteAddress, remotePort: 1 } };
    return sessions.of(request as unknown as IncomingMessage, { isChange: true }).catch((error) => error.message);
  };
  const answers = [...Array.from({ length: 65 }, () => show('10.0.0.1')), show('10.0.0.2')];
  t.deepEqual(holders(limitList), ['session lookups: address 10.0.0.1, connection 10.0.0.1:1']);
  const ended = 'your session has ended: sign in again';
  t.deepEqual((await clock.outcome(Promise.all(answers))).slice(-3), [ended, tooMany, ended]);
  sessions.close();
});

test('an address that joins with many keys leaves room for another address', async (t) => {
  const limitList = new LimitList();
  const { clock, node } = await TestNode.open();
  const parts = { clock, limitList, log: silentLogger, node, isSettled: () => false };
  const entrance = new Entrance(parts as unknown as EntranceParts);
  const replies = [...Array<string>(129).fill('10.0.0.1'), '10.0.0.2'].map((address) =>
    entrance.reply(joinPaths.host, {}, { from: address, publicKey: generateKeyPairSync('ed25519').publicKey }),
  );
  t.deepEqual(holders(limitList), ['joins: address 10.0.0.1']);
  const refused = (await Promise.all(replies)).map(({ body }) => /many machines/.test(JSON.stringify(body)));
  t.deepEqual(refused.slice(-3), [false, true, false]);
});

async function v2Port(t: ExecutionContext, limitList: LimitList): Promise<(path: string) => Promise<number>> {
  const parts = { service: new ModelEtcd().service, clock: realClock, log: silentLogger, limitList };
  const served = await serveService({
    ...parts,
    listen: [{ host: '127.0.0.1', port: 0 }],
    option: '--listen-client-urls',
    connectionsMax: 2_400,
    health: { alarms: () => [], hasLeader: () => true, isLearner: () => false, read: () => {} },
    versions: () => ({ etcdserver: '3.6.0', etcdcluster: '3.6.0', storage: '3.6.0', rollcall: '0.0.0' }),
    metrics: new MetricsRegistry(),
    routes: (router) => addV2KeysRoutes(router, parts),
  });
  t.teardown(() => served.close(0));
  return async (path) => {
    const request = get(`http://127.0.0.1:${served.addresses[0]!.port}/v2/keys/${path}?wait=true`, { agent: false });
    const [response] = (await nextEvent(request, 'response')) as [IncomingMessage];
    response.on('error', () => {}).resume();
    return response.statusCode!;
  };
}

test.serial('waits of the v2 API for one key leave room for another key, which is not named', async (t) => {
  const limitList = new LimitList();
  const wait = await v2Port(t, limitList);
  let count = 0;
  while ((await wait('leaked')) === 200) count++;
  t.deepEqual([count, await wait('other')], [1_000, 200]);
  t.deepEqual(holders(limitList), [
    'v2 waits: address 127.0.0.1',
    'client connections of one address: address 127.0.0.1',
  ]);
});

// Each limit that the clients of a host share: a first client gets all of it, and is then refused and
// named, while a second one still gets in. The two have one address wherever anything else tells them apart.

import { setMaxListeners } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import test from 'ava';
import { ChangeQueue } from '../../agent/requests/change-queue.ts';
import { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { TcpListener } from '../../dns/listen/tcp-listener.ts';
import { Responder } from '../../dns/respond/responder.ts';
import { createStats } from '../../dns/stats.ts';
import { buildQuery } from '../dns/harness/build-query.ts';
import { TestZone } from '../dns/harness/zone-view.ts';
import { eventually } from '../harness/eventually.ts';
import { nextEvent } from '../harness/next-event.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { agentLimits, holderFor } from './agent-limits.ts';
import { dnsLimits, isFailure } from './dns-limits.ts';
import { proxyLimits } from './proxy-limits.ts';
import { never } from './shared-limit.ts';

setMaxListeners(0);

for (const { holder, max, name, refusal, start } of [...agentLimits, ...dnsLimits, ...proxyLimits]) {
  test.serial(`a second client works while a first one is at the limit of ${name}`, async (t) => {
    const limitList = new LimitList();
    const { ask, fill } = await start(t, limitList);
    const used = (): number => limitList.all().find((limit) => limit.name === name)?.used ?? 0;

    if (fill !== undefined) await fill();
    else {
      for (let count = 1; count <= max; count++) {
        void ask('first').catch(() => {});
        // A port has a short backlog.
        if (count % 250 === 0 && max <= 1_000) await eventually('the requests to arrive', () => used() >= count);
      }
    }
    await eventually('the limit to be full', () => used() === max);

    t.regex(await ask('first').then(String, String), refusal);
    t.regex(limitList.near().find((limit) => limit.name === name)?.holder ?? '', holder);
    void ask('second').catch(() => {});
    await eventually('the second client to get in', () => used() > max);
  });
}

test('a holder shows no secret, no id of a session or query, and only the first segment of a key', (t) => {
  const shown = (path: string): string =>
    holderFor(path, { 'x-consul-token': 'secret', 'user-agent': 'curl/8.5' })
      .filter(Boolean)
      .slice(1)
      .join(', ')
      .replace(/#\w{4}\b/g, '#');

  t.is(shown('/v1/kv//app/secret/secret'), 'token #, program curl, key app/, folder #, rest #');
  t.is(shown(`/v1/kv/${'k'.repeat(500)}`), `token #, program curl, key ${'k'.repeat(40)}`);
  t.is(shown('/v1/health/service/web'), 'token #, program curl, service web');
  t.is(shown('/v1/session/info/secret'), 'token #, program curl, route /v1/session, name #');
  t.is(shown('/v1/query/secret/execute'), 'token #, program curl, prepared queries, name #');
});

test('the change of a second client does not wait for all those of a first one', async (t) => {
  const [queue, order] = [new ChangeQueue('events', undefined), [] as string[]];

  await Promise.all([...'aaaab'].map((client) => queue.run([client], async () => order.push(client))));

  t.is(order.join(''), 'aabaa');
});

test('a thread of the responder still asks the main thread for a second domain', async (t) => {
  let asked = 0;
  const ask = (): Promise<Buffer> => {
    asked++;
    return never();
  };
  const responder = new Responder({
    view: { isRecursive: true, freshness: 'live', ask },
    clock: new SimulatedClock(),
    random: seededRandom(1),
    stats: createStats(),
    udpOctetsMax: 1232,
    isLocal: () => true,
  });
  for (let count = 0; count < 10_000; count++) void isFailure(responder, 'www.first.example');

  t.true(await isFailure(responder, 'www.first.example'));
  void isFailure(responder, 'web.service.rollcall.internal');
  t.is(asked, 10_001);
});

test('an address with many connections to the responder replaces its own', async (t) => {
  const { responder, stats } = new TestZone({ registry: {} });
  const listener = new TcpListener(responder, stats, { connectionsMax: 40, idleMs: 600_000 });
  await listener.open('127.0.0.1', 0);
  t.teardown(() => listener.stop());
  const { port } = listener.address() as AddressInfo;
  const open = (localAddress: string): Socket =>
    connect({ host: '127.0.0.1', port, localAddress }).on('error', () => {});
  const second = open('127.0.0.2');
  await eventually('the second client', () => stats.tcpAccepted === 1);

  for (let count = 0; count < 100; count++) open('127.0.0.1');
  await eventually('the first client', () => stats.tcpAccepted === 101);

  second.write(Buffer.concat([Buffer.of(0, buildQuery('a').length), buildQuery('a')]));
  await nextEvent(second, 'data');
  t.like(stats, { tcpConnections: 40, tcpEvicted: 61 });
});

// A route without an available instance refuses connections, as the port of a stopped server does.

import { type AddressInfo, createServer } from 'node:net';
import test from 'ava';
import { loadCLibrary } from '../../../common/linux/c-library.ts';
import { loadKernelTcp } from '../../../common/port/listener/kernel-tcp.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { Vacancies } from '../../../proxy/balance/vacancies.ts';
import { TcpRoute } from '../../../proxy/routes/tcp-route.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { testUnless } from '../../harness/tools.ts';
import { type Registered, Registry } from '../routes/registry.ts';
import { echoAs, exchange, openClient, routeOf, startServer } from '../routes/routed.ts';

const withKernel = testUnless((await loadCLibrary()) === undefined ? 'needs Linux' : undefined);

function watched() {
  const registry = new Registry(1, realClock);
  const vacancies = new Vacancies(registry.resolver);
  const set = async (instances: Record<string, Registered>) => {
    registry.set(instances);
    registry.resolver.update();
    vacancies.changed();
    await Promise.resolve();
  };
  return { registry, set, vacancies };
}

test('a vacancy is reported when it is certain, once for each change', async (t) => {
  const { registry, set, vacancies } = watched();
  const causes: (string | undefined)[] = [];
  vacancies.watch({ service: 'db', tag: 'primary' }, (cause) => causes.push(cause));
  t.deepEqual(causes, [], 'the registry has not been read');
  await set({});
  await set({ 'db/a': {} });
  await set({ 'db/a': { tags: ['primary'], status: 'critical' } });
  await set({ 'db/a': { tags: ['primary'] } });
  await set({ 'db/a': { tags: ['primary'], port: 0 } });
  registry.isExpired = true;
  await set({});
  t.deepEqual(causes, ['not registered', 'not passing', undefined, 'no port', undefined]);
});

withKernel('a vacant route refuses, keeps its port and its connections, and opens again', async (t) => {
  await loadKernelTcp();
  const { registry, set, vacancies } = watched();
  const instance = { address: '127.0.0.1', port: await startServer(t, echoAs('a')) };
  await set({ 'db/a': instance });
  const [port] = (await freePorts(1)) as [number];
  const { balancer, log } = registry;
  const context = { balancer, clock: realClock, log, accessLog: undefined, vacancies };
  const route = await TcpRoute.open(routeOf(`${port}=db`), context);
  t.teardown(() => {
    route.closeConnections();
    return route.close();
  });
  const early = await openClient(t, port);
  for (const _ of [1, 2]) {
    await eventually('the instance', async () => (await exchange(port, 'x')).text === 'a:x');
    await set({ 'db/a': { ...instance, status: 'critical' } });
    await eventually('a refusal', async () => (await exchange(port, 'x')).error === 'ECONNREFUSED');
    const other = createServer().listen(port, '127.0.0.1', () => t.fail(`${(other.address() as AddressInfo).port}`));
    t.like((await nextEvent(other, 'error'))[0], { code: 'EADDRINUSE' });
    await set({ 'db/a': instance });
  }
  const answered = nextEvent(early, 'data');
  early.end('early');
  t.is(String((await answered)[0]), 'a:early');
});

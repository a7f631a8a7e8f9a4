// The v2 key space of a real etcd through the proxy, as old apps on the same machine use it.

import test, { type ExecutionContext } from 'ava';
import { defaultValues } from '../../common/config/load-options.ts';
import { silentLogger } from '../../common/log.ts';
import type { ProxyMode } from '../../common/port/serve/proxy-mode.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { preset } from '../../host/presets.ts';
import { Etcd } from '../harness/etcd.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { withEtcd } from '../harness/tools.ts';

const { options, start: startProxy } = preset('proxy');

async function proxyOf(t: ExecutionContext, endpoints: readonly string[], mode: Partial<ProxyMode> = {}) {
  const listen = [{ host: '127.0.0.1', port: 0 }];
  const environment = { clock: realClock, random: systemRandom, log: silentLogger };
  const role = await startProxy({ ...defaultValues(options), endpoints }, environment, {
    listen,
    option: '--listen-addr',
    ...mode,
  });
  t.teardown(() => role.stop());
  const url = role.addresses[0]!.replace('clients ', '');
  return async (method: string, path: string, form?: string) => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const init = form === undefined ? { method } : { method, headers, body: form };
    const response = await fetch(`${url}/v2/keys${path}`, { ...init, signal: AbortSignal.timeout(20_000) });
    const { action, node, errorCode, message } = (await response.json()) as {
      readonly action?: string;
      readonly node?: { readonly value?: string; readonly ttl?: number };
      readonly errorCode?: number;
      readonly message?: string;
    };
    return { status: response.status, headers: response.headers, action, value: node?.value, errorCode, message };
  };
}

withEtcd('an app uses all of the v2 API, whichever member is down', async (t) => {
  const etcd = await Etcd.start(t, { flags: ['--enable-v2'] });
  const ask = await proxyOf(t, [`http://127.0.0.1:${await freePort()}`, etcd.endpoint]);
  const made = await ask('PUT', '/app/a', 'value=one&ttl=600');
  t.deepEqual([made.status, made.action, made.value], [201, 'set', 'one']);
  const waiting = ask('GET', `/app?wait=true&recursive=true&waitIndex=${Number(made.headers.get('x-etcd-index')) + 1}`);
  const swapped = await ask('PUT', '/app/a?prevValue=one', 'value=two');
  t.is(swapped.action, 'compareAndSwap');
  t.is((await waiting).value, 'two');
  t.is((await ask('PUT', '/app/a?prevValue=one', 'value=three')).errorCode, 101);
  t.is((await ask('POST', '/queue', 'value=x')).action, 'create');
  t.is((await ask('GET', '/none')).errorCode, 100);
  t.is((await ask('GET', '/app/a')).headers.get('access-control-allow-origin'), null);
});

withEtcd('a read-only proxy refuses every change of the v2 keys, and reads', async (t) => {
  const etcd = await Etcd.start(t, { flags: ['--enable-v2'] });
  await (await proxyOf(t, [etcd.endpoint]))('PUT', '/a', 'value=1');
  const ask = await proxyOf(t, [etcd.endpoint], { isReadonly: true });
  t.is((await ask('GET', '/a')).value, '1');
  for (const method of ['PUT', 'POST', 'DELETE']) {
    const refused = await ask(method, '/a', 'value=2');
    t.is(refused.status, 501, method);
    t.regex(refused.message ?? '', /read-only/);
  }
  t.is((await ask('GET', '/a')).value, '1');
});

withEtcd('without a member, the error says why', async (t) => {
  const etcd = await Etcd.start(t, { flags: ['--enable-v2'] });
  const ask = await proxyOf(t, [etcd.endpoint]);
  t.is((await ask('GET', '/')).status, 200);
  await etcd.kill();
  const gone = await ask('GET', '/');
  t.is(gone.status, 503);
  t.regex(gone.message ?? '', /no member has answered: http:\/\/127\.0\.0\.1:\d+: .*ECONNREFUSED/);
});

test('a request in a loop of proxies ends', async (t) => {
  const [one, other] = (await freePorts(2)) as [number, number];
  const ask = await proxyOf(t, [`http://127.0.0.1:${other}`], { listen: [{ host: '127.0.0.1', port: one }] });
  await proxyOf(t, [`http://127.0.0.1:${one}`], { listen: [{ host: '127.0.0.1', port: other }] });
  const refused = await ask('GET', '/');
  t.is(refused.status, 400);
  t.regex(refused.message ?? '', /in a loop/);
});

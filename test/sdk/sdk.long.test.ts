// The SDK with a real host, and as the package that a user installs.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { request } from 'undici';
import { InstanceChoice } from '../../sdk/instance-choice.ts';
import { AgentRefusal, dispatcher, register } from '../../sdk/sdk.ts';
import { read, root } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { startXdsSite } from '../proxy/xds/xds-site.ts';

/** Resolves with its port. */
async function serve(t, answer = async (it, response) => response.end(`${it.headers.host} ${await text(it)}`)) {
  const server = createServer(answer);
  t.teardown(() => server.close().closeAllConnections());
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

function dispatcherOf(t, site) {
  const made = dispatcher({ agent: site.api, caller: 'shop' });
  t.teardown(() => made.destroy());
  return made;
}

test('a request with any body gets another instance if its connection is refused', async (t) => {
  const site = await startXdsSite(t);
  await site.put('prices', 'dead', { port: await freePort(), priority: 0 });
  await site.put('prices', 'spare', { port: await serve(t), priority: 5 });
  const stream = () => Readable.from(['or', 'der'].map((it) => Buffer.from(it)));
  for (const body of ['order', new Blob(['order']), Readable.toWeb(stream())]) {
    const options = { method: 'POST', body, duplex: 'half', dispatcher: dispatcherOf(t, site) };
    t.is(await (await fetch('http://prices/', options)).text(), 'prices order');
  }
  const options = { method: 'PUT', body: stream(), headers: ['Host', 'own'], dispatcher: dispatcherOf(t, site) };
  t.is(await (await request('http://prices.service.rollcall.internal/', options)).body.text(), 'own order');
  await eventually('the caller', async () =>
    /shop \(route\) +sdk/.test((await site.run('service callers prices')).stdout),
  );
});

test('after each pause, one call tries an instance that has failed', (t) => {
  const choice = new InstanceChoice();
  choice.replace(['lost', 'spare'].map((key, priority) => ({ key, hostPort: key, priority, share: 1 })));
  const lost = choice.next([]);
  choice.pause(lost);
  const afterPause = () => {
    lost.pausedUntilMs = 0;
    return [choice.next([]).key, choice.next([]).key, lost.pauseMs].join();
  };
  t.deepEqual(
    Array.from({ length: 5 }, afterPause),
    [4_000, 8_000, 16_000, 30_000, 30_000].map((ms) => `lost,spare,${ms}`),
  );
  choice.resume(lost);
  t.is(afterPause(), 'lost,lost,0');
});

test('only a safe request is repeated after an instance may have seen it', async (t) => {
  const site = await startXdsSite(t);
  await site.put('prices', 'broken', { port: await serve(t, (it) => it.socket.destroy()), priority: 0 });
  await site.put('prices', 'spare', { port: await serve(t), priority: 5 });
  const options = { dispatcher: dispatcherOf(t, site) };
  t.true((await fetch('http://prices/', options)).ok);
  await t.throwsAsync(fetch('http://prices/', { ...options, method: 'POST' }));
});

test('other names pass through, and a service that has lost its instances never does', async (t) => {
  const [site, port] = [await startXdsSite(t), await serve(t)];
  const options = { dispatcher: dispatcherOf(t, site) };
  const failure = async (url) => (await t.throwsAsync(fetch(url, options))).cause;
  for (const host of ['localhost', '127.0.0.1']) t.true((await fetch(`http://${host}:${port}/`, options)).ok);
  const others = ['minio', 'www.example.com', 'web.service.consul', 'vm.node.consul', 'vm.node.rollcall.internal'];
  for (const host of others) t.is((await failure(`http://${host}/`)).syscall, 'getaddrinfo');
  t.regex((await failure('http://absent.service.rollcall.internal/')).message, /has no available instance/);
  t.regex((await failure('http://web.service.dc9.rollcall.internal/')).message, /refuses it: No path to datacenter/);
  await site.put('minio', 'a', { port });
  await eventually('the new service', async () => (await fetch('http://minio/', options).catch(() => ({}))).ok);
  await site.must('del /rollcall/services/minio/a');
  await eventually('its end', () =>
    fetch('http://minio/', options).then(
      () => false,
      ({ cause }) => /no available/.test(cause.message),
    ),
  );
});

test('an instance outlasts a restart of its host, and drains before it leaves', async (t) => {
  const [site, port] = [await startXdsSite(t), await serve(t)];
  const options = { agent: site.api, drainMs: 1_000, onProblem: () => {} };
  await t.throwsAsync(register({ service: 'shop', prot: 1 }, options), { instanceOf: AgentRefusal, message: /prot/ });
  await t.throwsAsync(register({ service: 'shop', checks: [{ script: ['true'], interval: '1s' }] }, options), {
    instanceOf: AgentRefusal,
  });
  {
    await using shop = await register({ service: 'shop', port, checks: [{ http: '/healthz' }] }, options);
    t.regex((await site.must('service wait shop')).stdout, new RegExp(shop.id));
    await site.host.end('SIGKILL');
    await site.startHost();
    // The drain is short, so the host must have reached the cluster.
    await using _ = await register({ service: 'other', port }, options);
    await site.must('service wait other');
  }
  t.deepEqual(await (await fetch(`${site.api}/v1/agent/services`)).json(), {});
  const history = await eventually(
    'the history',
    async () => /passing > draining.*/s.exec((await site.run('service history shop')).stdout)?.[0],
  );
  t.notRegex(history, /critical/);
});

withTools('npm', 'tar')("the package type-checks in an empty project, and runs the manual's example", async (t) => {
  const [site, project, port] = [await startXdsSite(t), temporaryDirectory(t), await freePort()];
  const [source, installed] = [join(project, 'source'), join(project, 'node_modules/rollcall-sdk')];
  mkdirSync(installed, { recursive: true });
  mkdirSync(source);
  // Tests cannot download the dependencies, and must not write into the checkout.
  for (const name of [...Object.keys(JSON.parse(read('sdk/package.json')).dependencies), '.bin'])
    symlinkSync(join(root, 'node_modules', name.split('/')[0]), join(project, 'node_modules', name.split('/')[0]));
  const script = `cp -r $0/sdk $0/tsconfig.json $1; cd $1/sdk; npm pack --silent; tar -xzf *.tgz --strip-components=1 -C $2`;
  t.like(await execute('sh', ['-ec', script, root, source, installed]), { code: 0 });
  const [, example] = /^```ts\n(.*?)^```/ms.exec(read('docs/reference/sdk.md'));
  const withUndici = `import * as undici from 'undici';
export const others = () => [
  undici.setGlobalDispatcher(dispatcher()),
  undici.request('http://a/', { dispatcher: dispatcher() }),
  undici.fetch('http://a/', { dispatcher: dispatcher().compose(undici.interceptors.retry()) }),
];`;
  writeFileSync(join(project, 'shop.mts'), example.replaceAll('8080', port) + withUndici);
  for (const flags of [[], ['--lib', 'esnext', '--exactOptionalPropertyTypes']]) {
    const checked = await execute('sh', [
      '-c',
      'cd $0; node_modules/.bin/tsc --noEmit --strict --module nodenext "$@" shop.mts',
      project,
      ...flags,
    ]);
    t.like(checked, { code: 0, stdout: '' });
  }
  await site.put('prices', 'a', { port: await serve(t) });
  const shop = spawnProgram(t, [process.execPath, join(project, 'shop.mts')], { CONSUL_HTTP_ADDR: site.api });
  await site.must('service wait shop');
  t.is(await (await fetch(`http://127.0.0.1:${port}/`)).text(), 'prices ');
  t.deepEqual(await shop.end('SIGTERM'), { code: 0, signal: null });
  await site.must('service drain prices a --timeout=5s');
});

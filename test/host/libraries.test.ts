// Which code a host pays memory for. V8's coverage says which files of the bundle a process has
// read, and which libraries in them have run: the bundler names a function after each CommonJS file.

import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import type { Profiler } from 'node:inspector';
import type { AddressInfo } from 'node:net';
import { basename, join, relative } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { WebSocket } from 'ws';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { memoryDirectory, serverArgs, spawnProgram, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';

const root = join(import.meta.dirname, '..', '..');
const program = join(root, 'dist/program');

/** Starts a core node, and a host from a copy of the program. */
async function startHost(t: ExecutionContext) {
  const [client, peer, http, dns, proxy] = (await freePorts(5)) as [number, number, number, number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const [home, services, coverage] = [temporaryDirectory(t), temporaryDirectory(t), temporaryDirectory(t)];
  const copy = join(home, 'program');
  cpSync(program, copy, { recursive: true, filter: (path) => !path.endsWith('.map') });
  for (const name of ['package.json', 'node_modules']) symlinkSync(join(root, name), join(home, name));
  const flags = [
    `--endpoints=http://127.0.0.1:${client}`,
    '--advertise=127.0.0.1',
    `--config-dir=${services}`,
    `--http-addr=127.0.0.1:${http}`,
    `--dns-listen=127.0.0.1:${dns}`,
    `--proxy-listen-addr=127.0.0.1:${proxy}`,
  ];
  const running = spawnProgram(t, [process.execPath, join(copy, 'main.js'), 'host', ...flags], {
    NODE_V8_COVERAGE: coverage,
  });
  await running.waitFor('ready');
  const stop = async (): Promise<readonly Profiler.ScriptCoverage[]> => {
    t.is((await running.end('SIGTERM')).code, 0);
    return readdirSync(coverage).flatMap((name) => JSON.parse(readFileSync(join(coverage, name), 'utf8')).result);
  };
  const api = `http://127.0.0.1:${http}/v1`;
  const register = (service: object) =>
    fetch(`${api}/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
  const resolved = (name: string) =>
    eventually(`DNS has ${name}`, () =>
      dnsClient(dns)
        .resolveSrv(`${name}.service.rollcall.internal`)
        .catch(() => undefined),
    );
  return { api, copy, proxy, register, resolved, running, services, stop };
}

function lateLibrariesRun(scripts: readonly Profiler.ScriptCoverage[]): readonly string[] {
  const names = scripts.flatMap(({ functions, url }) => [
    url,
    ...functions.filter(({ ranges }) => ranges[0]!.count > 0).map(({ functionName }) => functionName),
  ]);
  const late = [
    '@humanwhocodes/momoa',
    '@peculiar/asn1-x509',
    'dns2',
    'js-hcl-parser',
    'node:http2',
    'node:internal/deps/undici/undici',
    're2js',
    'ws',
    'yaml',
  ];
  return late.filter((library) => names.some((name) => name === library || name.includes(`node_modules/${library}/`)));
}

test('a host that registers and resolves runs no library that it does not need, and reads no other role', async (t) => {
  const host = await startHost(t);

  await host.register({ Name: 'web', Port: 80 });
  await host.resolved('web');
  const paths = ['../readyz', '../metrics', 'agent/self', 'agent/checks', 'status/peers', 'health/service/web'];
  for (const path of paths) await eventually(path, async () => (await fetch(`${host.api}/${path}`)).ok);
  const scripts = await host.stop();

  t.deepEqual(lateLibrariesRun(scripts), []);
  const files = scripts.filter(({ url }) => url.includes('/program/')).map(({ url }) => join(program, basename(url)));
  const sources = files
    .flatMap((file): string[] => JSON.parse(readFileSync(`${file}.map`, 'utf8')).sources)
    .map((source) => relative(root, join(program, source)));
  t.true(sources.includes('host/host.ts'));
  // An import of re2js would bring its ES module, which coverage does not show.
  const unwanted = /^(server\/|sync\/|proxy\/xds\/|cli\/verbs\/|node_modules\/re2js\/build\/index\.js)/;
  t.deepEqual(
    sources.filter((source) => unwanted.test(source)),
    [],
  );
  const isWide = (text: string): boolean => text.length > 50_000 && /[\u0100-\uffff]/.test(text);
  t.deepEqual(
    files.filter((file) => isWide(readFileSync(file, 'utf8'))),
    [],
    'V8 keeps these with two bytes for each character',
  );
});

test('the bundle of the privileged processes has no role, no client and no library but valibot', (t) => {
  const { sources } = JSON.parse(readFileSync(join(program, 'privileged.js.map'), 'utf8')) as { sources: string[] };
  const paths = sources.map((source) => relative(root, join(program, source)));
  const unwanted = /^(agent|dns|proxy|server|edge|common\/(client|wire))\/|^node_modules\/(?!valibot)/;
  t.true(paths.includes('bin/guard.ts'));
  t.deepEqual(
    paths.filter((path) => unwanted.test(path)),
    [],
  );
});

test('a library works at its first use, even if an upgrade has removed the files of the program', async (t) => {
  const host = await startHost(t);
  const server = createServer().listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await nextEvent(server, 'listening');
  const { port } = server.address() as AddressInfo;
  rmSync(host.copy, { recursive: true });

  writeFileSync(join(host.services, 'web.yaml'), 'service: web\nport: 80\nchecks: []\n');
  await host.resolved('web');
  const filtered = await fetch(`${host.api}/agent/services?filter=Service matches "^w.b"`);
  t.regex(await filtered.text(), /"web"/);
  await host.register({
    Name: 'rpc',
    Port: port,
    Check: { H2PING: `127.0.0.1:${port}`, H2PingUseTLS: false, Interval: '1s' },
  });
  await host.resolved('rpc');
  const socket = new WebSocket(`ws://127.0.0.1:${host.proxy}/v3/watch`);
  await nextEvent(socket, 'open');
  socket.terminate();
  // The parser of HCL is too large to be read at the start.
  writeFileSync(join(host.services, 'db.hcl'), 'service { name = "db" }\n');
  await eventually('the error', () => /keeping the current services.*hcl-library/.test(host.running.stderr));
  await host.resolved('web');

  t.deepEqual(lateLibrariesRun(await host.stop()), ['node:http2', 're2js', 'ws', 'yaml']);
});

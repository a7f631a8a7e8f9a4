// Walks every route that server, proxy and agent declare, in many spellings, with no token, a read
// token and a revoked one. The declarations are also the tables of docs/reference/access.md.

import { writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { noAcls } from '../../agent/requests/not-offered.ts';
import { Routes } from '../../common/port/routes/routes.ts';
import type { Declaration, Right } from '../../common/runtime/route-declaration.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { preset } from '../../host/presets.ts';
import * as server from '../../server/main.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { memoryDirectory, serverArgs, temporaryDirectory } from '../harness/rollcall.ts';
import { portOf, startRole } from './start-role.ts';
import { checkPage, declarationTable } from './table.ts';

const agent = preset('agent');
const proxy = preset('proxy');

type Headers = Readonly<Record<string, string>>;

const secret = '127.0.0.77';
const stored = Buffer.from('/rollcall/services/db/db-1').toString('base64url');
const reader = 'a-token-that-reads';
const revoked = 'a-token-that-is-revoked';

test('a route without a right that its port can check is not registered', (t) => {
  const routes = new Routes();
  for (const right of [undefined, 'read', 'toString']) {
    t.throws(() => routes.get('/a', right as Right, () => {}), { message: /GET \/a does not declare a right/ });
  }
  t.deepEqual(routes.declarations, []);
});

test.serial(
  'no spelling of a route gives more than its right, and docs/reference/access.md lists the rights',
  async (t) => {
    t.timeout(240_000);
    const { core, forwarder, sidecar, run, revoke } = await startRoles(t);
    const tokenOf = async (name: string): Promise<string> => {
      const url = `http://127.0.0.1:${portOf(core, 'clients')}/v3/auth/authenticate`;
      const response = await fetch(url, { method: 'POST', body: JSON.stringify({ name, password: name }) });
      return ((await response.json()) as { token: string }).token;
    };
    const ofCluster = {
      read: { authorization: await tokenOf('reader') },
      gone: { authorization: await tokenOf('gone') },
    };
    await run('user', 'delete', 'gone');
    await revoke();
    const ofAgent = { read: { 'x-consul-token': reader }, gone: { 'x-consul-token': revoked } };
    const before = await run('get', '--prefix', '/rollcall/services/');
    const calls = Object.values<Method>(methods)
      .filter(({ name }) => ['range', 'put', 'deleteRange', 'txn', 'snapshot', 'userList'].includes(name))
      .map(({ httpPaths }): Declaration => ({ method: 'POST', path: httpPaths[0]!, right: 'cluster' }));
    const ports = [
      [portOf(core, 'clients'), [...core.routes!['--listen-client-urls']!, ...calls], ofCluster],
      [portOf(core, 'metrics'), core.routes!['--listen-metrics-urls']!, ofCluster],
      [portOf(core, 'dashboard'), core.routes!['--listen-dashboard-urls']!, ofCluster],
      [portOf(forwarder, 'clients'), [...forwarder.routes!['--listen-addr']!, ...calls], ofCluster],
      [portOf(sidecar, 'http'), sidecar.routes!['--http-addr']!, ofAgent],
    ] as const;
    for (const [port, declarations, tokens] of ports) {
      for (const declaration of declarations) await walk(t, port, declaration, tokens);
    }
    t.is(await run('get', '--prefix', '/rollcall/services/'), before);
    t.is(await run('get', '--prefix', '/rollcall/registry/drained/'), '');
    checkPage(t, {
      routes: declarationTable({
        server: core.routes!['--listen-client-urls']!,
        metrics: core.routes!['--listen-metrics-urls']!,
        dashboard: core.routes!['--listen-dashboard-urls']!,
        peer: core.routes!['--listen-peer-urls']!,
        proxy: forwarder.routes!['--listen-addr']!,
        agent: sidecar.routes!['--http-addr']!,
      }),
    });
  },
);

test.serial('streams and blocking queries end when their token is revoked, and others go on', async (t) => {
  t.timeout(240_000);
  const { sidecar, run, revoke } = await startRoles(t);
  const port = portOf(sidecar, 'http');
  const headers = { 'x-consul-token': revoked };
  const blocking = async (path: string, token: Headers): Promise<{ answer: Promise<IncomingMessage> }> => {
    const first = await send(port, 'GET', path, token);
    t.true([200, 404].includes(first.resume().statusCode!), path);
    return { answer: send(port, 'GET', `${path}?index=${first.headers['x-consul-index']}&wait=10m`, token) };
  };
  await eventually('the agent has read the registry', async () => {
    const { statusCode } = (await send(port, 'GET', '/v1/health/service/db', headers)).resume();
    return statusCode === 200;
  });
  const paths = ['/v1/health/service/db', '/v1/kv/a', '/v1/session/list', '/v1/event/list'];
  const waits = await Promise.all(paths.map((path) => blocking(path, headers)));
  const allowed = await blocking('/v1/health/service/db', { 'x-consul-token': reader });
  const streams = [
    await send(port, 'GET', '/ui/data/stream', headers),
    await send(port, 'GET', `/ui/data/stream?token=${revoked}`, {}),
  ];
  for (const stream of streams) t.is(stream.on('error', () => {}).resume().statusCode, 200);
  const both = await send(port, 'PUT', `/v1/agent/reload?token=${reader}`, headers);
  t.regex(await textOf(both), /may only read/, "as in Consul, the query's token counts");
  await revoke();
  for (const { answer } of waits) t.is((await answer).statusCode, 403);
  await eventually('the streams end', () => streams.every(({ destroyed }) => destroyed));
  await run('put', '/rollcall/services/db/db-2', '127.0.0.78:5432');
  t.regex(await textOf(await allowed.answer), /127\.0\.0\.78/);
});

async function startRoles(t: ExecutionContext) {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const core = await startRole(t, server, [
    ...serverArgs(memoryDirectory(t), { client, peer }).slice(1),
    ...['--listen-metrics-urls=http://127.0.0.1:0', '--listen-dashboard-urls=http://127.0.0.1:0', '--bcrypt-cost=4'],
  ]);
  const upstream = [`--endpoints=http://127.0.0.1:${client}`, '--user=root:root'];
  const run = async (...argv: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runToEnd([...upstream, ...argv]);
    t.is(exitCode, 0, stderr);
    return stdout;
  };
  await run('put', '/rollcall/services/db/db-1', `${secret}:5432`);
  await run('role', 'add', 'readers');
  await run('role', 'grant-permission', 'readers', 'read', '/rollcall/', '--prefix');
  for (const [user, role] of Object.entries({ root: 'root', reader: 'readers', gone: 'root' })) {
    await run('user', 'add', `${user}:${user}`);
    await run('user', 'grant-role', user, role);
  }
  await run('auth', 'enable');
  const tokenFile = join(temporaryDirectory(t), 'tokens');
  writeFileSync(tokenFile, `read ${reader}\nwrite ${revoked}\n`);
  const forwarder = await startRole(t, proxy, [...upstream, '--listen-addr=127.0.0.1:0']);
  const sidecar = await startRole(t, agent, [
    ...[...upstream, '--http-addr=127.0.0.1:0', '--node=host-a', '--advertise=127.0.0.1'],
    `--http-token-file=${tokenFile}`,
  ]);
  const revoke = async (): Promise<void> => {
    writeFileSync(tokenFile, `read ${reader}\n`);
    const ask = () => send(portOf(sidecar, 'http'), 'GET', '/v1/agent/self', { 'x-consul-token': revoked });
    await eventually('the token is revoked', async () => (await ask()).resume().statusCode === 403);
  };
  return { core, forwarder, sidecar, run, revoke };
}

async function walk(
  t: ExecutionContext,
  port: number,
  { method, path: pattern, right }: Declaration,
  tokens: { readonly read: Headers; readonly gone: Headers },
): Promise<void> {
  const path = pattern
    .replace(/[{}]/g, '')
    .replace(':verb', 'drain')
    .replace(':file', 'page.js')
    .replace(/[:*]\w+/g, 'db');
  const verbs = method !== 'ALL' ? [method] : right === 'public' ? ['GET'] : ['GET', 'PUT', 'POST', 'DELETE'];
  for (const verb of verbs) {
    const ask = async (target: string, headers: Headers): Promise<{ status: number; text: string }> => {
      const response = await send(port, verb, `${target}?service=db&slot=db-1&key=${stored}&prefix=${stored}`, headers);
      const isLog = path === '/v1/agent/monitor' && response.statusCode === 200;
      if (isLog) response.destroy();
      return { status: response.statusCode!, text: isLog ? '' : await textOf(response) };
    };
    const about = `${verb} ${path}`;
    if (right === 'public') {
      const { status, text } = await ask(
        path,
        path === '/' ? { accept: 'text/html', 'user-agent': 'Mozilla/5.0' } : {},
      );
      t.true(![401, 403, 404].includes(status) || text === noAcls, about);
      continue;
    }
    if (right === 'read') {
      const { status, text } = await ask(path, tokens.read);
      t.true(![401, 403].includes(status) || text === noAcls, about);
    }
    const refused = [{}, tokens.gone, ...(verb === 'GET' ? [] : [tokens.read])];
    for (const headers of refused) {
      if (right !== 'cluster') t.true([400, 401, 403].includes((await ask(path, headers)).status), about);
      for (const spelling of spellingsOf(path)) {
        const { status, text } = await ask(spelling, headers);
        // A stream over HTTP has its error in the body.
        const isRefused = status >= 300 || text.startsWith('{"error"');
        t.true(
          isRefused && !text.includes(secret),
          `${verb} ${spelling} ${JSON.stringify(headers)}: ${status} ${text}`,
        );
      }
    }
  }
}

function spellingsOf(path: string): readonly string[] {
  const parts = path.slice(1).split('/');
  const changed = (change: (part: string) => string): string[] =>
    parts.map((part, at) => `/${parts.with(at, change(part)).join('/')}`);
  return [
    ...[path, path.toUpperCase(), `${path}/`, `http://127.0.0.1${path}`, `/${parts.join('%2F')}`],
    ...[`/ui/..${path}`, `/health/%2e%2e${path}`, `/ui/${path}`],
    ...changed((part) => part.toUpperCase()),
    ...changed((part) => `%${part.charCodeAt(0).toString(16)}${part.slice(1)}`),
    ...changed((part) => `/${part}`),
    ...changed((part) => `./${part}`),
  ];
}

/** The path goes out as it is; fetch would normalize it. */
async function send(port: number, method: string, path: string, headers: Headers): Promise<IncomingMessage> {
  const hasBody = method === 'POST' || method === 'PUT';
  const sent = request({
    host: '127.0.0.1',
    port,
    method,
    path,
    headers: { ...headers, 'content-type': 'application/json' },
  });
  const key = Buffer.from('/private').toString('base64');
  sent.end(hasBody ? JSON.stringify({ key, success: [{ request_put: { key } }] }) : undefined);
  const [response] = await nextEvent(sent, 'response');
  return response as IncomingMessage;
}

/** Returns only the beginning of an endless stream. */
async function textOf(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response) {
    text += chunk;
    if (response.headers['content-type']?.startsWith('text/event-stream')) break;
  }
  return text;
}

// What a client without a valid certificate can reach on a core node that has joined, and what the
// join routes give to which key. The declarations are also a table of docs/reference/access.md.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import * as v from 'valibot';
import { newGeneration } from '../../access/trust/authority.ts';
import { askCluster } from '../../access/trust/join-client.ts';
import { exchange } from '../../access/trust/join-exchange.ts';
import {
  type CoreAnswer,
  type HostAnswer,
  hostAnswerSchema,
  joinPaths,
  type PermissionsAnswer,
} from '../../access/trust/join-routes.ts';
import { type JoinToken, parseToken } from '../../access/trust/join-token.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import * as server from '../../server/main.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { coreNode } from '../harness/joined-cluster.ts';
import { nextEvent } from '../harness/next-event.ts';
import { startRole } from './start-role.ts';
import { checkPage, declarationTable } from './table.ts';

const environment = { clock: realClock, random: systemRandom, log: silentLogger, exchange };
const newKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;

async function startCluster(t: ExecutionContext) {
  const core = await coreNode(t, 'core-1');
  const role = await startRole(t, server, [...core.args.slice(1), '--init']);
  await role.readiness?.reached;
  const token = async (...flags: string[]) =>
    parseToken((await core.token(...flags)).slice('--join='.length)) as JoinToken;
  const ask = <Answer>(path: string, key: KeyObject, body: object): Promise<Answer> =>
    askCluster<Answer>(
      { endpoints: [core.endpoint], trust: core.file('tls/ca.pem'), key, path, body, answer: v.unknown() },
      environment,
    );
  return { core, role, token, ask };
}

test('without a certificate, only health and the join routes answer', async (t) => {
  const { core, role } = await startCluster(t);
  await core.run('auth', 'passwords', 'off');
  // It resumes TLS sessions, which Node reports as authorized.
  const agent = new Agent({ ca: core.file('tls/ca.pem') });
  const statusOf = async (method: string, path: string): Promise<number> => {
    const [host, port] = core.endpoint.split(':');
    const [response] = await nextEvent(request({ agent, host, port, method, path }).end(), 'response');
    return (response as IncomingMessage).resume().statusCode!;
  };
  const entrance = role.routes!['--init']!;
  for (const { method, path, right } of entrance) {
    const status = await statusOf(method === 'ALL' ? 'GET' : method, path.replace(/:\w+/, 'serializable_read'));
    t.is(status, right === 'public' ? 200 : 403, path);
  }
  const others = role.routes!['--listen-client-urls']!.filter(
    ({ path }) => !entrance.some((open) => open.path === path),
  );
  for (const path of [
    ...others.map((route) => route.path.replace(/[{}*:]/g, '')),
    '/v3/kv/range',
    '/health/../metrics',
  ]) {
    for (const method of ['GET', 'POST']) t.is(await statusOf(method, path), 401, `${method} ${path}`);
  }
  const { stderr } = await runToEnd([
    `--endpoints=${core.endpoint}`,
    `--cacert=${core.directory}/tls/ca.pem`,
    'endpoint',
    'status',
  ]);
  t.regex(stderr, /a valid client certificate is required/);
  checkPage(t, { joining: declarationTable({ server: entrance }) });
});

test('a key gets only what belongs to it', async (t) => {
  const { core, token, ask } = await startCluster(t);
  const [{ secret }, own, stranger] = [await token('--services=web,job-*', '--uses=2'), newKey(), newKey()];
  await ask(joinPaths.host, own, { node: 'host-4', secret });
  // A join whose answer was lost is repeated, and counts once.
  await ask(joinPaths.host, own, { node: 'host-4', secret });
  await ask(joinPaths.host, newKey(), { node: 'host-5', secret });
  const refusals = [
    [joinPaths.host, stranger, { node: 'host-4' }, /was removed from the cluster, or another machine has its name/],
    [joinPaths.host, stranger, { node: 'host-6', formerNode: 'host-4', isFormerOver: true }, /another machine has/],
    [joinPaths.host, stranger, { node: 'host-6', secret: 'guessed' }, /does not know this token/],
    [joinPaths.host, own, { node: 'host-5', formerNode: 'host-4', isFormerOver: true }, /belongs to another host/],
    [joinPaths.host, own, { node: 'host-5~web', secret }, /^node: /],
    [joinPaths.host, own, { node: 5 }, /^node: expected text/],
    [joinPaths.rights, own, { node: 'host-5', services: ['web'] }, /another machine has/],
    [joinPaths.rights, own, { node: 'host-4', services: ['job-/../db'] }, /contains a slash/],
    [joinPaths.core, own, { name: 'core-1' }, /not a member/],
    [joinPaths.core, own, { name: 'core-1', secret }, /is for hosts, not for core nodes/],
  ] as const;
  for (const [path, key, body, message] of refusals)
    await t.throwsAsync(ask<CoreAnswer>(path, key, body), { name: 'JoinRefused', message });
  const { refused } = await ask<PermissionsAnswer>(joinPaths.rights, own, {
    node: 'host-4',
    services: ['db', 'web', 'webs'],
  });
  t.deepEqual(refused, ['db', 'webs']);
  t.deepEqual(
    [...new Set((await core.run('role', 'get', 'rollcall-agent-host-4')).match(/services\/[^~\\]+~/g))],
    ['services/web/host-4~'],
  );
});

test.serial(
  'at its limit, a host loses one right to a service that it does not run, and waits for no more',
  async (t) => {
    const { core, token, ask } = await startCluster(t);
    const key = newKey();
    await ask(joinPaths.host, key, { node: 'host-4', secret: (await token()).secret });
    const grant = (services: readonly string[]) => ask(joinPaths.rights, key, { node: 'host-4', services });
    const committed = async () => JSON.parse(await core.run('endpoint', 'status', '-w', 'json'))[0].Status.raftIndex;
    const jobs = (part: number) => Array.from({ length: 200 }, (_, i) => `job-${part}-${i}`);
    const services = async () =>
      new Set((await core.run('role', 'get', 'rollcall-agent-host-4')).match(/services\/[^~\\/]+/g));
    for (let part = 0; part < 5; part++) await grant(jobs(part));
    const beforeMany = await committed();
    const outcomes = await Promise.allSettled([grant(jobs(5)), grant(jobs(5))]);
    t.regex(outcomes.map((outcome) => outcome.reason?.message).join(), /still working on the last request/);
    // On a busy machine, the work outlasts the request.
    await eventually('all rights', async () => (await services()).size === 1_200);
    t.true((await committed()) - beforeMany > 50, 'no entry makes the members rewrite a large role hundreds of times');
    await core.run('put', '/rollcall/services/job-0-0/host-4~job~1', '{}');
    const before = await committed();
    await eventually('the new right', () => grant(['web']).catch(() => false));
    t.true((await committed()) - before < 50);
    const left = await services();
    t.deepEqual([left.size, left.has('services/web'), left.has('services/job-0-0')], [1_200, true, true]);
  },
);

test('a core node on loopback cannot join members on other machines', async (t) => {
  const { core, token, ask } = await startCluster(t);
  const [id] = (await core.run('member', 'list')).split(',');
  // A member does not dial itself.
  await core.run('member', 'update', id!, '--peer-urls=https://192.0.2.1:2380');
  const before = await core.run('member', 'list');
  const body = { name: 'core-2', secret: (await token('--core')).secret, peerUrls: ['https://127.0.0.1:1'] };
  await t.throwsAsync(ask(joinPaths.core, newKey(), body), { message: /which is loopback; correct --address/ });
  t.is(await core.run('member', 'list'), before);
});

test('a secret goes only to a server that has proved the CA, and only with a right clock', async (t) => {
  const { core, token } = await startCluster(t);
  const trust = await token();
  const requests: string[] = [];
  const impostor = async (certificates: readonly string[]): Promise<string> => {
    const [cert, key] = [other.certificate, other.key];
    const listener = createServer({ cert, key }, (asked, response) => {
      requests.push(asked.method!);
      response.end(JSON.stringify({ certificates, nowMs: Date.now() }));
    }).listen(0, '127.0.0.1');
    t.teardown(() => void listener.close());
    await nextEvent(listener, 'listening');
    return `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  };
  const other = newGeneration('other');
  const join = (endpoint: string, clock = realClock) => {
    const body = { node: 'host-4', secret: trust.secret };
    return askCluster<HostAnswer>(
      { endpoints: [endpoint], trust, key: newKey(), path: joinPaths.host, body, answer: hostAnswerSchema },
      { ...environment, clock },
    );
  };
  await t.throwsAsync(join(await impostor([other.certificate])), { message: /the token is of another cluster/ });
  await t.throwsAsync(join(await impostor([readFileSync(`${core.directory}/tls/ca.pem`, 'utf8')])), {
    message: /certificate/,
  });
  t.deepEqual(requests, ['GET', 'GET']);
  const late = { ...realClock, wallMs: () => Date.now() - 2 * 3_600_000 };
  await t.throwsAsync(join(core.endpoint, late), { message: /the clock of this machine is 2h.* behind/ });
  t.notRegex(await core.run('user', 'list'), /host-4/);
});

test('a server that has proved nothing can neither end a join nor lead it elsewhere', async (t) => {
  const { core, token } = await startCluster(t);
  const trust = await token();
  const { certificate: cert, key } = newGeneration('other');
  const stranger = async (status: number, body: object): Promise<string> => {
    const listener = createServer({ cert, key }, (_, response) => response.writeHead(status).end(JSON.stringify(body)));
    t.teardown(() => void listener.close());
    await nextEvent(listener.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  };
  const inOrder = { ...environment, random: { ...systemRandom, below: () => 0 } };
  const question = {
    trust,
    answer: hostAnswerSchema,
    key: newKey(),
    path: joinPaths.host,
    body: { node: 'host-4', secret: trust.secret },
  };
  const guide = await stranger(503, { error: 'ask the leader', ask: core.endpoint });
  await t.throwsAsync(askCluster({ ...question, endpoints: [guide] }, inOrder), { message: /it has no join routes/ });
  const strangers = [
    await stranger(403, { error: 'forbidden' }),
    await stranger(200, { certificates: ['none'] }),
    await stranger(200, { certificates: [core.file('tls/ca.pem')], nowMs: 0 }),
  ];
  const answer = await askCluster<HostAnswer>({ ...question, endpoints: [...strangers, core.endpoint] }, inOrder);
  t.regex(answer.certificate, /BEGIN CERTIFICATE/);
});

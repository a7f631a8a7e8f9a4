// `service split --watch` and the shares of `service traffic`, with a real proxy. The tests run together,
// each with a service of its own.

import { createServer, get, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { rollBack } from '../../../cli/rules/split-rollback.ts';
import { createSession } from '../../../cli/session.ts';
import { globalOptions } from '../../../cli/settings/global-options.ts';
import { loadOptions } from '../../../common/config/load-options.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { RunningVerb, recordedEnvironment } from '../verb-run.ts';

let endpoint: string;
let proxyPort: number;
const routePorts: Record<string, number> = {};
const teardowns: (() => unknown)[] = [];

test.before(async () => {
  const scope = { teardown: (end: () => unknown) => void teardowns.unshift(end) };
  endpoint = await rollcallEndpoint(scope);
  [proxyPort, routePorts['hangs-routed'], routePorts.routed] = (await freePorts(3)) as [number, number, number];
  await startRollcall(scope, [
    ...['host', `--endpoints=http://${endpoint}`, '--node=host-a', '--advertise=127.0.0.1'],
    ...['http-addr', 'dns-listen', 'proxy-listen-addr'].map((name) => `--${name}=127.0.0.1:0`),
    `--proxy-http-listen=127.0.0.1:${proxyPort}`,
    ...Object.entries(routePorts).map(([service, port]) => `--proxy-route=${port}=${service}`),
  ]);
});

test.after.always(async () => {
  for (const end of teardowns) await end();
});

const start = (line: string) => new RunningVerb([`--endpoints=${endpoint}`, ...line.split(' ')]);
const run = (line: string) => start(line).done;
const works: RequestListener = (_, response) => void response.end();
const fails: RequestListener = (_, response) => void response.writeHead(500).end();

/** Starts a good instance `old`, and a hidden one, `new`. */
async function deploy(t: ExecutionContext, service: string, canary: RequestListener): Promise<void> {
  for (const [tag, listener] of Object.entries({ old: works, new: canary })) {
    const server = createServer(listener).listen(0, '127.0.0.1');
    await nextEvent(server, 'listening');
    t.teardown(() => server.close().closeAllConnections());
    const instance = { address: '127.0.0.1', port: (server.address() as AddressInfo).port, tags: [tag] };
    await run(`put /rollcall/services/${service}/${tag} ${JSON.stringify(instance)}`);
  }
  await run(`service split ${service} new=0`);
}

function sendRequests(t: ExecutionContext, service: string, { isRouted = service in routePorts } = {}): void {
  const way = isRouted ? { port: routePorts[service], agent: false } : { port: proxyPort };
  const target = { host: '127.0.0.1', ...way, headers: { host: `${service}.service.rollcall.internal` } };
  const send = () => get({ ...target, signal: AbortSignal.timeout(1_500) }, (it) => it.resume()).on('error', () => {});
  const timer = setInterval(send, 20);
  t.teardown(() => clearInterval(timer));
}

async function watching(line: string): Promise<RunningVerb> {
  const verb = start(`service split ${line} --watch 50s`);
  await eventually('the watch begins', () => verb.stderr.includes('watching new'));
  return verb;
}

let answers = 0;
const broken: Record<string, readonly [shares: string, RequestListener, rule?: string]> = {
  stalls: ['new=20', (_, response) => void response.writeHead(200, { 'content-length': 100 }).write('x')],
  'hangs-hedged': ['new=20', () => {}, '--hedge-after 100ms'],
  'hangs-routed': ['new=20', () => {}],
  'often-fails-alone': ['new=100 old=0', (_, response) => void response.writeHead(++answers % 3 ? 200 : 500).end()],
  fails: ['new=10', fails],
  hangs: ['new=20', () => {}],
  'fails-alone': ['new=100 old=0', fails],
  'hangs-alone': ['new=100 old=0', () => {}],
};

for (const [name, [shares, listener, rule]] of Object.entries(broken)) {
  test(`a version that ${name} is rolled back, and the history says why`, async (t) => {
    await deploy(t, name, listener);
    if (rule !== undefined) await run(`service rules set ${name} ${rule}`);
    sendRequests(t, name);
    await eventually('traffic', async () => /summed/.test((await run(`service traffic ${name} --duration 1s`)).stdout));
    const verb = await watching(`${name} ${shares}`);
    await run(`service rules set ${name} --idle-timeout 9m`);
    const { exitCode, stderr } = await verb.done;
    t.is(exitCode, 1, verb.stdout);
    t.regex(stderr, /Error: new: .*; rolled back/);
    t.regex((await run(`service rules show ${name}`)).stdout, /idle-timeout +9m.*split +new=0/s);
    await eventually('the entry', async () => /rolled back: new: /.test((await run(`service history ${name}`)).stdout));
  });
}

test('a good canary stays, and service traffic shows its share', async (t) => {
  await deploy(t, 'good', works);
  sendRequests(t, 'good');
  const verb = await watching('good new=25');
  t.regex(
    (await run('service traffic good --duration 4s')).stdout,
    /\nnew +25 % +[123]\d\.\d % +0\.0 %\n\(others\) +75 %/,
  );
  verb.interrupt();
  t.regex(
    (await verb.done).stderr,
    /interrupted; the split new=25 stays; to go back: rollcall service split good new=0/,
  );
});

test('without traffic, there is no verdict, and the split is rolled back', async (t) => {
  await deploy(t, 'quiet', works);
  const { exitCode, stderr } = await run('service split quiet new=5 --watch 1s');
  t.is(exitCode, 1);
  t.regex(stderr, /Error: no verdict: new: too little traffic to judge.*; rolled back: quiet has the split new=0\n/);
});

test('connections approve no canary, but requests do', async (t) => {
  await deploy(t, 'routed', works);
  sendRequests(t, 'routed');
  await eventually('traffic', async () => /summed/.test((await run('service traffic routed --duration 1s')).stdout));
  const blind = await run('service split routed new=50 --watch 12s');
  t.is(blind.exitCode, 1);
  t.regex(blind.stderr, /--protocol http.*Error: no verdict: new: no error statuses can be seen.*rolled back/s);
  sendRequests(t, 'routed', { isRouted: false });
  const { exitCode, stderr, stdout } = await run('service split routed new=50 --watch 12s');
  t.is(exitCode, 0, stderr);
  t.regex(stdout, /the split new=50 stays/);
});

test('a rollback hides a canary that the earlier split did not name', async (t) => {
  await deploy(t, 'first', works);
  for (const shares of ['new=10', 'old=90 new=10', 'new=100 old=0']) {
    await run('service split first --remove');
    t.regex((await run(`service split first ${shares} --watch 1s`)).stderr, /rolled back: first has the split new=0\n/);
  }
});

test("the watch ends at somebody else's split", async (t) => {
  await deploy(t, 'taken', works);
  const verb = await watching('taken new=5');
  await run('service split taken new=50');
  t.regex((await verb.done).stderr, /somebody else has changed the split.*new=50/);
});

test('a rollback waits for a core node that is away, and spares a split that is not its own', async (t) => {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const { environment, complaints } = recordedEnvironment();
  const global = loadOptions(globalOptions, { argv: ['--command-timeout=1s'], env: {}, prefixes: [] }).values;
  const session = createSession(environment, { global, endpoints: [`127.0.0.1:${client}`], credentials: undefined });
  t.teardown(() => session.close());
  const share = (percent: number) => ({ split: [{ tag: 'new', percent }] });
  const { signal } = new AbortController();

  const ending = rollBack(session, { name: 'web', before: share(0), after: {} }, 'it fails', signal);
  await eventually('the warning', () => complaints().includes('trying again'));
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));

  t.true((await ending).isRolledBack);
  const foreign = await rollBack(session, { name: 'web', before: share(1), after: share(5) }, 'it fails', signal);
  t.regex(foreign.text, /somebody else.*new=0/);
});

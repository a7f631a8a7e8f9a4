// The promises of SECURITY.md that need whole processes. That page names the tests of the others.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { Lan, withLan } from '../harness/lan.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../harness/rollcall.ts';

const password = 'right-Zq81kfLw';
const wrongPassword = 'wrong-Vb27xnRt';
const agentToken = 'token-Hc40pmYs-Jd93';
const wrongToken = 'token-Ku65gwEo-Xa18';

/** Without a body, it is a GET. Rejects if the connection fails. */
function ask(agent: Agent, url: string, body?: object, authorization = ''): Promise<string> {
  const options = { agent, method: body === undefined ? 'GET' : 'POST', headers: { authorization } };
  return new Promise((resolve, reject) => {
    request(url, options, (response) => resolve(text(response)))
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

function contentsOf(directory: string): string {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile())
    .map((path) => readFileSync(path, 'latin1'))
    .join('\n');
}

test('secured roles accept only TLS with a certificate, and show no secret', async (t) => {
  t.timeout(180_000);
  const directory = memoryDirectory(t);
  const path = (name: string): string => join(directory, name);
  await execute(process.execPath, [rollcallBin, 'cert', 'create', '--dir', directory, 'core=127.0.0.1']);
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => path(`core/${name}.pem`)) as [string, string, string];
  const tls = (prefix: string): string[] =>
    [`cert-file=${cert}`, `key-file=${key}`, `trusted-ca-file=${ca}`].map((flag) => `--${prefix}${flag}`);
  const [client, peer, api, proxy] = (await freePorts(4)) as [number, number, number, number];
  const urls = [client, api, proxy].map((port) => `https://127.0.0.1:${port}`);
  const [serverUrl, apiUrl, proxyUrl] = urls;
  const anonymous = new Agent({ ca: readFileSync(ca) });
  const known = new Agent({ ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) });
  const server = await startRollcall(t, [
    ...serverArgs(path('server'), { client, peer }),
    ...[`--listen-client-urls=${serverUrl}`, `--advertise-client-urls=${serverUrl}`, ...tls('')],
    ...[`--audit-log=${path('audit.log')}`, '--audit-log-reads', '--log-level=debug', '--bcrypt-cost=4'],
  ]);
  await ask(known, `${serverUrl}/v3/auth/user/add`, { name: 'root', password });
  await ask(known, `${serverUrl}/v3/auth/user/grant`, { user: 'root', role: 'root' });
  await ask(known, `${serverUrl}/v3/auth/enable`, {});
  const env = { ROLLCALL_PASSWORD: password, ROLLCALL_HOST_HTTP_TOKEN: agentToken };
  const hostArgs = [
    ...['host', `--endpoints=${serverUrl}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`, '--user=root'],
    ...[`--http-addr=127.0.0.1:${api}`, `--proxy-listen-addr=127.0.0.1:${proxy}`, ...tls(''), ...tls('proxy-')],
    ...['--dns=false', `--data-dir=${path('host')}`, '--log-level=debug'],
  ];
  const host = await startRollcall(t, hostArgs, { env });

  for (const url of urls) {
    await t.throwsAsync(ask(anonymous, `${url}/metrics`), { any: true }, url);
    const plain = await fetch(`${url.replace('https', 'http')}/metrics`).then(
      ({ ok }) => ok,
      () => false,
    );
    t.false(plain, url);
  }
  const login = (tried: string) => ask(known, `${proxyUrl}/v3/auth/authenticate`, { name: 'root', password: tried });
  const token = await eventually('a login', async () => /"token":"([^"]+)"/.exec(await login(password))?.[1]);
  t.regex(await login(wrongPassword), /authentication failed/);
  t.regex(await ask(known, `${proxyUrl}/v3/kv/put`, { key: 'YQ==' }, token), /"revision"/);
  t.regex(await ask(known, `${proxyUrl}/v3/kv/put`, { key: 'YQ==' }, wrongToken), /invalid auth token/);
  t.is((await ask(known, `${apiUrl}/v1/agent/services?token=${agentToken}`)).trim(), '{}');
  t.regex(await ask(known, `${apiUrl}/v1/agent/services?token=${wrongToken}`), /denied|not found/i);
  const metrics = await Promise.all(urls.map((url) => ask(known, `${url}/metrics`)));
  const help = await execute(process.execPath, [rollcallBin, ...hostArgs, '--help'], { env });
  await host.end('SIGTERM');
  await server.end('SIGTERM');

  const audit = readFileSync(path('audit.log'), 'utf8');
  const stored = contentsOf(path('server')) + contentsOf(path('host'));
  const places = { logs: server.output() + host.output(), metrics: metrics.join(''), help: help.stdout, audit, stored };
  const keyLine = readFileSync(key, 'utf8').split('\n')[1]!;
  for (const [place, shown] of Object.entries(places)) {
    const secrets = [password, wrongPassword, token, agentToken, wrongToken, keyLine];
    t.not(shown, '', place);
    t.deepEqual(
      secrets.filter((secret) => shown.includes(secret)),
      [],
      place,
    );
  }
  t.regex(audit, /"call":"authenticate"/);
  t.true(/\$2[ab]\$04\$/.test(stored));
});

withLan('a core node and a proxy that are open to the network say so', async (t) => {
  const machine = new Lan(t).machine('172.16.1.1');
  const start = (...args: string[]) => machine.start([process.execPath, rollcallBin, ...args]);
  const url = 'http://172.16.1.1:2379';
  const roles = [
    start(
      'server',
      `--data-dir=${memoryDirectory(t)}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
    ),
    start('host', `--endpoints=${url}`, '--proxy-listen-addr=172.16.1.1:23790'),
  ];

  for (const role of roles) {
    const warning = await eventually('the warning', () => /UNPROTECTED.*/.exec(role.output())?.[0]);
    t.regex(warning, /172\.16\.1\.1:2379/);
  }
});

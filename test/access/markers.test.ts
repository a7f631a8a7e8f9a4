// Plants a marker in every secret and every hidden name, visits every route with every kind of credential, and
// finds none. The routes are those of docs/reference/access.md, which routes.test.ts compares with the declared ones, so a
// new route is visited too.

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import test from 'ava';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { journalEntry, packEntry } from '../../registry/records/journal/journal-entry.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import { recordKinds } from '../../registry/records/record-kinds.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { idOf, linkedSites, peopleOf, putInstance, startHost, type Visitor } from './people.ts';
import { listedRoutes } from './table.ts';

const routesOf = (port: string): string[] =>
  listedRoutes()
    .filter(({ method, right }) => /GET|any/.test(method) && /public|read|write/.test(right))
    .filter(({ ports }) => ports.includes(port))
    .map(({ path }) => path);

/** Each kind of marker is in a name, and with `-content` in what has that name. */
const [ofCatalog, ofKeys, ofFar] = ['zzservice|zznode', 'zzkey|zzplain|zzevent|zzquery', 'zzfar'];
const everything = [ofCatalog, ofKeys, ofFar].join('|');
/** A name that is asked for as a service is listed as a missing one. */
const namesFor = (route: string) =>
  /^\/v1\/(kv|query)/.test(route) ? ['open/', 'zzkey', 'zzquery'] : ['web', 'a', 'any', 'zzservice', 'zznode', 'zzfar'];
const readAll = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';

/** With what is inside its words in base64. */
const decoded = (text: string) =>
  [text, ...(text.match(/[\w+/-]{8,}/g) ?? []).map((word) => Buffer.from(word, 'base64').toString('latin1'))].join(
    '\n',
  );

function requestsFor(route: string, keys: readonly string[]): string[] {
  const hex = (text: string) => Buffer.from(text).toString('hex');
  if (/^\/ui\/data\/key(\/|$)/.test(route)) return keys.map((key) => `${route}?key=${idOf(key)}&at=999999&earlier=all`);
  if (route.startsWith('/ui/data/keys')) {
    const folders = ['', '/rollcall/', '/rollcall/routing/', '/rollcall-join/', '/rollcall-kv/', kvRecords.prefix];
    return folders.map((prefix) => `${route}?prefix=${idOf(prefix)}&words=z&values=true`);
  }
  const paths = /[:*]/.test(route)
    ? namesFor(route).map((name) => route.replace(/[{}]/g, '').replace(/[:*]\w+/g, name))
    : [route];
  if (route.startsWith('/v1/kv'))
    return ['/v1/kv/', ...paths].flatMap((path) => [path, `${path}?recurse`, `${path}?keys`]);
  if (route.startsWith('/ui/'))
    return paths.flatMap((path) => ['', 'dc2'].map((site) => `${path}?site=${site}&at=${Date.now()}`));
  const range = route.endsWith('/range') ? `&key=${hex('/')}&end=00` : '';
  return paths.flatMap((path) => [`${path}?dc=${range}`, `${path}?dc=dc2${range}`]);
}

test('no door shows a secret, or a name that its client may not see', async (t) => {
  t.timeout(600_000);
  const { core, host, other, put, root } = await linkedSites(t);
  const people = peopleOf(core);
  const tokenFile = join(temporaryDirectory(t), 'tokens');
  writeFileSync(tokenFile, 'read a-token-of-the-file\n', { mode: 0o600 });
  const withFile = await startHost(t, core, 'zznode', `--http-token-file=${tokenFile}`);
  const boss = await people.byLink('dashboard', 'link', '--write', '--for=boss');
  for (const Name of ['web', 'zzservice'])
    await put('agent/service/register', {
      Name,
      Port: 80,
      Tags: [`${Name}-content`],
      Check: { TTL: '1h', Status: 'passing' },
    });
  // As in Consul, the tags of a service need no right to its nodes.
  await putInstance(core, 'web', 'zznode', { meta: { marker: 'zznode-content' } });
  await putInstance(other, 'zzfar', 'a', { tags: ['zzfar-content'] });
  const far = journalEntry({
    kind: 'traffic',
    event: 'errors',
    service: 'zzfar',
    name: 'zzfar-content',
    slot: 'dc2/zzfar-content',
    node: 'a',
    atMs: Date.now(),
    firstMs: Date.now(),
  });
  await core.hasJournal();
  await core.run('put', `${journalRecords.prefix}${Date.now()}`, JSON.stringify({ entries: [packEntry(far)] }));
  await core.run('service', 'rules', 'set', 'zzservice', '--balance=least');
  await put('event/fire/zzevent', 'zzevent-content');
  await put('query', { Name: 'zzquery', Token: root, Service: { Service: 'nothing' } }, 'POST');
  const lease = (await core.run('lease', 'grant', '3600')).split(' ')[1]!;
  for (const key of [`${kvRecords.prefix}open/a`, `${kvRecords.prefix}zzkey`, '/zzplain']) {
    const value = `${key.split('/').at(-1)}-content`;
    await core.run('put', `--lease=${lease}`, key, `earlier ${value}`);
    const revision = (await boss(`/ui/data/key/revision?key=${idOf(key)}`)).text;
    t.like(await boss(`/ui/data/key/save?key=${idOf(key)}&revision=${revision}`, 'POST', value), { text: '"done"' });
  }
  await boss(`/ui/data/key/save?key=${idOf(`${kvRecords.prefix}zzkey-gone`)}&revision=0`, 'POST', 'zzkey-content');
  const gone = `key=${idOf(`${kvRecords.prefix}zzkey-gone`)}`;
  t.like(
    await boss(`/ui/data/key/delete?${gone}&revision=${(await boss(`/ui/data/key/revision?${gone}`)).text}`, 'POST'),
    { text: '"done"' },
  );
  // Only the door is tested with these: the records of the product follow below.
  for (const { prefix, secrets } of recordKinds.filter(
    (kind) => kind.secrets.length > 0 && kind.prefix.startsWith('/rollcall/'),
  )) {
    await core.run(
      'put',
      `${prefix}planted`,
      JSON.stringify(Object.fromEntries(secrets.map((it) => [it, 'zzsecret']))),
    );
    await core.run('put', `${prefix}damaged`, `{"${secrets[0]}":"zzsecret"`);
  }
  const token = async (Rules: string, Datacenters: string[] = [], Local = false) => {
    const { ID } = await put('acl/policy', { Name: digestOf(Rules + Datacenters + Local), Rules, Datacenters });
    return (await put('acl/token', { Policies: [{ ID }], Local })).SecretID!;
  };
  const narrow = await token(
    'service "web" { policy = "write" } node "a" { policy = "read" } key_prefix "open/" { policy = "write" } agent "a" { policy = "read" } session "a" { policy = "read" }',
  );
  await put('agent/token/default', { Token: narrow });
  const duringOutage = await token('service "web" { policy = "read" } node "a" { policy = "read" }');
  const viewer = await people.byPassword('vera', 'viewer');
  const login = await people.visit()('/v3/auth/authenticate', 'POST', '{"name":"vera","password":"password"}');
  const certificate = (machine: typeof core, prefix: string) =>
    people.visit({ cert: machine.file(`tls/${prefix}cert.pem`), key: machine.file(`tls/${prefix}key.pem`) });
  const clients: [port: string, who: string, Visitor, hidden: string][] = [
    ['agent', 'a management token', host.visit(root), ''],
    ['agent', 'a token of the file', withFile.visit('a-token-of-the-file'), ''],
    ['agent', 'the default token', host.visit(''), everything],
    ['agent', 'an unknown token', host.visit('unknown'), everything],
    ['agent', 'a token for dc1', host.visit(await token(readAll, ['dc1'])), `${ofKeys}|zzfar-content`],
    [
      'agent',
      'a token for dc2',
      host.visit(await token(readAll, ['dc2'])),
      `${ofKeys}|zzservice-content|zznode-content`,
    ],
    ['agent', 'a local token', host.visit(await token(readAll, [], true)), `${ofKeys}|zzfar-content`],
    ['agent', 'a reader of ACLs', host.visit(await token(`${readAll} acl = "read"`)), ofKeys],
    ['server', "root's certificate", certificate(core, 'root-'), ''],
    ['server', "a host's certificate", certificate(host.machine, ''), 'zzplain'],
    ['server', 'nobody', people.visit(), everything],
    ['server', 'a link', boss, ''],
    ['server', 'a viewer', viewer, ofKeys],
    ['server', "a viewer's token", people.visit({ headers: { authorization: JSON.parse(login.text).token } }), ofKeys],
    ['server', "an operator's link", await people.byLink('access', 'grant', 'otto', 'operator', '--link'), ofKeys],
    ['server', 'an editor', await people.byPassword('edda', 'editor:open/'), everything],
    [
      'server',
      "an editor's link",
      await people.byLink('access', 'grant', 'emil', 'editor:open/', '--link'),
      everything,
    ],
  ];
  await eventually('the history', async () => (await core.run('service', 'history', 'zzservice')).includes('least'));
  const stored = await core.run('get', '--prefix', '/');
  const secrets = [
    'zzsecret',
    root,
    narrow,
    ...Array.from(stored.matchAll(/"(?:secret|digest|Token|passwordMark)":"([\w-]{16,})"/g), ([, it]) => it!),
  ];
  t.true(secrets.length > 12, 'the secrets of links, tokens, queries and sessions are found');
  const all = (await core.run('get', '--prefix', '--keys-only', '/')).split('\n').filter(Boolean);
  const keys = all.filter(
    (key, at) => /routing|sign-ins|zz|open/.test(key) || key.split('/', 4).join() !== all[at - 1]?.split('/', 4).join(),
  );

  const leaks: string[] = [];
  for (const [port, who, visit, hidden] of clients) {
    const seen = new Set<string>();
    const review = await visit(
      `/ui/data/keys/named?prefix=${idOf(kvRecords.prefix)}`,
      'POST',
      idOf(`${kvRecords.prefix}zzkey`),
    );
    if (hidden.includes('zzkey')) t.notRegex(decoded(review.text), /zzkey-content|"revision":[1-9]/, who);
    for (const path of routesOf(port).flatMap((route) => requestsFor(route, keys))) {
      const text = decoded((await visit(path)).text);
      for (const [marker] of text.matchAll(/zz(?:service|node|key|plain|event|query|far)(?:-content)?/g)) {
        // An answer may repeat what was asked.
        if (decoded(path).includes(marker)) continue;
        seen.add(marker);
        if (hidden !== '' && new RegExp(hidden).test(marker)) leaks.push(`${who} gets ${marker} at ${path}`);
      }
      // As in Consul, a client gets its own secret back.
      if (!path.includes('token/self') && secrets.some((it) => text.includes(it)))
        leaks.push(`${who} gets a secret at ${path}`);
    }
    const expected = hidden === '' ? ['zzservice', 'zznode', 'zzfar', 'zzkey'] : hidden === ofKeys ? ['zzservice'] : [];
    for (const name of expected) t.true(seen.has(`${name}-content`), `${who} sees ${name}`);
  }
  t.deepEqual([...new Set(leaks)], []);

  t.is((await host.dns.resolveSrv('web.service.consul')).length, 1);
  for (const name of ['zzservice.service', 'zznode.node', 'zzfar.service.dc2'])
    await t.throwsAsync(host.dns.resolve4(`${name}.consul`), { code: 'ENOTFOUND' });
  for (const key of keys) {
    const { stdout } = await people.runAs('vera', 'get', key);
    t.false(
      secrets.some((it) => stdout.includes(it)) || new RegExp(ofKeys).test(stdout),
      `a viewer's command reads ${key}`,
    );
  }

  await core.process.end('SIGKILL');
  await eventually('the outage', async () => (await host.visit(root)('/ui/data/stream')).text.includes('"stale"'));
  const { text } = await host.visit(duringOutage)('/ui/data/stream');
  t.regex(text, /"web"/);
  t.notRegex(text, new RegExp(everything));
});

test('the archive of `debug` has no secret and no value of a key, also while the cluster is down', async (t) => {
  t.timeout(300_000);
  const { core, host, put, root } = await linkedSites(t);
  const directory = temporaryDirectory(t);
  const joinToken = (await core.token()).slice('--join='.length);
  await put('kv/config/password', 'zzsecret');
  await core.run('put', '/plain', 'zzsecret');
  await core.run('put', '/rollcall/services/broken/one', 'zzsecret {');
  await put('query', { Name: 'query', Token: root, Service: { Service: 'web' } }, 'POST');
  const HTTP = 'http://ann:zzsecret@127.0.0.1:1/zzsecret?token=zzsecret';
  await put('agent/service/register', {
    Name: 'web',
    Port: 80,
    Meta: { password: 'zzsecret' },
    Checks: [
      { CheckID: 'ttl', TTL: '1h' },
      { HTTP, Interval: '1s', Header: { Authorization: ['zzsecret'] } },
    ],
  });
  await put('agent/check/update/ttl', { Status: 'critical', Output: 'zzsecret' });
  await eventually('the output', async () => (await core.run('service', 'list')).includes('zzsecret'));
  const stored = await core.run('get', '--prefix', '/');
  const secrets = [
    ...['zzsecret', 'PRIVATE KEY', root, joinToken.split('.').at(-1)!],
    ...Array.from(stored.matchAll(/"(?:secret|digest|Token|passwordMark)":"([\w-]{16,})"/g), ([, it]) => it!),
  ];
  const log = join(directory, 'log');
  const planted = [
    '2026-03-01T12:00:00.000Z WARN  a check has failed output=zzsecret error="connect ECONNREFUSED"',
    '{"level":"warn","ts":"2026-03-01T12:00:00.000Z","msg":"cannot read a file: zzsecret","output":"zzsecret"}',
    joinToken,
    'rollcall host: ROLLCALL_HOST_FOLLOW: "zzsecret" is not valid: expected one of all, used',
    'rollcall server: cannot listen on zzsecret.example:1: EADDRINUSE',
    'rollcall host: unexpected error: TypeError: zzsecret',
    'zzsecret',
    '    at Table.put (file:///usr/lib/rollcall/main.js:1:2)',
    "rollcall-host.service: Failed with result 'oom-kill'.",
  ];
  writeFileSync(log, [core.process.output(), host.machine.process.output(), ...planted].join('\n'));
  const debug = (name: string) =>
    runToEnd([...core.flags(), 'debug', join(directory, name), `--log=${log}`, '--dial-timeout=5s'], {
      env: { CONSUL_HTTP_ADDR: host.url, CONSUL_HTTP_TOKEN: root, ROLLCALL_HOST_WEBHOOK_URL: 'https://a/zzsecret' },
      hostSettings: () =>
        `ROLLCALL_JOIN=${joinToken}\nROLLCALL_USER=ann:zzsecret\nROLLCALL_HOST_CONSUL_ADDR=http://ann:zzsecret@a\nROLLCALL_ZONE=east\n`,
    });
  const contentOf = async (name: string) => {
    t.like(await debug(name), { exitCode: 0 });
    t.is(statSync(join(directory, name)).mode & 0o777, 0o600);
    const { stdout } = await execute('tar', ['-xOzf', join(directory, name)]);
    t.deepEqual(
      secrets.filter((it) => decoded(stdout).includes(it)),
      [],
    );
    for (const part of [
      '"east"',
      'a check has failed ECONNREFUSED',
      'WARN cannot read a file\n',
      'rollcall_agent_',
      'ROLLCALL_HOST_FOLLOW: is not valid\n',
      'cannot listen on EADDRINUSE',
      'error: TypeError\n    at Table.put',
      'oom-kill',
    ])
      t.true(stdout.includes(part), part);
    return stdout;
  };

  const whole = await contentOf('up.tar.gz');
  for (const part of ['etcd_server_has_leader 1', '"service": "web"', '"node": "a"', '"subject": "quorum"'])
    t.true(whole.includes(part), part);
  t.regex((await debug('up.tar.gz')).stderr, /EEXIST/);
  await core.process.end('SIGKILL');
  t.regex(await contentOf('down.tar.gz'), /the registry: no core node answers/);
});

test('damaged settings put no secret into an error or the archive, which is still written', async (t) => {
  t.timeout(300_000);
  const directory = temporaryDirectory(t);
  const lines = [
    'ROLLCALL_ENDPOINTS="https://127.0.0.1:1"',
    'ROLLCALL_PASSWORD="zzsecret"',
    "ROLLCALL_NODE='web-1'",
    'ROLLCALL_USER=ann:zzsecret',
    `ROLLCALL_CACERT="${directory}/ca.pem"`,
    'ROLLCALL_HOST_HTTP_TOKEN=zzsecret',
    'ROLLCALL_HOST_DATA_DIR="/var/lib/rollcall"',
    'OTHER_TOKEN=zzsecret',
    'ROLLCALL_LOG_LEVEL="info"',
    'ROLLCALL_HOST_WEBHOOK=https://a/zzsecret',
  ];
  const damages = [
    (line: string) => `${line.replace(/["']$/, '')}\n`,
    (line: string) => `${line.replace(/["']/, '')}\n`,
    (line: string) => `${line} `,
    (line: string) => `${line}\\\n`,
    (line: string) => `${line} # zzsecret\n`,
  ];
  const files = lines.flatMap((_, at) => [
    lines.slice(0, at + 1).join('\n'),
    ...damages.map((damage) => lines.map((line, n) => (n === at ? damage(line) : `${line}\n`)).join('')),
  ]);
  for (const [n, text] of [...new Set(files)].entries()) {
    const { variables } = readEnvironmentFile(text);
    for (const [way, options] of [{ hostSettings: () => text }, { env: variables }].entries()) {
      const archive = join(directory, `${n}-${way}.tar.gz`);
      const agent = { CONSUL_HTTP_ADDR: '127.0.0.1:1', ...options.env };
      const flags = ['--log=/dev/null', '--timeout=1s', '--dial-timeout=20ms', '--command-timeout=20ms'];
      const result = await runToEnd(['debug', archive, ...flags], { ...options, env: agent });
      t.is(result.exitCode, 0, text);
      t.notRegex(gunzipSync(readFileSync(archive)) + result.stdout + result.stderr, /zzsecret/, text);
      t.notRegex((await runToEnd(['get', 'a', ...flags.slice(2)], options)).stderr, /zzsecret/, text);
    }
  }
});

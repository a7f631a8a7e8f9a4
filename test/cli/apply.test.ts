// `apply` and `export` on a secured core node, as root and as a user with the role deployer.

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runVerb } from '../../cli/main.ts';
import type { withCalls } from '../../common/client/with-calls.ts';
import { execute, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { confirmed, guardedSite, sighting } from './intentions/guarded-site.ts';
import { recordedEnvironment, runToEnd } from './verb-run.ts';

let site: Awaited<ReturnType<typeof guardedSite>>;
const teardowns: (() => unknown)[] = [];
const scope = { teardown: (end: () => unknown) => void teardowns.unshift(end) };

test.before(async () => {
  site = await guardedSite(scope);
  await site.put('services/web/a', { address: '127.0.0.1', port: 1, tags: ['stable', '10'] });
  await site.put('services/web/b', { address: '127.0.0.1', port: 2, tags: ['canary', '2'] });
});

test.beforeEach(() => site.core.run('del', '--prefix', '/rollcall/routing/'));

test.after.always(async () => {
  for (const end of teardowns) await end();
});

const apply = (stdin: string, flags = '') => site.run(`apply -f - ${flags}`.trim(), { stdin });
const exported = async (flags = '') => (await site.run(`export ${flags}`.trim())).stdout;
const stored = async (path: string) =>
  (await site.core.run('get', '--print-value-only', `/rollcall/routing/${path}`)).trim();
/** With their revisions. */
const records = async () =>
  JSON.parse(await site.core.run('get', '--prefix', '/rollcall/routing/', '-w', 'json')).kvs ?? [];

const example = `services:
  db:
    rules: {unmatched-timeout: 1s}
    intention: {mode: log, allow: [billing, 10.9.0.0/24]}
  web:
    split: {canary: 5}
    policy: {prefer-zone: true}
`;

test.serial('a dry run prints the differences that a real run then stores', async (t) => {
  const lines = [
    'rules of db: unmatched-timeout 1s',
    'intention of db: mode log, allowed billing, allowed 10.9.0.0/24',
    'rules of web: split canary=5',
    'policy of web: prefer-zone true',
  ].join('\n');
  t.like(await apply(example, '--dry-run'), { exitCode: 0, stdout: `${lines}\n2 services would change\n` });
  t.like(await apply(example, '--dry-run --exit-code'), { exitCode: 1 });
  t.like(await apply(example, '--dry-run --detailed-exit-code'), { exitCode: 2 });
  for (const flags of [
    '',
    '--dry-run --exit-code',
    '--dry-run -w nope',
    '--dry-run --nope',
    '--dry-run -f /nonexistent',
    '--dry-run --file=',
  ])
    t.like(await apply(example, `--detailed-exit-code ${flags}`.trim()), { exitCode: 1 }, flags);
  t.deepEqual(await records(), []);
  t.deepEqual(await apply(example), { exitCode: 0, stdout: `${lines}\n2 services changed\n`, stderr: '' });
  t.is(await stored('rules/web'), '{"split":[{"tag":"canary","percent":5}]}');
  t.like(await site.stored(), { mode: 'log', callers: ['billing'], networks: ['10.9.0.0/24'] });
  t.like(await apply(example, '--dry-run --exit-code'), { exitCode: 0, stdout: 'no differences\n' });
  t.like(await apply(example, '--dry-run --detailed-exit-code'), { exitCode: 0 });
});

test.serial('applying an export writes nothing, whatever the commands have stored', async (t) => {
  for (const line of [
    'service rules set * --idle-timeout 1h30m --tag-header off --max-connections 7 --balance header:X-User',
    'service rules set no --hedge-after 1.5ms --slow-start 0 --proxy-protocol off',
    'service split web 10=0.25 2=1 1.10=0 <<=0 null=0 a:b#=0 1e3=0 0x1=0',
    'service policy set web',
    'service policy set 123 --prefer-zone --min-instances 2 --failback-after 0 --warning last',
    'intention mode db log',
    'intention allow fd00::/64 db',
    'intention allow true db --force',
  ])
    t.like(await site.run(line), { exitCode: 0 }, line);
  await site.put('routing/rules/future', { ofNewerRelease: 1 });
  const before = await records();
  for (const format of ['', '-w json'])
    t.like(await apply(await exported(format), '--prune'), { exitCode: 0, stdout: 'no differences\n' });
  t.deepEqual(await records(), before);

  const file = await exported();
  await site.core.run('del', '--prefix', '/rollcall/routing/');
  t.like(await apply(file), { exitCode: 0 });
  t.is(await exported(), file);
});

test.serial('a section replaces the stored one, and only --prune removes the others', async (t) => {
  await apply(example);
  await site.put('routing/rules/web', { newer: 1, balance: 'least', split: [{ tag: 'canary', percent: 20 }] });
  const file = 'services: {web: {rules: {idle-timeout: 5m}}}';
  t.regex((await apply(file)).stdout, /^rules of web: idle-timeout 5m, balance removed \(was least\)\n1 service/);
  t.is(await stored('rules/web'), '{"newer":1,"split":[{"tag":"canary","percent":20}],"idleTimeoutMs":300000}');
  t.is((await records()).length, 4);
  t.regex((await apply(file, '--prune --timeout 10ms')).stdout, /\n2 services changed/);
  t.is(await exported(), 'services:\n  web:\n    rules:\n      idle-timeout: 5m\n');
});

test.serial('an empty file never prunes, also among others and in a subdirectory', async (t) => {
  await apply(example);
  const before = await records();
  for (const text of ['', '# nothing\n', 'services:\n', 'services: {}', '{}', 'services:\n  web:\n'])
    t.like(await apply(text, '--prune --force'), { exitCode: 1 }, text);
  const directory = temporaryDirectory(scope);
  mkdirSync(join(directory, 'team'));
  writeFileSync(join(directory, 'README.md'), 'not settings');
  writeFileSync(join(directory, 'db.yaml'), example.split('  web:')[0]!);
  writeFileSync(join(directory, 'team/web.yml'), '');
  t.regex((await site.run(`apply -f ${directory} --prune`)).stderr, /web.yml has no service, and an empty file never/);
  writeFileSync(join(directory, 'team/web.yml'), `services:\n  web:${example.split('  web:')[1]}`);
  t.like(await site.run(`apply -f ${directory} --prune`), { exitCode: 0, stdout: 'no differences\n' });
  rmSync(join(directory, 'team/web.yml'));
  t.regex((await site.run(`apply -f ${directory} --prune`)).stderr, /team has no service, and an empty file never/);
  rmSync(join(directory, 'team'), { recursive: true });
  symlinkSync('gone', join(directory, 'team'));
  t.regex((await site.run(`apply -f ${directory} --prune`)).stderr, /team has no service, and an empty file never/);
  t.deepEqual(await records(), before);
});

test.serial('a file that is cut after any line is refused, or names all that it removes', async (t) => {
  await apply(
    `services:
  db: {intention: {mode: enforce, allow: [billing, report]}, rules: {balance: least, idle-timeout: 1m}}
  web: {split: {canary: 5, stable: 95}, policy: {prefer-zone: true, warning: last}}`,
    '--force',
  );
  const lines = (await exported()).split('\n');
  for (const flags of ['--force', '--force --prune']) {
    for (let length = 1; length < lines.length; length++) {
      const cut = `${lines.slice(0, length).join('\n')}\n`;
      const { exitCode, stdout } = await apply(cut, `${flags} --dry-run -w json`);
      if (/(?::|mode: enforce)\n$/.test(cut)) t.is(exitCode, 1, cut);
      for (const { after, before, kind, text } of exitCode === 0 ? JSON.parse(stdout).changes : []) {
        t.regex(text, /removed|revoked|\(was /, cut);
        if (kind === 'intention' && after !== null) t.deepEqual(after.callers, before.callers.slice(0, 1), cut);
      }
    }
  }
});

test.serial('only "allow: []" empties a list, and a revoked caller of the last day is named', async (t) => {
  const intention = (fields: string) => `services: {db: {intention: {${fields}}}}`;
  t.like(await apply(intention('mode: log')), { exitCode: 0 });
  await apply(intention('allow: [billing, 127.0.3.1, 10.9.0.0/24]'));
  for (const flags of ['', '--force', '--prune'])
    t.regex((await apply(intention('mode: log'), flags)).stderr, /"allow" is missing.*\n.*nothing has changed\n/);
  await site.report('db-1', { seen: [sighting('address', '127.0.3.1')] });
  t.teardown(() => site.report('db-1'));
  const use = { name: 'db', how: 'dns', lastMs: Date.now(), caller: { service: 'billing', evidence: 'token' } };
  await site.put('usage/callers/app-1~host', { datacenter: 'dc1', sinceMs: 1, writtenMs: Date.now(), uses: [use] });
  t.teardown(() => site.core.run('del', '--prefix', '/rollcall/usage/callers/'));
  for (const flags of ['--dry-run', '']) {
    const { exitCode, stderr } = await apply(intention('allow: []'), flags);
    t.is(exitCode, 0);
    t.deepEqual(stderr.match(/(?<=this revokes )[^,]+/g), ['billing', '127.0.3.1']);
  }
  t.like(await site.stored(), { callers: [], networks: [] });
});

test.serial('the order of a split is that of a list, and never that of a mapping', async (t) => {
  const split = (shares: string) => `services: {web: {split: ${shares}}}`;
  for (const shares of ['{stable: 50, 10: 0, 2: 5}', '{2: 5, 10: 0, stable: 50}']) {
    await site.core.run('del', '--prefix', '/rollcall/routing/');
    const { stderr, stdout } = await apply(split(shares), '--force');
    t.regex(stdout, /split 10=0 2=5 stable=50\n/);
    t.regex(stderr, /an instance has the tags 10, stable, and belongs to 10/);
  }
  t.regex((await apply(split('[{stable: 50}, {10: 0}, {2: 5}]'))).stdout, /split stable=50 10=0 2=5 /);
  t.is((await apply(split('{2: 5, 10: 0, stable: 50}'))).stdout, 'no differences\n');
  const before = await stored('rules/web');
  for (const format of ['', '-w json']) {
    const file = await exported(format);
    await site.core.run('del', '--prefix', '/rollcall/routing/');
    await apply(file);
    t.is(await stored('rules/web'), before);
  }
});

test.serial('an export that cannot be read back says so', async (t) => {
  await site.put('routing/policies/web', { minInstances: 2 });
  t.regex((await site.run('export')).stderr, /"rollcall apply" cannot read this back.*min-instances/);
  await site.core.run('put', '/rollcall-kv/data//slash', 'a');
  t.regex((await site.run('kv export')).stderr, /"rollcall kv import" cannot read this back.*begins with a slash/);
});

test.serial('one failed check stops all writes, and names its line', async (t) => {
  const withRule = (more: string) => `services:\n  a:\n    rules: {balance: least}\n${more}`;
  for (const [more, cause] of [
    ['  web:\n    split: {canry: 5}', /input:5: services.web.split: no instance has the tag "canry"/],
    ['  web:\n    split: {canary: 0, stable: 0}', /:5: .*hides every available instance of web/],
    ['  "*":\n    split: {canary: 0, stable: 0}', /:5: .*hides every available instance of web/],
    ['  web:\n    policy: {failover: [mars]}', /:5: services.web.policy: unknown datacenter "mars"/],
    ['  db:\n    intention: {mode: enforce, allow: billing}', /:5: .*nobody has observed the callers of db/],
  ] as const) {
    const { exitCode, stderr } = await apply(withRule(more));
    t.is(exitCode, 1);
    t.regex(stderr, cause);
  }
  t.deepEqual(await records(), []);
  t.like(await apply(withRule('  web:\n    split: {canry: 5}'), '--force'), { exitCode: 0 });
});

test.serial('a service does not lose its split to one of * that hides all its instances', async (t) => {
  await apply('services: {web: {split: {canary: 5}}, "*": {split: {canary: 0, stable: 0}}}');
  t.regex((await apply('services: {web: {split: {}}}')).stderr, /it has that of '\*' \(canary=0 stable=0\)/);
  const { stdout } = await apply('services: {web: {split: {}}, "*": {split: {}}}');
  t.regex(stdout, /^rules of \*: split removed.*\nrules of web: split removed/);
});

test.serial('enforce is refused while it would cut a caller, and is never left by an omission', async (t) => {
  const intention = (fields: string) => `services: {db: {intention: {${fields}}}}`;
  await apply(intention('allow: [billing]'));
  await site.report('db-1', { seen: [sighting('address', '127.0.3.1')] });
  t.teardown(() => site.report('db-1'));
  const before = await records();
  t.regex((await apply(intention('mode: enforce, allow: [billing]'))).stderr, /enforce would cut 127.0.3.1 \(app-2\)/);
  t.regex((await apply(intention('mode: enforce, allow: [report]'))).stderr, /whether billing still calls db/);
  t.deepEqual(await records(), before);

  t.like(await apply(intention('mode: enforce, allow: [billing, report]')), { exitCode: 0 });
  t.regex((await apply(intention('allow: [billing, report]'), '--force')).stderr, /say which mode you want/);
  t.regex(
    (await apply(intention('mode: enforce, allow: [biling]'))).stderr,
    /declares the caller "biling".*\n.*nothing/,
  );
  t.regex((await apply('services: {web: {}}', '--prune')).stderr, /--prune: .*everybody can call db/);
  t.like(await site.stored(), { mode: 'enforce', callers: ['billing', 'report'] });
});

test.serial('a host that does not confirm an intention fails the run, although the change is stored', async (t) => {
  await site.report('db-1', { confirmed: confirmed(1) });
  t.teardown(() => site.report('db-1'));
  const { exitCode, stderr } = await apply(example, '--timeout 10ms');
  t.is(exitCode, 1);
  t.regex(stderr, /db-1 has not confirmed.*\nError: all changes are stored/);

  const enforced = example.replace('mode: log', 'mode: enforce');
  await apply(enforced, '--force --timeout 10ms');
  t.like(await apply(enforced, '--timeout 10ms'), { exitCode: 1, stdout: 'no differences\n' });
  await site.report('db-1');
  t.deepEqual(await apply(enforced), { exitCode: 0, stdout: 'no differences\n', stderr: '' });
});

test.serial('a deployer changes its own services, and an operator no policy or intention', async (t) => {
  await site.core.run('auth', 'passwords', 'on');
  const as = async (name: string, ...roles: string[]) => {
    await site.run(`access grant ${name} ${roles.join(' ')} --password-stdin`, { stdin: 'secret\n' });
    const flags = site.core.flags().filter((it) => !/^--(cert|key)/.test(it));
    return (line: string, stdin = '') => runToEnd([...flags, `--user=${name}:secret`, ...line.split(' ')], { stdin });
  };
  const [ci, half, operator] = [
    await as('ci', 'deployer:web', 'deployer:db'),
    await as('half', 'deployer:db'),
    await as('op', 'operator'),
  ];
  t.regex(
    (await half('apply -f -', example)).stderr,
    /:7: .*permission denied; "rollcall access grant USER deployer:web"/,
  );
  t.regex((await operator('apply -f -', example)).stderr, /:4: services.db.intention: permission denied/);
  t.regex((await operator('service policy set web')).stderr, /access grant USER deployer:web/);
  t.like(await operator('apply -f - --dry-run', example), { exitCode: 0 });
  t.deepEqual(await records(), []);
  t.like(await ci('apply -f -', example), { exitCode: 0, stderr: '' });
  t.is((await ci('export')).stdout, await exported());
  t.regex((await half('apply -f - --prune', example.split('  web:')[0])).stderr, /--prune: .*deployer:web/);

  const failover = (name: string) => `services: {web: {policy: {failover: [${name}]}}}`;
  const verdicts = (name: string) =>
    Promise.all([
      apply(failover(name), '--dry-run'),
      ci('apply -f - --dry-run --force', failover(name)),
      ci(`service policy set db --failover ${name}`),
    ]).then((results) => results.map(({ exitCode }) => exitCode));
  t.deepEqual(await verdicts('dc2'), [1, 1, 1]);
  await site.run('datacenter add dc2 --urls http://127.0.0.1:1 --dial-timeout 100ms --command-timeout 2s');
  t.deepEqual(await verdicts('dc2'), [0, 0, 0]);
  t.deepEqual(await verdicts('dc-tow'), [1, 1, 1]);
  await site.run('datacenter remove dc2');
  t.deepEqual(await verdicts('dc2'), [1, 1, 1]);
  // As after an upgrade: a stored policy has the name, and no names are published.
  await site.core.run('del', '/rollcall/registry/datacenters');
  t.like(await ci('apply -f -', failover('dc2')), { exitCode: 0 });
});

test.serial('a concurrent change ends the run and stays, and the next run does the rest', async (t) => {
  const names = Array.from({ length: 2_000 }, (_, n) => `s${1000 + n}`);
  const file = join(temporaryDirectory(scope), 'many.yaml');
  writeFileSync(file, `services:\n${names.map((name) => `  ${name}:\n    rules: {balance: least}\n`).join('')}`);
  const { complaints, environment } = recordedEnvironment();
  const openClient: typeof environment.openClient = (options) => {
    const client = environment.openClient(options);
    const txn = client.txn.bind(client);
    let hasDisturbed = false;
    return Object.assign(client, {
      async txn(request, call) {
        const response = await txn(request, call);
        if (response.succeeded && request.success[0]?.requestPut && !hasDisturbed) {
          hasDisturbed = true;
          await site.run('service split s2000 old=0');
        }
        return response;
      },
    } satisfies Parameters<typeof withCalls>[1]);
  };
  t.is(await runVerb([...site.core.flags(), 'apply', '-f', file], { ...environment, openClient }), 1);
  t.regex(complaints(), /somebody else has just changed s2000; 992 of 2000 services are known to be stored/);
  t.regex((await site.run(`apply -f ${file}`)).stdout, /\n1008 services changed\n$/);
  t.is(await stored('rules/s2000'), '{"split":[{"tag":"old","percent":0}],"balance":"least"}');
});

test.serial('a reader that leaves early neither stops a run nor hides its exit code', async (t) => {
  const file = join(temporaryDirectory(scope), 'piped.yaml');
  writeFileSync(
    file,
    `services:\n${Array.from({ length: 300 }, (_, n) => `  s${n}: {rules: {balance: least}}\n`).join('')}`,
  );
  const piped = async (...flags: string[]) => {
    const command = [process.execPath, rollcallBin, ...site.core.flags(), 'apply', '-f', file, ...flags];
    return (await execute('bash', ['-c', 'set -o pipefail; "$@" | true', '-', ...command])).code;
  };
  t.is(await piped('--dry-run', '--detailed-exit-code'), 2);
  t.is(await piped(), 0);
  t.is((await records()).length, 300);
});

test.serial('an unreadable record fails an export, and only --force replaces it', async (t) => {
  await site.put('routing/rules/web', { balance: 'sideways' });
  t.like(await site.run('export'), { exitCode: 1 });
  const file = 'services: {web: {rules: {balance: least}}}';
  t.regex((await apply(file)).stderr, /which cannot be read: field balance/);
  t.like(JSON.parse((await apply(file, '--force -w json')).stdout).changes, [
    { service: 'web', after: { balance: 'least' } },
  ]);
});

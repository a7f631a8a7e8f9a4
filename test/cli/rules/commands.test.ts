// `service rules`, `service split` and the commands that show rules, on a joined cluster with one host.

import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { toRead } from '../../../access/acl/rights.ts';
import { visibleValue } from '../../../access/acl/visible-records.ts';
import { batchKey, journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { rulesRecords } from '../../../registry/records/routing/service-rules.ts';
import { splitRefusals, splitWarnings } from '../../../registry/resolve/split-review.ts';
import { eventually } from '../../harness/eventually.ts';
import { foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { runToEnd } from '../verb-run.ts';
import { tagged } from './tagged-instance.ts';

let core: Machine;
let host: Machine;
const teardowns: (() => unknown)[] = [];

test.before(async () => {
  const scope = { teardown: (end: () => unknown) => void teardowns.unshift(end) };
  [core] = await foundCluster(scope, 1);
  host = await (await hostNode(scope, 'host-a')).start(await core.token());
});

test.after.always(async () => {
  for (const end of teardowns) await end();
});

const run = (line: string, flags = core.flags()) => runToEnd([...flags, ...line.split(' ')]);
const ok = (line: string) => core.run(...line.split(' '));
const stored = async (name: string) => (await ok(`get --print-value-only ${rulesRecords.prefix}${name}`)).trim();
const register = (path: string, port: number, ...tags: string[]) =>
  ok(`put /rollcall/services/${path} ${JSON.stringify({ address: '127.0.0.1', port, tags })}`);

test.serial('a change keeps all that it does not name, and the last one deletes the key', async (t) => {
  await ok(`put ${rulesRecords.prefix}db {"future":1}`);
  const { stderr, stdout } = await run('service rules set DB --unmatched-timeout 1s --balance least');
  t.is(stdout, 'rules of db: unmatched-timeout 1s, balance least\n');
  t.regex(stderr, /at a drain/);
  await ok('service split db old=0');
  await ok('service split db new=5% --force');
  await ok('service rules unset db --balance -w json');
  t.is(await stored('db'), '{"future":1,"unmatchedTimeoutMs":1000,"split":[{"tag":"new","percent":5}]}');

  await ok('service split last old=0');
  await ok('service split last --remove');
  t.is(await stored('last'), '');
});

test.serial('concurrent commands all take effect, and the history has each with its author', async (t) => {
  const flags = ['connect', 'response', 'idle', 'frozen', 'unmatched'].map((name) => `--${name}-timeout`);
  await Promise.all(Array.from({ length: 20 }, (_, n) => ok(`service rules set busy ${flags[n % 5]} ${n + 1}s`)));
  t.is(Object.keys(JSON.parse(await stored('busy'))).length, 5);
  const entry = /rules-changed +service busy .*-timeout \d+s.* on \S+$/gm;
  await eventually('20 entries', async () => (await run('service history busy')).stdout.match(entry)?.length === 20);
});

test.serial('bad input names its cause and changes nothing', async (t) => {
  await register('bad/a', 1, 'blue', 'v1');
  const causes = {
    'rules set bad --idle-timeout 5': /"5" is not valid.*with its unit/,
    'rules set bad --idle-timeout': /needs a value/,
    'rules set bad --idle-timeut 5s': /did you mean --idle-timeout/,
    'rules unset bad --idle-timeout 5s': /unexpected value/,
    'split bad blue=60 green=50': /add up to 110/,
    'split bad blue=101': /from 0 to 100/,
    'split bad blue=5,green=0': /one TAG=PERCENT in each/,
    'split bad bleu=5': /no instance has the tag "bleu" \(available tags: blue, v1\)/,
    'split bad blue=5 v1=5': /belong to "blue", which is listed first/,
    'split bad blue=0': /hides every available instance of bad/,
    'split * blue=0': /hides every available instance of bad/,
    'split bad --watch 1m': /--watch needs/,
  };
  for (const [line, cause] of Object.entries(causes)) {
    const { exitCode, stderr } = await run(`service ${line}`);
    t.not(exitCode, 0, line);
    t.regex(stderr, cause);
  }
  t.deepEqual([await stored('bad'), await stored('*')], ['', '']);
  t.regex((await run('service split bad bleu=0')).stderr, /^Warning: bleu=0 hides nothing/);
  t.regex((await run('service rules set bad --tag-header X-V')).stderr, /--protocol http/);
  t.is((await run('service rules set bad --tag-header X-V --protocol http')).stderr, '');
});

test.serial('a canary can be hidden while the others have a warning, which then count as available', async (t) => {
  await register('warm/new', 1, 'canary');
  await ok(`put /rollcall/services/warm/old ${JSON.stringify({ address: '127.0.0.1', port: 2, status: 'warning' })}`);
  await ok('service policy set warm --warning skip');
  t.regex((await run('service split warm canary=0')).stderr, /hides every available instance of warm/);
  await ok('service policy remove warm');
  t.like(await run('service split warm canary=0'), { exitCode: 0 });
  t.regex(await ok('service resolve warm'), /^127\.0\.0\.1:2\b/);
  t.like(await run('service wait warm old --timeout=0s'), { exitCode: 0 });
});

test.serial("rules of '*' are marked, and a removal does not expose a split that hides everything", async (t) => {
  await register('own/a', 1, 'old');
  await ok('service split own old=100');
  await ok('service split * old=0');
  await ok('service rules set * --idle-timeout 5m');
  t.regex(await ok('service rules show own'), /own +idle-timeout +5m +\*\nown +split +old=100 +own\n/);
  t.deepEqual(JSON.parse(await ok('service rules show own -w json'))[0].inherited, ['idleTimeoutMs']);
  for (const line of ['split own --remove', 'rules remove own']) {
    t.regex((await run(`service ${line}`)).stderr, /^Error: .*hides every available instance/);
  }
  await ok('service rules remove *');
});

test.serial('explain and resolve follow a split, and other commands still see hidden instances', async (t) => {
  await register('web/b', 1, 'blue');
  await register('web/g', 2, 'green');
  await ok('service split web green=100 blue=0');
  t.is(await ok('service resolve web'), '127.0.0.1:2\n');
  t.is(await ok('service resolve web --tag blue'), '127.0.0.1:1\n');
  t.regex(await ok('explain web'), /1 of 2 available.*NOT AVAILABLE\n {2}hidden by the split.*rules: split green=100/s);
  t.like(JSON.parse(await ok('explain web -w json')).instances[0], { hiddenBy: 'blue', verdict: { isServing: false } });
  t.notRegex(await ok('service show web -w json'), /isHidden/);
  await ok('del /rollcall/services/web/g');
  await ok('service wait web');
  t.regex(await ok('explain'), /web +down +0\/1 .*the split hides every/);
  t.regex(await ok('service list'), /web +0 +1 .*the split hides every/);
});

test.serial('doctor reports unreadable rules, hidden services and old hosts; only remove repairs', async (t) => {
  await ok(`put ${rulesRecords.prefix}torn {`);
  await ok('put /rollcall/answering/dns-on-old~1 {"name":"old-dns","revision":1,"remotes":[]}');
  await register('dark/a', 1, 'blue');
  await ok('service split dark blue=0 --force');
  const { stdout } = await run('doctor');
  for (const text of [/torn cannot be read/, /every available instance of dark/, /: old-dns\n/]) t.regex(stdout, text);
  t.regex((await run('service rules set torn --balance least')).stderr, /cannot be read.*rules remove torn/);
  t.is(await stored('torn'), '{');
  await ok('service rules remove torn');
  t.is(await stored('torn'), '');
});

test.serial('a host may not change rules, and its users see them through the agent', async (t) => {
  await ok('service split seen old=0');
  for (const line of ['rules set seen --balance least', 'split seen --remove', 'rules remove seen']) {
    const { stderr } = await run(`service ${line}`, host.flags('client.env'));
    t.regex(stderr, /permission denied.*grant-permission ROLE readwrite --prefix \/rollcall\/routing\/rules\//);
  }
  const hostSettings = (): never => {
    throw Object.assign(new Error('EACCES'), { code: 'EACCES' });
  };
  for (const line of ['service rules show seen', 'service split seen']) {
    t.is((await runToEnd(line.split(' '), { hostSettings, agent: host.endpoint })).stdout, await ok(line));
  }
});

test('instances of a fallback count as available, with a warning', (t) => {
  const instances = [tagged('blue'), { ...tagged('green'), datacenter: 'dc2' }];
  const [canary, away] = [[{ tag: 'green', percent: 5 }], [{ tag: 'blue', percent: 0 }]];
  t.deepEqual([...splitRefusals(canary, instances), ...splitRefusals(away, instances)], []);
  t.regex(splitWarnings(canary, instances).join(), /green gets no traffic/);
  t.regex(splitWarnings(away, instances).join(), /clients go to dc2/);
});

test("a token sees the changes of rules for its services and for '*'", (t) => {
  const entries = ['web', 'db', '*'].map((name) =>
    journalEntry({ atMs: 1, kind: 'rules', event: 'rules-changed', name, service: name }),
  );
  const kv = { key: Buffer.from(batchKey(1)), value: Buffer.from(journalRecords.format({ through: 1, entries })) };
  t.deepEqual(
    journalRecords.parse(visibleValue((need) => isDeepStrictEqual(need, toRead('service', 'web')), kv)!).entries,
    [entries[0], entries[2]],
  );
});

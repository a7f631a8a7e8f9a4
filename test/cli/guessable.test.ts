// What lets people guess the commands: the help, other spellings, hints, and the profile.

import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { helpTexts } from '../../bin/help-texts.ts';
import { aliases } from '../../cli/aliases.ts';
import { isEtcdctls, matching } from '../../cli/command-names.ts';
import { examples } from '../../cli/examples.ts';
import { runVerb } from '../../cli/main.ts';
import { globalOptions } from '../../cli/settings/global-options.ts';
import { groupNames, loadVerbs, verbNames } from '../../cli/verbs.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { parseFlags } from '../../common/config/flags.ts';
import { isDestructive, nearestName } from '../../common/config/nearest.ts';
import { execute, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { startCoreNode } from './core-node.ts';
import { recordedEnvironment, runToEnd } from './verb-run.ts';

const verbs = await loadVerbs();

const texts = await helpTexts();

test('the overview fits on one screen, begins with everyday work, and names every command', (t) => {
  const lines = texts.get('')!.split('\n');
  t.true(lines.length <= 40 && lines.every((line) => line.length <= 100), texts.get(''));
  t.regex(texts.get('')!, /Everyday work:\n {2}status /);
  for (const name of texts.keys()) t.regex(texts.get('')!, new RegExp(` ${name.split(' ')[0]}`));
  t.regex(texts.get('server')!, /\n\nMost used:\n +--init/);
});

test('each of our own commands has an example, whose flags exist', (t) => {
  const own = [...texts].filter(([name]) => name !== '' && !groupNames.includes(name) && !isEtcdctls(name));
  for (const [name, text] of own) {
    t.regex(text, new RegExp(`\nExamples?:\n {2}rollcall ${name}`), name);
    const verb = verbs.find((each) => each.name === name);
    for (const example of examples[name] ?? []) {
      const words = example.split(' -- ')[0]!.split(' ');
      if (verb) t.notThrows(() => parseFlags({ ...verb.options, ...globalOptions }, words, 'mixed'), name);
      else if (name !== 'sync')
        for (const flag of words.filter((word) => word.startsWith('--'))) t.true(text.split(flag).length > 2, flag);
    }
  }
});

test('the program prints the same help from its file as from its code', async (t) => {
  const rollcall = async (...argv: string[]) => (await execute(process.execPath, [rollcallBin, ...argv])).stdout;
  t.is(await rollcall(), texts.get('')!);
  t.is(await rollcall('help', 'service', 'drain'), texts.get('service drain')!);
  t.is(await rollcall('service', 'drain', 'web', '--help'), texts.get('service drain')!);
  t.is(await rollcall('server', '--name=a', '--help'), texts.get('server')!);
});

test("only etcdctl's commands can be abbreviated, and every alias leads to a command", (t) => {
  const meaning = (typed: string) => [...new Set(matching(verbNames, typed.split(' ')))].join();
  for (const [typed, name] of Object.entries({ p: 'put', 'member l': 'member list' })) t.is(meaning(typed), name);
  for (const typed of ['ex', 'doc', 'stat', 'node f', 'service s']) t.is(meaning(typed), '', typed);
  for (const [alias, name] of aliases) t.is(meaning(alias), name);
});

test('a guess is never destructive, whatever letter is mistyped', (t) => {
  const names = verbs.map(({ name }) => name);
  for (const name of names) {
    for (let at = 0; at < name.length; at++) {
      const guess = nearestName(`${name.slice(0, at)}x${name.slice(at + 1)}`, names);
      t.false(isDestructive(guess ?? ''), guess);
    }
  }
  t.is(nearestName('service lst', names), 'service list');
});

test("Consul's commands get their equivalent", async (t) => {
  for (const [typed, hint] of [
    ['intention create web db', /use "rollcall intention allow CALLER SERVICE"/],
    ['catalog nodes', /use "rollcall node list"/],
    ['operator raft list-peers', /use "rollcall member list"/],
    ['join 10.0.0.1', /host --join TOKEN/],
    ['cert list', /"rollcall cert --help" lists/],
    ['service lst', /did you mean "service list"/],
    ['kv put a -5', /write "--" before/],
    ['service list -o json', /-w json/],
  ] as const)
    t.regex((await execute(process.execPath, [rollcallBin, ...typed.split(' ')])).stderr, hint);
});

test('splits can be listed, shown and removed, and a drain warns of the last instance', async (t) => {
  t.timeout(120_000);
  const endpoint = await startCoreNode(t);
  const run = (...argv: string[]) => runToEnd([`--endpoints=${endpoint}`, ...argv]);
  for (const id of ['a', 'b']) {
    const instance = { id, node: `host-${id}`, address: '127.0.0.1', port: 80, tags: [id] };
    await run('put', `/rollcall/services/web/${id}`, JSON.stringify(instance));
  }
  await run('service', 'split', 'web', 'a=5');
  t.regex((await run('service', 'split', 'list')).stdout, /^web +a=5$/m);
  t.deepEqual(await run('service', 'split', 'show', 'web'), await run('service', 'split', 'web'));
  t.like(await run('service', 'split', 'remove', 'web'), { exitCode: 0 });
  t.is((await run('service', 'split', 'list', '-w', 'json')).stdout, '[]\n');
  t.like(JSON.parse((await run('node', 'show', 'host-a', '-w', 'json')).stdout), { instances: [{ id: 'a' }] });

  t.notRegex((await run('service', 'drain', 'web', 'a')).stderr, /last available/);
  t.regex((await run('node', 'drain', 'host-b')).stderr, /last available instance of web/);
  const status = await run('status');
  t.regex(status.stdout, /0 ok, 0 failing, 1 drained\n {2}web +DRAINED +0 of 2/);
  t.is(status.exitCode, 1);
});

test('a change says which of its warnings it could not look for', async (t) => {
  t.timeout(120_000);
  const endpoints = `--endpoints=${await startCoreNode(t)}`;
  const instance = { id: 'a', node: 'host-a', address: '127.0.0.1', port: 80, tags: ['a'] };
  await runToEnd([endpoints, 'put', '/rollcall/services/web/a', JSON.stringify(instance)]);
  const complaintsOf = async (line: string, isLost: (key: string, hasWritten: boolean) => boolean) => {
    const { complaints, environment } = recordedEnvironment();
    let hasWritten = false;
    const openClient = (options) => {
      const client = networkClient(options);
      const { range, txn } = client;
      return Object.assign(client, {
        range: (request, call) =>
          isLost(request.key.toString(), hasWritten) ? Promise.reject(new Error('lost')) : range(request, call),
        txn: (request, call) => txn(request, call).finally(() => (hasWritten = true)),
      });
    };
    await runVerb([endpoints, ...line.split(' ')], { ...environment, openClient });
    return complaints();
  };

  const ofSplit = await complaintsOf('service split web a=100', (key) => key.startsWith('/rollcall/usage/'));
  const ofDrain = await complaintsOf(
    'service drain web a --timeout=1s',
    (key, hasWritten) => hasWritten && key.includes('/services/'),
  );

  t.regex(ofSplit, /unknown whether all clients obey the rules: .*lost/);
  t.regex(ofDrain, /unknown whether other instances are left: .*lost/);
});

test('the profile names the cluster until a command names another, and keeps its password to itself', async (t) => {
  t.timeout(120_000);
  const [saved, other] = await Promise.all([startCoreNode(t), startCoreNode(t)]);
  const env = { XDG_CONFIG_HOME: temporaryDirectory(t) };
  const path = join(env.XDG_CONFIG_HOME, 'rollcall/profile.env');
  const run = (...argv: string[]) => runToEnd(argv, { env });
  for (const argv of [
    ['user', 'add', 'root:a"$b'],
    ['auth', 'enable'],
  ])
    await run(`--endpoints=${saved}`, ...argv);

  t.like(await run('profile', 'save', `--endpoints=${saved}`, '--user=root:a"$b'), { exitCode: 0 });
  t.is(statSync(path).mode & 0o777, 0o600);
  t.like(await run('put', 'key', 'saved'), { exitCode: 0, stderr: '' });
  t.like(await run('get', 'key', `--endpoints=${other}`), { exitCode: 0, stdout: '', stderr: '' });
  t.regex((await run('get', 'key', '--user=root:wrong')).stderr, /authentication failed/);
  t.notRegex((await run('profile', 'show', '-w', 'json')).stdout, /\$b/);

  mkdirSync(join(env.XDG_CONFIG_HOME, 'rollcall'), { recursive: true });
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^ROLLCALL_ENDPOINTS.*\n/, ''));
  t.regex((await run('get', 'key')).stderr, /profile\.env: ROLLCALL_ENDPOINTS is missing/);
  await run('profile', 'remove');
  t.like(await run('profile', 'show'), { exitCode: 1 });
});

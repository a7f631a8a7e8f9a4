// The `kv` verbs: beside a real Consul, and in a secured cluster beside an agent.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runVerb } from '../../../cli/main.ts';
import { peopleOf } from '../../access/people.ts';
import { foundCluster, hostNode } from '../../harness/joined-cluster.ts';
import { send, startRealConsul } from '../../harness/real-consul.ts';
import { execute, temporaryDirectory } from '../../harness/rollcall.ts';
import { missingTools, testUnless } from '../../harness/tools.ts';
import { startCoreNode } from '../core-node.ts';
import { recordedEnvironment, runToEnd } from '../verb-run.ts';

const allBytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const kvAt =
  (endpoint: string, stdin: Buffer | string = '') =>
  (...argv: string[]) =>
    runToEnd([`--endpoints=${endpoint}`, 'kv', ...argv], { stdin });

testUnless(missingTools('consul'))('commands print what those of Consul print, and exports go both ways', async (t) => {
  t.timeout(120_000);
  const [endpoint, { url }] = await Promise.all([startCoreNode(t), startRealConsul(t)]);
  const kv = kvAt(endpoint);
  const consul = async (verb: string, ...argv: string[]) =>
    (await execute('consul', ['kv', verb, `-http-addr=${url}`, ...argv])).stdout;
  const ours = async (...argv: string[]) => Buffer.from((await kv(...argv)).stdout, 'latin1').toString();
  for (const argv of [
    ['put', '--flags=18446744073709551615', 'a/<ü> "flags":1', 'one\ntwo'],
    ['put', '--base64', 'b/bytes', allBytes.toString('base64')],
    ['put', 'a/folder/'],
    ['put', '--cas', 'a/folder/new', 'x'],
    ['get', '/a/folder/new'],
    ['get', '--base64', 'b/bytes'],
    ['get', '--recurse', 'a'],
    ['get', '--keys', 'a/'],
    ['export'],
    ['export', 'nothing'],
    ['delete', 'nothing'],
    ['delete', '--recurse', 'a/f'],
    ['export', 'a'],
  ])
    t.is(await ours(...argv), await consul(argv[0]!, ...argv.slice(1)), argv.join(' '));

  const [fromUs, fromConsul] = [await ours('export'), await consul('export')];
  t.is(await ours('import', '--prefix=copy', fromConsul), await consul('import', '--prefix=copy', fromUs));
  t.is(await ours('export'), await consul('export'));
});

test('values survive, conditions hold, and bad input changes nothing', async (t) => {
  t.timeout(120_000);
  const endpoint = await startCoreNode(t);
  const kv = kvAt(endpoint);
  const file = join(temporaryDirectory(t), 'file');
  await kvAt(endpoint, allBytes)('put', 'a/bytes', '-');
  t.is((await kv('get', 'a/bytes')).stdout, `${allBytes.toString('latin1')}\n`);
  const { modifyIndex } = JSON.parse((await kv('get', 'a/bytes', '-w', 'json')).stdout);
  const before = (await kv('export')).stdout;
  const good = '{"key":"good","value":""}';
  for (const [exitCode, message, ...argv] of [
    [1, /no key exists at: b/, 'get', 'b'],
    [1, /the key exists/, 'put', '--cas', 'a/bytes', 'x'],
    [1, /ModifyIndex is not/, 'put', '--cas', `--modify-index=${modifyIndex + 1}`, 'a/bytes', 'x'],
    [1, /ModifyIndex is not/, 'delete', '--cas', `--modify-index=${modifyIndex + 1}`, 'a/bytes'],
    [1, /not base64/, 'put', '--base64', 'b', '!!!!'],
    [1, /at most 512/, 'put', 'b', 'x'.repeat(512 * 1024 + 1)],
    [1, /cannot read/, 'put', 'b', `@${file}`],
    [2, /slash/, 'put', '/b', 'x'],
    [2, /--flags/, 'put', '--flags=18446744073709551616', 'b'],
    [2, /--all/, 'delete', '--recurse', ''],
    [2, /--all/, 'delete', '--recurse', '/'],
    [1, /@FILE/, 'import', 'keys.json'],
    [1, /entry 2: the value of b is not base64/, 'import', `[${good},{"key":"b","value":"?"}]`],
    [1, /line 2: is not valid JSON/, 'import', `[${good},\n]`],
    [1, /entry 2: the flags/, 'import', `[${good},{"key":"b","flags":-1}]`],
    [1, /entry 2: it has no "key"/, 'import', `[${good},null]`],
    [1, /entry 2: b is in the namespace "x".*--prefix/, 'import', `[${good},{"key":"b","value":"","namespace":"x"}]`],
    [1, /entry 2: b is in the partition "x"/, 'import', `[${good},{"Key":"b","Value":"","Partition":"x"}]`],
    [1, /entry 2: b has "vaule", but no "value"/, 'import', `[${good},{"key":"b","vaule":"eA=="}]`],
    [1, /entry 2: its key is not valid Unicode/, 'import', `[${good},{"key":"\\ud800","value":""}]`],
  ] as const) {
    const result = await kv(...argv);
    t.regex(result.stderr, message);
    t.is(result.exitCode, exitCode);
  }
  t.is((await kv('export')).stdout, before);

  const usual = { Key: 'a/b', Value: 'eA==', Namespace: 'default', Partition: '', LockIndex: 1, ModifyIndex: 7 };
  t.like(await kv('import', JSON.stringify([usual, usual])), { exitCode: 0, stderr: '' });
  const { exitCode, stderr } = await kv('import', JSON.stringify([usual, { ...usual, Flags: 1, Session: 'id' }]));
  t.is(exitCode, 0);
  t.regex(stderr, /entry 2: the field "session" is not imported.*\n.*entry 2: it replaces an earlier entry for a\/b/);

  const promoted = JSON.stringify(['a/b', 'a/ü'].map((key) => ({ key, value: btoa('new') })));
  for (const kept of [1, 2])
    t.like(await kv('import', '--keep-existing', promoted), { stderr: `Existing keys that were kept: ${kept}\n` });
  t.deepEqual([(await kv('get', 'a/b')).stdout, (await kv('get', 'a/ü')).stdout], ['x\n', 'new\n']);

  const large = Buffer.alloc(512 * 1024, 'x').toString('base64');
  const many = Array.from({ length: 300 }, (_, at) => ({ key: `many/${at}`, value: at < 4 ? large : 'eA==' }));
  writeFileSync(file, `\ufeff${JSON.stringify(many, undefined, 1).replaceAll('\n', '\r\n')}`, 'utf16le');
  t.is(JSON.parse((await kv('import', `@${file}`, '-w', 'json')).stdout).length, 300);
  t.is((await kv('list')).stdout, 'a/\nmany/\n');
  t.is((await kv('put', '--cas', `--modify-index=${modifyIndex}`, 'a/bytes', `x`)).exitCode, 0);
  await kv('delete', '--all');
  t.is((await kv('list', '--recurse', '-w', 'json')).stdout, '[]\n');
});

test('on a terminal, each key is one line of a list', async (t) => {
  const endpoint = await startCoreNode(t);
  await kvAt(endpoint)('put', 'one\ntwo', 'x');
  for (const line of [
    'kv list',
    'kv get --keys',
    'kv get --recurse',
    'kv get --recurse --detailed',
    'get --prefix /rollcall-kv/data/',
  ]) {
    const argv = [`--endpoints=${endpoint}`, ...line.split(' ')];
    const { environment, written } = recordedEnvironment();
    await runVerb(argv, { ...environment, out: { ...environment.out, terminals: { stdout: true, stderr: true } } });
    t.true(written().includes('one\\ntwo'), line);
    t.true((await runToEnd(argv)).stdout.includes('one\ntwo'), line);
  }
});

test('del with two keys deletes nothing without --range, also in a transaction', async (t) => {
  const endpoint = await startCoreNode(t);
  const run = (line: string, stdin = '') => runToEnd([`--endpoints=${endpoint}`, ...line.split(' ')], { stdin });
  for (const key of 'abc') await run(`put ${key} 1`);
  for (const { exitCode, stderr } of [await run('del a c'), await run('txn', '\ndel a c\n\n\n')]) {
    t.not(exitCode, 0);
    t.regex(stderr, /add --range/);
  }
  t.is((await run('del --range a c')).stdout, '2\n');
});

test('an editor works below its prefix, and changes keep locks and earlier values', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'a')).start(await core.token('--kv'));
  const api = (path: string, body?: unknown) =>
    send(`http://${host.endpoint}/v1/${path}`, body === undefined ? {} : { method: 'PUT', body });
  const people = peopleOf(core);
  await people.byPassword('edda', 'editor:app/');
  const edda = (...argv: string[]) => people.runAs('edda', 'kv', ...argv);
  const kept = () => core.run('get', '--prefix', '--print-value-only', '/rollcall-kv/versions');
  const { ID } = (await api('session/create', {})).json as { ID: string };
  await api(`kv/app/lock?acquire=${ID}`, 'first');

  t.like(await edda('put', '--flags=7', 'app/lock', 'second'), { exitCode: 0, stderr: '' });
  t.like((await api('kv/app/lock')).json, [{ Session: ID, LockIndex: 1, Flags: 7, Value: btoa('second') }]);
  t.regex((await edda('get', '--detailed', 'app/lock')).stdout, new RegExp(`^Session {10}${ID}$`, 'm'));
  t.like(await edda('delete', 'app/lock'), { exitCode: 0, stderr: '' });
  await edda('put', 'app/lock', 'third');
  await edda('put', 'app/lock', 'fourth');
  const other = (await api('session/create', {})).json as { ID: string };
  t.is((await api(`kv/app/lock?acquire=${other.ID}`, 'fifth')).json, true, 'the deletion has ended the lock');
  t.like(await edda('delete', '--recurse', 'app/'), { exitCode: 0, stderr: '' });
  for (const value of ['first', 'second', 'third', 'fifth']) t.true((await kept()).includes(value), value);

  t.regex((await edda('put', 'db/host', 'x')).stderr, /needs the role editor:db\/ /);
  t.regex((await edda('export')).stderr, /needs the role editor:\* /);
  const mixed = [...Array.from({ length: 60 }, (_, at) => ({ key: `app/${at}` })), { key: 'db/host' }];
  t.is((await edda('import', JSON.stringify(mixed))).exitCode, 1);
  t.like(await edda('list', 'app/'), { exitCode: 0, stdout: '' });

  await core.run('earlier-values', 'keep', 'chosen/');
  for (const key of ['chosen/a', 'other/a']) for (const n of [1, 2]) await core.run('kv', 'put', key, `${key}-${n}`);
  t.regex(await kept(), /chosen\/a-1/);
  t.notRegex(await kept(), /other\/a/);
});

test('the history of a key goes on before a deletion that nobody has recorded', async (t) => {
  t.timeout(120_000);
  const kv = kvAt(await startCoreNode(t));
  for (const line of ['put app/a one', 'put app/a two', 'delete --recurse app/', 'put app/a default'])
    await kv(...line.split(' '));

  const { values } = JSON.parse((await kv('history', 'app/a', '-w', 'json')).stdout);
  await kv('rollback', 'app/a');

  t.is(values.map(({ value }) => value).join(), 'default,two,one');
  t.is((await kv('get', 'app/a')).stdout, 'two\n');
});

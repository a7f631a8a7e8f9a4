// Finding the verb, its flags and its settings, in whatever order they are given.

import test from 'ava';
import { txnKeepingLocks } from '../../cli/etcd/entry-puts.ts';
import { isVerb } from '../../cli/main.ts';
import { loadVerbs, verbNames, verbSummaries } from '../../cli/verbs.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { put } from '../../common/wire/api/txn.ts';
import { Etcd } from '../harness/etcd.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { withEtcd } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

const [verbs, summaries] = [await loadVerbs(), await verbSummaries()];

withEtcd('global flags stand before or after the verb, or in variables of either name', async (t) => {
  const etcd = await Etcd.start(t);
  const endpoint = `127.0.0.1:${etcd.port}`;
  t.is((await runToEnd(['--endpoints', endpoint, 'put', 'k', 'v'])).stdout, 'OK\n');
  for (const argv of [
    ['get', 'k', '--endpoints', endpoint],
    ['get', `--endpoints=${endpoint}`, 'k'],
    ['--endpoints', '127.0.0.1:1', '--endpoints', endpoint, 'get', 'k'],
  ]) {
    t.is((await runToEnd(argv)).stdout, 'k\nv\n', argv.join(' '));
  }
  t.is((await runToEnd(['get', 'k'], { env: { ETCDCTL_ENDPOINTS: endpoint } })).stdout, 'k\nv\n');
  const env = { ETCDCTL_ENDPOINTS: '127.0.0.1:1', ROLLCALL_ENDPOINTS: endpoint, ETCDCTL_WRITE_OUT: 'json' };
  t.true((await runToEnd(['get', 'k'], { env })).stdout.startsWith('{"header":'));
});

withEtcd('a verb’s own flags are not read from variables', async (t) => {
  const etcd = await Etcd.start(t);
  const env = { ROLLCALL_ENDPOINTS: etcd.endpoint, ROLLCALL_PREFIX: 'true', ETCDCTL_REV: '99', ROLLCALL_NAME: 'x' };
  await runToEnd(['put', 'kk', 'v'], { env });
  const got = await runToEnd(['get', 'k'], { env });
  t.deepEqual(got, { exitCode: 0, stdout: '', stderr: '' });
});

withEtcd('put keeps the lock of an entry of Consul’s KV, and txn refuses to drop it', async (t) => {
  const etcd = await Etcd.start(t);
  const env = { ROLLCALL_ENDPOINTS: etcd.endpoint };
  const key = '/rollcall-kv/data/lock';
  const line = (flags: number, session: string): string =>
    `rollcall-kv {"flags":"${flags}","lockIndex":3,"session":"${session}","behavior":"release","delayMs":0}\n`;
  const stored = async (): Promise<string> => (await runToEnd(['get', '--print-value-only', key], { env })).stdout;
  for (const value of ['plain', 'zebra', `${line(7, 'holder')}a`]) {
    t.is((await runToEnd(['put', key, value], { env })).stdout, 'OK\n');
    t.is(await stored(), `${value}\n`);
  }
  await runToEnd(['put', key, 'b'], { env });
  t.is(await stored(), `${line(7, 'holder')}b\n`);
  await runToEnd(['put', key, `${line(8, 'earlier')}c`], { env });
  const refused = await runToEnd(['txn'], { env, stdin: `\nput ${key} d\n\n\n` });
  t.is(refused.exitCode, 1);
  t.regex(refused.stderr, /is locked by the session holder/);
  t.is(await stored(), `${line(8, 'holder')}c\n`);
});

test('txn drops no lock that is taken while it runs', async (t) => {
  const etcd = new ModelEtcd();
  const key = '/rollcall-kv/data/lock';
  const txn = (request, call) => {
    etcd.put(key, 'rollcall-kv {"flags":"0","lockIndex":1,"session":"holder","delayMs":0}\n');
    return etcd.service.txn(request, call);
  };
  const session = { client: { ...etcd.service, txn }, call: () => outgoingCall({}) };
  await t.throwsAsync(txnKeepingLocks(session, TxnRequest.create({ success: [put(key, 'a')] })), {
    message: /is locked by the session holder/,
  });
});

withEtcd('txn prints the same for entries of Consul’s KV as for other keys, however many it puts', async (t) => {
  const env = { ROLLCALL_ENDPOINTS: (await Etcd.start(t)).endpoint };
  for (const count of [1, 128]) {
    const puts = Array.from({ length: count }, (_, at) => `put /rollcall-kv/data/${at} a\n`).join('');
    const { stdout } = await runToEnd(['txn'], { env, stdin: `mod("none") > "0"\n\n\n${puts}\n` });
    t.is(stdout, `FAILURE\n${'\nOK\n'.repeat(count)}`);
  }
});

test('each row of the table loads the verb of its name', (t) => {
  t.deepEqual(
    verbs.map(({ name }) => name),
    verbNames,
  );
});

test('verbs may be cut short where that is unique', (t) => {
  t.true(isVerb('compact'));
  t.true(isVerb('service'));
  t.false(isVerb('server'));
  t.false(isVerb('y'));
});

test('every verb has a summary and help with its flags', async (t) => {
  for (const { name, summary, options } of verbs) {
    const { exitCode, stdout } = await runToEnd([...name.split(' '), '--help']);
    t.is(exitCode, 0, name);
    t.true(stdout.startsWith(`rollcall ${name} - ${summary}\n\nUsage: rollcall ${name}`), name);
    for (const [flag, { hidden }] of Object.entries(options)) {
      if (hidden !== true) t.true(stdout.includes(`--${flag}`), `${name} --${flag}`);
    }
  }
  for (const { name } of verbs)
    t.true(
      summaries.some((row) => row.name === name.split(' ')[0]),
      name,
    );
});

test('an unreachable cluster is one line and exit code 1', async (t) => {
  const argv = ['--endpoints', '127.0.0.1:1', '--dial-timeout', '200ms', '--command-timeout', '500ms', 'get', 'k'];
  const { exitCode, stdout, stderr } = await runToEnd(argv);
  t.is(exitCode, 1);
  t.is(stdout, '');
  t.regex(stderr, /^Error: .*127\.0\.0\.1:1.*\n$/);
});

test('bad values of flags are named before anything is sent', async (t) => {
  const { exitCode, stderr } = await runToEnd(['get', 'k', '--limit', 'many']);
  t.is(exitCode, 1);
  t.is(stderr, 'Error: --limit: "many" is not valid: expected a whole number\n');
  const unknown = await runToEnd(['get', 'k', '--prefx']);
  t.is(unknown.stderr, 'Error: unknown flag --prefx; did you mean --prefix?\n');
});

test('"r" still means "role", although there is "resolver"', async (t) => {
  t.regex((await runToEnd(['r', '--help'])).stdout, /role add/);
});

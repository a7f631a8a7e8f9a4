// `explain`, `service history` and `service list --at` over a real etcd with a journal.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { batchKey, journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { type JournalEntry, journalEntry } from '../../registry/records/journal/journal-entry.ts';
import { Etcd, etcdctl } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { runToEnd, VerbProcess } from './verb-run.ts';

const minuteMs = 60_000;
const passing = { status: 'passing', isServing: true } as const;
const critical = { status: 'critical', isServing: false } as const;

async function write(etcd: Etcd, entry: JournalEntry): Promise<void> {
  const batch = journalRecords.format({ through: 1, entries: [entry] });
  await etcdctl(etcd.endpoint, 'put', batchKey(entry.atMs), batch);
}

withEtcd('a service is explained: what is broken, since when, what to do, and what disappeared', async (t) => {
  const etcd = await Etcd.start(t);
  const run = (...argv: string[]) => runToEnd(['--endpoints', etcd.endpoint, ...argv]);
  const nowMs = Date.now();
  const since = nowMs - 12 * minuteMs;
  const hostile = 'connect ECONNREFUSED \u001b[31m\u202e10.0.0.2:81';
  const web1 = { address: '10.0.0.1', port: 80, node: 'host-a', since };
  const web2 = {
    ...web1,
    status: 'critical',
    checks: [{ id: 'tcp', type: 'tcp', status: 'critical', output: hostile, since }],
  };
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-1', JSON.stringify(web1));
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-2', JSON.stringify(web2));
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-bad', 'nonsense');
  const about = { kind: 'instance', service: 'web', node: 'host-a' } as const;
  const failed = { name: 'web-2', slot: 'web-2', before: passing, after: critical, cause: hostile };
  await write(etcd, journalEntry({ ...about, ...failed, atMs: since, event: 'status', actor: 'agent on host-a' }));
  const left = { name: 'web-3', slot: 'web-3', before: passing, cause: 'moved', actor: 'alice on host-b' };
  await write(etcd, journalEntry({ ...about, ...left, atMs: nowMs - 5 * minuteMs, event: 'deregistered' }));

  const { exitCode, stdout, stderr } = await run('explain', 'web');
  t.is(exitCode, 0);
  t.true(stdout.startsWith('web: 1 of 2 available\n'));
  t.regex(
    stdout,
    /\nweb-1 at 10\.0\.0\.1:80 on host-a: available since \S+Z \(12m ago\)\n {2}.* > available: all ok; it has no checks\n/,
  );
  t.regex(stdout, /\nweb-2 at 10\.0\.0\.1:80 on host-a: NOT AVAILABLE since \S+Z \(12m ago\)\n/);
  t.regex(stdout, /\n {2}checks +BROKEN +tcp: connect ECONNREFUSED \\u001b\[31m\\u202e10\.0\.0\.2:81\n/);
  t.regex(stdout, /what to do: nothing listens there/);
  t.regex(stdout, /last change: \S+Z by agent on host-a\n/);
  t.regex(
    stdout,
    /\nexpired or deregistered in the last day:\nTIME .*\n\S+Z +deregistered +web\/web-3 +host-a +passing > absent +moved +alice on host-b\n$/,
  );
  t.regex(stderr, /unreadable, so not available: \/rollcall\/services\/web\/web-bad/);

  const one = await run('-w', 'json', 'explain', 'web', 'web-2');
  const { instances } = JSON.parse(one.stdout) as {
    instances: { id: string; verdict: { broken: { link: string } } }[];
  };
  t.deepEqual(
    instances.map(({ id, verdict }) => [id, verdict.broken.link]),
    [['web-2', 'checks']],
  );
  t.regex(
    (await run('explain', 'web', 'web-3')).stdout,
    /^web-3 on host-a is not registered; deregistered at \S+Z, by alice on host-b: moved\n$/,
  );
  t.regex((await run('explain', 'web', 'web-9')).stderr, /^Error: service "web" has no instance "web-9"/);
  t.regex(
    (await run('explain')).stdout,
    /^services with a problem: 1 of 1; .*\n\n.*\nweb +failing +1\/2 +web-2: tcp: /,
  );
  const typo = await run('explain', 'wbe');
  t.is(typo.exitCode, 1);
  t.regex(typo.stderr, /^Error: service "wbe" does not exist; did you mean web\?\n$/);
  t.regex((await run('explain', 'WEB')).stdout, /^web: 1 of 2 available\n/, 'as in DNS');
  for (const [words, answer] of [
    [['web-1'], /"web-1" is an instance of "web": rollcall explain web web-1\n$/],
    [['host-a'], /"host-a" is a node: rollcall service history --node host-a\n$/],
    [['db', 'web-2'], /"web-2" is an instance of "web": rollcall explain web web-2\n$/],
  ] as const) {
    t.regex((await run('explain', ...words)).stderr, answer);
  }
  for (const words of [
    ['show', 'wbe'],
    ['resolve', 'wbe'],
    ['deregister', 'wbe', 'x'],
    ['drain', 'wbe', 'x'],
    ['release', 'wbe'],
  ]) {
    const { exitCode: code, stderr: refusal } = await run('service', ...words);
    t.is(code, 1);
    t.regex(refusal, /; did you mean web\?\n$/, words.join(' '));
  }
  t.regex((await run('service', 'drain', 'web', 'web-11')).stderr, /; did you mean web-1 or web-2\?\n$/);

  const history = await run('service', 'history', 'web', '--since', '1h');
  t.deepEqual(
    history.stdout
      .split('\n')
      .slice(1, -1)
      .map((line) => line.split(/ +/)[1]),
    ['status', 'deregistered'],
  );
  t.is((await run('service', 'history', 'web', 'web-3', '--since', '1h')).stdout.split('\n').length, 3);
  t.regex((await run('service', 'history', 'db')).stderr, /nothing happened since .*; the journal begins at /);

  const past = new Date(nowMs - 8 * minuteMs).toISOString();
  t.regex((await run('service', 'list', '--at', past)).stdout, /\nweb +2 +3 +web-2: connect ECONNREFUSED/);
  t.regex((await run('service', 'list', '--at', '5h')).stderr, /does not cover \S+Z: it begins at /);
});

withEtcd('a host that died is named by service list, explain, node list and doctor', async (t) => {
  const etcd = await Etcd.start(t);
  const run = (...argv: string[]) => runToEnd(['--endpoints', etcd.endpoint, ...argv]);
  const value = JSON.stringify({ address: '10.0.0.1', port: 80, node: 'host-b' });
  const put = (id: string) => etcdctl(etcd.endpoint, 'put', `/rollcall/services/cart/${id}`, value);
  await put('cart-1');
  const atMs = Date.now() - 5 * minuteMs;
  const cause = 'its lease expired';
  const about = { kind: 'instance', node: 'host-b', before: passing, cause, atMs } as const;
  const entries = [
    journalEntry({ ...about, event: 'expired', service: 'cart', name: 'cart-2', slot: 'cart-2' }),
    journalEntry({ ...about, event: 'deregistered', service: 'cart', name: 'cart-3', slot: 'cart-3' }),
    journalEntry({ ...about, event: 'expired', service: 'db', name: 'db-1', slot: 'db-1' }),
    journalEntry({ event: 'expired', kind: 'node', name: 'host-b', node: 'host-b', cause, atMs }),
    journalEntry({ event: 'deregistered', kind: 'node', name: 'host-c', node: 'host-c', atMs }),
  ];
  await etcdctl(etcd.endpoint, 'put', batchKey(atMs), journalRecords.format({ through: 1, entries }));

  const list = (await run('service', 'list')).stdout;
  t.regex(list, /\ncart +1 +2 +cart-2: expired at \S+Z: its lease expired\ndb +0 +1 +db-1: expired at .*\n$/);
  const then = new Date(atMs + minuteMs).toISOString();
  await write(etcd, journalEntry({ event: 'registered', kind: 'node', name: 'host-z', atMs: atMs - minuteMs }));
  const past = (await run('service', 'list', '--at', then)).stdout;
  t.regex(
    past,
    /\ncart +1 +2 +cart-2: expired at \S+Z: its lease expired\ndb +0 +1 +db-1: expired at .*\n$/,
    'as it was',
  );
  t.regex((await run('explain')).stdout, /\ncart +missing +1\/2 +cart-2: .*\ndb +down +0\/1 +db-1: /);
  const doctor = await run('doctor');
  t.is(doctor.exitCode, 1);
  t.regex(doctor.stdout, /\nwarning {2}nodes: host-b failed at \S+Z \(5m ago\): its lease expired\n/);
  t.notRegex(doctor.stdout, /host-c/);
  t.regex(doctor.stdout, /\nPROBLEM {2}services: db is down, 0 of 1 available: db-1: expired at /);
  t.regex(doctor.stdout, /\nwarning {2}services: cart is missing an instance, 1 of 2 available: cart-2: expired at /);

  await put('cart-2');
  t.regex((await run('service', 'list')).stdout, /\ncart +2 +2 +/);
});

withEtcd(
  'service watch runs a command for the chosen events, one at a time, with the event in its surroundings',
  async (t) => {
    const etcd = await Etcd.start(t);
    const put = (status: string, output: string) => {
      const checks = [{ id: 'http', status, output }];
      const value = JSON.stringify({ address: '10.0.0.1', port: 80, node: 'host-a', status, checks });
      return etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-1', value);
    };
    const output = join(temporaryDirectory(t), 'output');
    const script =
      'read json; echo "$ROLLCALL_EVENT $ROLLCALL_EVENT_INSTANCE $ROLLCALL_EVENT_CAUSE $json" >> "$0"; exit 3';
    const watch = ['service', 'watch', 'web', '--on', 'critical,deregistered', '--', 'sh', '-c', script, output];
    const watching = new VerbProcess(t, ['--endpoints', etcd.endpoint, ...watch]);
    const lines = (): string[] => (existsSync(output) ? readFileSync(output, 'utf8').trim().split('\n') : []);
    // The watch begins at an unknown moment.
    await eventually('the first event', async () => {
      await put('passing', '200');
      await put('critical', '500 $(touch /tmp/x) \u0000 "');
      return lines().length > 0;
    });
    t.regex(lines()[0]!, /^status web-1 http: 500 \$\(touch \/tmp\/x\) {2}" \{.*"event":"status"/);
    await etcdctl(etcd.endpoint, 'del', '/rollcall/services/web/web-1');
    await eventually('the deletion', () => lines().some((line) => line.startsWith('deregistered web-1 ')));
    watching.signal('SIGTERM');
    await watching.done;
  },
);

for (const [argv, message] of [
  [['service', 'watch', '--on', 'burning'], /--on: "burning" is none of registered, status, /],
  [['service', 'watch', 'web', '--'], /no command after --/],
  [['service', 'history', '--since', 'yesterday'], /--since: "yest\.\.\." is not a time: use 2h, 7d, 14:05/],
  [['service', 'list', '--at', '2999-01-01'], /--at: "2999-01-01" is in the future/],
  [['explain', 'web', 'web-1', 'web-2'], /explain needs the name of a service/],
  [['explain', 'a/b'], /not a service name/],
] as const) {
  test(`wrong usage: ${argv.join(' ')}`, async (t) => {
    const { exitCode, stderr } = await runToEnd(argv);
    t.is(exitCode, 2);
    t.regex(stderr, message);
  });
}

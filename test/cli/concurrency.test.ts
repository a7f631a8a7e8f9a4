// `lock` and `elect` interoperate with etcdctl: the first holds the lock and the other waits, on
// etcd and on a core node.

import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { startCoreNode } from './core-node.ts';
import { RunningVerb, runToEnd, VerbProcess } from './verb-run.ts';

interface Etcdctl {
  readonly stdout: string;
  readonly stderr: string;
  /** Sends SIGINT and resolves with the exit code. */
  end(): Promise<number | null>;
}

/** Runs `etcdctl …` until it is stopped. */
function startEtcdctl(t: ExecutionContext, argv: readonly string[]): Etcdctl {
  const child = spawn('etcdctl', argv, {
    env: { ...process.env, ETCDCTL_API: '3' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (chunk: Buffer) => {
      text[name] += chunk.toString();
    });
  }
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  t.teardown(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return {
    get stdout() {
      return text.stdout;
    },
    get stderr() {
      return text.stderr;
    },
    end: () => {
      child.kill('SIGINT');
      return ended;
    },
  };
}

async function debianEtcd(t: ExecutionContext): Promise<string> {
  return (await Etcd.start(t)).endpoint;
}

async function keysOf(endpoint: string, prefix: string): Promise<string[]> {
  const { stdout } = await runToEnd(['--endpoints', endpoint, 'get', '--prefix', prefix, '--keys-only']);
  return stdout.split('\n').filter((line) => line !== '');
}

async function locksExclude(t: ExecutionContext, endpoint: string): Promise<void> {
  const argv = ['--endpoints', endpoint, 'lock', 'door'];
  const first = startEtcdctl(t, argv);
  await eventually('etcdctl holds the lock', () => first.stdout !== '');
  const second = new RunningVerb(argv);
  await eventually('rollcall waits in the queue', async () => (await keysOf(endpoint, 'door/')).length === 2);
  const third = startEtcdctl(t, argv);
  await eventually('all three are in the queue', async () => (await keysOf(endpoint, 'door/')).length === 3);
  t.is(second.stdout, '');
  t.is(third.stdout, '');

  await first.end();
  await eventually('rollcall holds the lock', () => second.stdout !== '');
  t.regex(second.stdout, /^door\/[0-9a-f]+\n\n$/);
  t.is(third.stdout, '');

  second.interrupt();
  t.deepEqual({ ...(await second.done), stdout: '' }, { exitCode: 0, stdout: '', stderr: '' });
  await eventually('etcdctl holds the lock', () => third.stdout !== '');
  t.is(await third.end(), 0, third.stderr);
  t.deepEqual(await keysOf(endpoint, 'door/'), []);
}

withEtcd('etcdctl and rollcall exclude one another from a lock on etcd', async (t) => {
  await locksExclude(t, await debianEtcd(t));
});

withEtcd('etcdctl and rollcall exclude one another from a lock on a core node', async (t) => {
  await locksExclude(t, await startCoreNode(t));
});

test('who is interrupted while waiting for a lock leaves the queue and its lease', async (t) => {
  const endpoint = await startCoreNode(t);
  const argv = ['--endpoints', endpoint, 'lock', 'door'];
  const holder = new RunningVerb(argv);
  await eventually('the lock is held', () => holder.stdout !== '');
  const waiting = new RunningVerb(argv);
  await eventually('another waits', async () => (await keysOf(endpoint, 'door/')).length === 2);
  waiting.interrupt();
  t.deepEqual(await waiting.done, { exitCode: 1, stdout: '', stderr: 'Error: context canceled\n' });
  t.is((await keysOf(endpoint, 'door/')).length, 1);
  holder.interrupt();
  t.is((await holder.done).exitCode, 0);
  t.is((await runToEnd(['--endpoints', endpoint, 'lease', 'list'])).stdout, 'found 0 leases\n');
});

test('a lock whose lease is revoked ends with an error, held or waited for', async (t) => {
  const endpoint = await startCoreNode(t);
  const argv = ['--endpoints', endpoint, 'lock', 'door'];
  const holder = new RunningVerb(argv);
  await eventually('the lock is held', () => holder.stdout !== '');
  const holderKey = holder.stdout.trim();
  const waiting = new RunningVerb(argv);
  await eventually('another waits', async () => (await keysOf(endpoint, 'door/')).length === 2);
  const waitingKey = (await keysOf(endpoint, 'door/')).find((key) => key !== holderKey)!;
  const revoke = (key: string) => runToEnd(['--endpoints', endpoint, 'lease', 'revoke', key.slice('door/'.length)]);

  await revoke(waitingKey);
  t.deepEqual(await waiting.done, { exitCode: 1, stdout: '', stderr: 'Error: session expired\n' });
  await revoke(holderKey);
  t.deepEqual({ ...(await holder.done), stdout: '' }, { exitCode: 1, stdout: '', stderr: 'Error: session expired\n' });
});

test('a command under a lock decides the exit code, as with etcdctl 3.6', async (t) => {
  const endpoint = await startCoreNode(t);
  const lock = (command: string) => runToEnd(['--endpoints', endpoint, 'lock', 'door', '--', 'sh', '-c', command]);
  t.deepEqual(await lock('exit 7'), { exitCode: 7, stdout: '', stderr: 'Error: exit status 7\n' });
  t.deepEqual(await lock('kill -9 $$'), { exitCode: 255, stdout: '', stderr: 'Error: signal: killed\n' });
  t.deepEqual(await keysOf(endpoint, 'door/'), []);
});

test('signals go to the command and do not take the lock away while it runs on', async (t) => {
  const endpoint = await startCoreNode(t);
  const file = join(temporaryDirectory(t), 'go-on');
  const command = `trap 'echo asked' TERM; trap '' INT; echo started; while [ ! -e ${file} ]; do sleep 0.05; done; exit 5`;
  const verb = new VerbProcess(t, ['--endpoints', endpoint, 'lock', 'door', '--', 'sh', '-c', command]);
  await eventually('the command runs', () => verb.stdout !== '');
  for (const signal of ['SIGINT', 'SIGTERM'] as const) verb.signal(signal);
  await eventually('the command is asked to end', () => verb.stdout === 'started\nasked\n');
  const other = new RunningVerb(['--endpoints', endpoint, 'lock', 'door', 'true']);
  await eventually('another waits', async () => (await keysOf(endpoint, 'door/')).length === 2);
  await writeFile(file, '');
  t.deepEqual(await verb.done, { exitCode: 5, stdout: 'started\nasked\n', stderr: 'Error: exit status 5\n' });
  t.is((await other.done).exitCode, 0);
});

const lost = 'Error: the lock door was lost before the command had ended\n';

test('a command that loses its lock is stopped with all that it has started', async (t) => {
  const endpoint = await startCoreNode(t);
  // The inner shell exits at once, so its child gets another parent. The next holder may begin at
  // once, so nobody is asked to end.
  const command = `trap 'echo asked' TERM; sh -c 'exec sleep 1000 & echo $!'; while :; do sleep 0.05; done`;
  const flags = ['--grace', '300ms'];
  const verb = new VerbProcess(t, ['--endpoints', endpoint, 'lock', 'door', ...flags, '--', 'sh', '-c', command]);
  await eventually('the command runs', () => verb.stdout.endsWith('\n'));
  const orphan = Number(verb.stdout);
  t.notThrows(() => process.kill(orphan, 0));
  const [key] = await keysOf(endpoint, 'door/');
  await runToEnd(['--endpoints', endpoint, 'lease', 'revoke', key!.slice('door/'.length)]);
  const { exitCode, stdout, stderr } = await verb.done;
  t.deepEqual([exitCode, stdout], [75, `${orphan}\n`]);
  t.is(stderr.replace('Killed\n', ''), `the lock door is lost: stopping the command\n${lost}`);
  t.true(!existsSync(`/proc/${orphan}/exe`) || readFileSync(`/proc/${orphan}/stat`, 'utf8').includes(') Z '));
});

test('a command whose lock runs out while its wrapper is paused is no success', async (t) => {
  const endpoint = await startCoreNode(t);
  const file = join(temporaryDirectory(t), 'go-on');
  const command = `echo started; while [ ! -e ${file} ]; do sleep 0.05; done`;
  const verb = new VerbProcess(t, ['--endpoints', endpoint, 'lock', 'door', '--ttl', '5', '--', 'sh', '-c', command]);
  await eventually('the command runs', () => verb.stdout !== '');
  verb.signal('SIGSTOP');
  t.is((await runToEnd(['--endpoints', endpoint, 'lock', 'door', 'true'])).exitCode, 0);
  await writeFile(file, '');
  verb.signal('SIGCONT');
  const { exitCode, stderr } = await verb.done;
  t.is(exitCode, 75);
  t.true(stderr.endsWith(lost), stderr);
});

test('a command that ends well in the moment in which its key goes is no success', async (t) => {
  const endpoint = await startCoreNode(t);
  const remove = `"${process.execPath}" "${rollcallBin}" --endpoints ${endpoint} del "$ETCD_LOCK_KEY"`;
  const { exitCode, stderr } = await runToEnd(['--endpoints', endpoint, 'lock', 'door', '--', 'sh', '-c', remove]);
  t.is(exitCode, 75);
  t.true(stderr.endsWith(lost), stderr);
});

async function electionsInterwork(t: ExecutionContext, endpoint: string): Promise<void> {
  const elect = (...words: string[]): string[] => ['--endpoints', endpoint, 'elect', ...words];
  const watcher = new RunningVerb(elect('-l', 'chair'));
  const first = startEtcdctl(t, elect('chair', 'ann'));
  await eventually('ann leads', () => first.stdout.endsWith('\nann\n'));
  const second = new RunningVerb(elect('chair', 'bob'));
  await eventually('bob is a candidate', async () => (await keysOf(endpoint, 'chair/')).length === 2);
  t.is(second.stdout, '');
  await first.end();
  await eventually('bob leads', () => second.stdout.endsWith('\nbob\n'));
  const theirs = startEtcdctl(t, elect('-l', 'chair'));
  await eventually('etcdctl sees bob lead', () => theirs.stdout === second.stdout);
  await eventually('rollcall has seen both lead', () => watcher.stdout === first.stdout + second.stdout);
  second.interrupt();
  t.is((await second.done).exitCode, 0);
  t.deepEqual(await keysOf(endpoint, 'chair/'), []);
  watcher.interrupt();
  t.is((await watcher.done).exitCode, 0);
}

withEtcd('etcdctl and rollcall stand in one election on etcd', async (t) => {
  await electionsInterwork(t, await debianEtcd(t));
});

withEtcd('etcdctl and rollcall stand in one election on a core node', async (t) => {
  await electionsInterwork(t, await startCoreNode(t));
});

// Migration in both directions: we restore snapshots of a real etcd, and etcdctl restores ours.
// Each is served by the other product and compared by what etcdctl reads.

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { Etcd, etcdctl } from '../harness/etcd.ts';
import { freePorts } from '../harness/free-ports.ts';
import {
  execute,
  memoryDirectory,
  type Running,
  serverArgs,
  spawnRollcall,
  startRollcall,
} from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';

/** Password checks are slow, so these commands need longer time limits. */
const patient = ['--dial-timeout=30s', '--command-timeout=30s'];

async function ctl(endpoint: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdctl(endpoint, ...patient, ...args);
  if (code !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
  return stdout;
}

/** Runs `rollcall …` and expects it to succeed. Returns stdout and stderr. */
async function rollcall(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runToEnd(args);
  if (exitCode !== 0) throw new Error(`rollcall ${args.join(' ')}: ${stderr}`);
  return stdout + stderr;
}

interface OurServer {
  readonly endpoint: string;
  readonly process: Running;
}

/** Starts a rollcall server on the data in `directory`, or on an empty one. */
async function serve(t: ExecutionContext, directory: string, ...more: string[]): Promise<OurServer> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const process = await startRollcall(t, [...serverArgs(directory, { client, peer }), ...more]);
  return { endpoint: `http://127.0.0.1:${client}`, process };
}

/**
 * Writes several revisions of keys, several changes in one revision, deletions, leases with and
 * without keys, and all kinds of bytes.
 */
async function fill(endpoint: string): Promise<void> {
  for (let i = 0; i < 30; i++) await ctl(endpoint, 'put', `keys/${i % 12}`, `value ${i} ä\u0001`);
  await execute('sh', [
    '-c',
    `printf 'value("keys/1") > "a"\\n\\nput txn/a 1\\nput txn/b 2\\ndel keys/2\\n\\nput never x\\n\\n' | ` +
      `ETCDCTL_API=3 etcdctl --endpoints ${endpoint} txn`,
  ]);
  await ctl(endpoint, 'del', '--prefix', 'keys/1');
  await ctl(endpoint, 'put', 'keys/1', 'again');
  await ctl(endpoint, 'put', 'large', 'x'.repeat(100_000));
  for (const ttl of [300, 9_000]) {
    const id = /^lease (\w+) granted/.exec(await ctl(endpoint, 'lease', 'grant', String(ttl)))![1]!;
    if (ttl === 300) continue;
    await ctl(endpoint, 'put', 'leased/a', '1', '--lease', id);
    await ctl(endpoint, 'put', 'leased/b', '2', '--lease', id);
  }
  await ctl(endpoint, 'compaction', '20');
  await ctl(endpoint, 'put', 'newest', '1');
}

interface Contents {
  readonly revision: number;
  /** Responses to `get`, by revision. */
  readonly keys: Readonly<Record<number, unknown>>;
  readonly compacted: string;
  readonly leases: readonly unknown[];
  /** Hash of all keys and their history. */
  readonly hash: number;
}

/** Everything that a client can see, except for what is specific to the cluster. */
async function contents(endpoint: string): Promise<Contents> {
  const all = JSON.parse(await ctl(endpoint, 'get', '', '--from-key', '-w', 'json'));
  const revision: number = all.header.revision;
  const keys: Record<number, unknown> = {};
  for (let rev = 20; rev <= revision; rev++) {
    const { kvs, count } = JSON.parse(await ctl(endpoint, 'get', '', '--from-key', '--rev', String(rev), '-w', 'json'));
    keys[rev] = { kvs, count };
  }
  const { stderr } = await etcdctl(endpoint, 'get', 'keys/1', '--rev', '19');
  const leases = [];
  for (const id of (await ctl(endpoint, 'lease', 'list')).split('\n').slice(1).filter(Boolean).sort()) {
    const json = JSON.parse(await ctl(endpoint, 'lease', 'timetolive', '--keys', id, '-w', 'json'));
    // etcd lists a lease's keys in random order.
    leases.push([id, json['granted-ttl'], json.keys?.sort()]);
  }
  const [{ HashKV: kv }] = JSON.parse(await ctl(endpoint, 'endpoint', 'hashkv', '-w', 'json'));
  return { revision, keys, compacted: /mvcc: [\w ]+/.exec(stderr)?.[0] ?? '', leases, hash: kv.hash };
}

/**
 * Our status must equal etcdctl's, except for the number of keys, which etcdctl 3.4 counts
 * differently.
 */
async function compareStatus(t: ExecutionContext, file: string): Promise<Record<string, unknown>> {
  const theirs = JSON.parse(
    (await execute('etcdctl', ['snapshot', 'status', file, '-w', 'json'], { env: { ETCDCTL_API: '3' } })).stdout,
  );
  const ours = JSON.parse(await rollcall('snapshot', 'status', file, '-w', 'json'));
  t.like(ours, { hash: theirs.hash, revision: theirs.revision, totalSize: theirs.totalSize });
  return ours;
}

async function etcdRestore(t: ExecutionContext, file: string): Promise<Etcd> {
  const directory = join(memoryDirectory(t), 'etcd');
  const args = ['snapshot', 'restore', file, '--data-dir', directory];
  const { code, stderr } = await execute('etcdctl', args, { env: { ETCDCTL_API: '3' } });
  t.is(code, 0, stderr);
  return Etcd.start(t, { dataDirectory: directory });
}

const asItIs = '--bump-revision=0';

/** Creates a Rollcall data directory from etcd's snapshot. */
function restoreTheirs(directory: string): Promise<string> {
  return rollcall('snapshot', 'restore', join(directory, 'theirs.db'), '--data-dir', join(directory, 'data'), asItIs);
}

withEtcd('a snapshot goes from etcd to rollcall and back with equal keys, revisions and leases', async (t) => {
  const directory = memoryDirectory(t);
  const first = await Etcd.start(t);
  await fill(first.endpoint);
  const expected = await contents(first.endpoint);
  t.is(expected.leases.length, 2);
  t.is(expected.compacted, 'mvcc: required revision has been compacted');
  await ctl(first.endpoint, 'snapshot', 'save', join(directory, 'theirs.db'));
  await compareStatus(t, join(directory, 'theirs.db'));

  const restored = await restoreTheirs(directory);
  t.regex(
    restored,
    /^Restored revision \d+ \(compacted at 20\), \d+ key changes, 2 leases to .* as member 8e9e05c52164694d of cluster cdf818194e3a8c32\n$/,
  );
  const ours = await serve(t, join(directory, 'data'));
  t.deepEqual(await contents(ours.endpoint), expected);
  // Compares again after a restart, which reads the restored data.
  t.is((await ours.process.end('SIGTERM')).code, 0);
  const again = await serve(t, join(directory, 'data'));
  t.deepEqual(await contents(again.endpoint), expected);

  const saved = await rollcall('--endpoints', again.endpoint, 'snapshot', 'save', join(directory, 'ours.db'));
  t.is(saved, `Snapshot saved at ${join(directory, 'ours.db')}\nServer version 3.6.0\n`);
  t.deepEqual((await readdir(directory)).sort(), ['data', 'ours.db', 'theirs.db']);
  const status = await compareStatus(t, join(directory, 'ours.db'));
  t.like(status, { revision: expected.revision, version: '3.6.0' });
  const back = await etcdRestore(t, join(directory, 'ours.db'));
  t.deepEqual(await contents(back.endpoint), expected);
  t.regex(
    await ctl(back.endpoint, 'put', 'on', 'it goes', '-w', 'json'),
    new RegExp(`"revision":${expected.revision + 1}\\b`),
  );
});

withEtcd(
  'a snapshot of ours that etcdctl takes through the proxy is restored by etcdctl and served by etcd',
  async (t) => {
    const directory = memoryDirectory(t);
    const ours = await serve(t, join(directory, 'data'));
    await fill(ours.endpoint);
    const expected = await contents(ours.endpoint);
    const [port] = (await freePorts(1)) as [number];
    await startRollcall(t, ['proxy', '--listen-addr', `127.0.0.1:${port}`, '--endpoints', ours.endpoint]);
    await ctl(`http://127.0.0.1:${port}`, 'snapshot', 'save', join(directory, 'proxied.db'));
    await compareStatus(t, join(directory, 'proxied.db'));
    const theirs = await etcdRestore(t, join(directory, 'proxied.db'));
    t.deepEqual(await contents(theirs.endpoint), expected);
  },
);

withEtcd('a snapshot taken during writes is consistent', async (t) => {
  const directory = memoryDirectory(t);
  const ours = await serve(t, join(directory, 'data'));
  // The snapshot of an empty store has revision 0, and a read at that revision would return the
  // newest state.
  await ctl(ours.endpoint, 'put', 'w0', '0');
  let stop = false;
  const writers = [0, 1, 2].map(async (writer) => {
    for (let i = 1; !stop; i++) await ctl(ours.endpoint, 'put', `w${writer}`, String(i));
  });
  const files = [0, 1, 2].map((i) => join(directory, `${i}.db`));
  for (const file of files) await ctl(ours.endpoint, 'snapshot', 'save', file);
  stop = true;
  await Promise.all(writers);
  for (const [i, file] of files.entries()) {
    const { revision } = await compareStatus(t, file);
    t.true(Number(revision) >= 2);
    const data = join(directory, `restored-${i}`);
    await rollcall('snapshot', 'restore', file, '--data-dir', data, asItIs);
    const restored = await serve(t, data);
    const read = ['get', '', '--from-key', '-w', 'json', '--rev', String(revision)];
    const strip = (json: string): unknown => JSON.parse(json).kvs;
    t.deepEqual(strip(await ctl(restored.endpoint, ...read)), strip(await ctl(ours.endpoint, ...read)));
    await restored.process.end('SIGTERM');
  }
});

withEtcd('users move from etcd to rollcall and back, with their passwords and permissions', async (t) => {
  const directory = memoryDirectory(t);
  const first = await Etcd.start(t);
  const root = ['--user', 'root:secret'];
  for (const args of [
    'user add root:secret',
    'role add root',
    'user grant-role root root',
    'role add reader',
    'role grant-permission reader read pub/ pub0',
    'user add guest:pass',
    'user grant-role guest reader',
    'auth enable',
  ]) {
    await ctl(first.endpoint, ...args.split(' '));
  }
  await ctl(first.endpoint, ...root, 'put', 'pub/a', '1');
  await ctl(first.endpoint, ...root, 'snapshot', 'save', join(directory, 'theirs.db'));
  const report = await restoreTheirs(directory);
  t.regex(report, /^Restored revision 2, 1 key changes, 0 leases, 2 users, 2 roles /);
  const isEnforced = async (endpoint: string, user: string): Promise<void> => {
    t.is(await ctl(endpoint, '--user', user, 'get', 'pub/a'), 'pub/a\n1\n');
    t.regex((await etcdctl(endpoint, ...patient, '--user', user, 'put', 'pub/a', '2')).stderr, /permission denied/);
    t.regex(
      (await etcdctl(endpoint, ...patient, '--user', `${user}!`, 'get', 'pub/a')).stderr,
      /authentication failed/,
    );
    t.regex((await etcdctl(endpoint, 'get', 'pub/a')).stderr, /user name is empty/);
  };
  const ours = await serve(t, join(directory, 'data'));
  await isEnforced(ours.endpoint, 'guest:pass');
  await ctl(ours.endpoint, ...root, 'user', 'add', 'new:wörd');
  await ctl(ours.endpoint, ...root, 'user', 'grant-role', 'new', 'reader');
  await ctl(ours.endpoint, ...root, 'snapshot', 'save', join(directory, 'ours.db'));
  const back = await etcdRestore(t, join(directory, 'ours.db'));
  await isEnforced(back.endpoint, 'guest:pass');
  await isEnforced(back.endpoint, 'new:wörd');
});

withEtcd('the db file of a stopped etcd is accepted only with --skip-hash-check', async (t) => {
  const directory = memoryDirectory(t);
  const etcd = await Etcd.start(t, { dataDirectory: join(directory, 'etcd') });
  await fill(etcd.endpoint);
  const expected = await contents(etcd.endpoint);
  await etcd.stop();
  const file = join(directory, 'etcd', 'member', 'snap', 'db');
  const refused = await runToEnd(['snapshot', 'restore', file, '--data-dir', join(directory, 'data')]);
  t.like(refused, { exitCode: 1, stdout: '', stderr: 'Error: snapshot missing hash but --skip-hash-check=false\n' });
  t.false((await readdir(directory)).includes('data'));
  const report = await rollcall(
    'snapshot',
    'restore',
    file,
    '--data-dir',
    join(directory, 'data'),
    '--skip-hash-check',
    asItIs,
  );
  t.regex(report, /^Warning: the file has no hash: /);
  const ours = await serve(t, join(directory, 'data'));
  t.deepEqual(await contents(ours.endpoint), expected);
});

withEtcd(
  'a server that is started on a data directory of etcd prints the commands that migrate it, and these work',
  async (t) => {
    const directory = memoryDirectory(t);
    const root = join(directory, 'etcd');
    const etcd = await Etcd.start(t, { dataDirectory: root });
    await ctl(etcd.endpoint, 'put', 'moved', 'here');
    await etcd.stop();
    const before = await readdir(join(root, 'member'));
    const [client, peer] = (await freePorts(2)) as [number, number];
    const [, ...flags] = serverArgs(root, { client, peer });
    const refused = spawnRollcall(t, ['server', ...flags]);
    t.is((await refused.ended).code, 1);
    const stderr = refused.output();
    t.is(stderr.trimEnd().split('\n').length, 1, stderr);
    t.deepEqual(await readdir(join(root, 'member')), before);
    const [, save, restore] = /"(etcdctl [^"]*)".*"rollcall ([^"]*)"/.exec(stderr)!;
    await etcd.restart();
    const [, ...saveArgs] = save!.replace(`http://127.0.0.1:${client}`, etcd.endpoint).split(' ');
    await execute('etcdctl', saveArgs, { env: { ETCDCTL_API: '3' } });
    await etcd.stop();
    await rollcall(...restore!.split(' '));
    const ours = await startRollcall(t, serverArgs(`${root}.rollcall`, { client, peer }));
    t.is(await ctl(`http://127.0.0.1:${client}`, 'get', 'moved'), 'moved\nhere\n');
    await ours.end('SIGTERM');
  },
);

withEtcd('equal changes have equal hashes, also when no key is left', async (t) => {
  const etcd = await Etcd.start(t);
  const ours = await serve(t, join(memoryDirectory(t), 'data'));
  const hash = async (endpoint: string): Promise<unknown> => {
    const [{ HashKV: kv }] = JSON.parse(await ctl(endpoint, 'endpoint', 'hashkv', '-w', 'json'));
    return { hash: kv.hash, compactRevision: kv.compact_revision };
  };
  const steps = [
    ['put', 'a', '1'],
    ['put', 'b', '2'],
    ['compaction', '3'],
    ['del', 'a'],
    ['del', 'b'],
  ];
  t.deepEqual(await hash(ours.endpoint), await hash(etcd.endpoint));
  for (const step of steps) {
    for (const endpoint of [ours.endpoint, etcd.endpoint]) await ctl(endpoint, ...step);
    t.deepEqual(await hash(ours.endpoint), await hash(etcd.endpoint), step.join(' '));
  }
});

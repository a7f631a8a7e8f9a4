// Restored members as processes: each restores the same file with its own name. They form one
// cluster with the ids that etcd would assign, and a member that joins later also gets all data.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { clusterId, memberId } from '../../server/cluster/member-ids.ts';
import { runToEnd, type VerbResult } from '../cli/verb-run.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, spawnRollcall, startRollcall } from '../harness/rollcall.ts';

async function rollcall(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runToEnd(args);
  if (exitCode !== 0) throw new Error(`rollcall ${args.join(' ')}: ${stderr}`);
  return stdout + stderr;
}

/** The snapshot of a server with three revisions of a key, and a lease. */
async function snapshotFile(t: ExecutionContext): Promise<string> {
  const directory = memoryDirectory(t);
  const [client, peer] = (await freePorts(2)) as [number, number];
  const server = await startRollcall(t, serverArgs(join(directory, 'data'), { client, peer }));
  const at = ['--endpoints', `http://127.0.0.1:${client}`];
  await rollcall(...at, 'put', 'k', '1');
  await rollcall(...at, 'put', 'k', '2');
  const id = /lease (\w+)/.exec(await rollcall(...at, 'lease', 'grant', '1000'))![1]!;
  await rollcall(...at, 'put', 'k', '3', '--lease', id);
  const file = join(directory, 'snapshot.db');
  await rollcall(...at, 'snapshot', 'save', file);
  await server.end('SIGTERM');
  return file;
}

const restore = (file: string, dataDir: string, ...flags: string[]): Promise<VerbResult> =>
  runToEnd(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags]);

const getAt = (endpoint: string, ...flags: string[]): Promise<string> =>
  rollcall('--endpoints', endpoint, 'get', 'k', '--consistency', 's', '--print-value-only', ...flags);

const revisionAt = async (endpoint: string): Promise<number> =>
  JSON.parse(await rollcall('--endpoints', endpoint, 'get', 'k', '-w', 'json')).header.revision;

async function serve(t: ExecutionContext, directory: string) {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const server = await startRollcall(t, serverArgs(directory, { client, peer }));
  return { server, endpoint: `http://127.0.0.1:${client}` };
}

test('a watcher of the lost cluster must read again, also after a second restore of the same file', async (t) => {
  const file = await snapshotFile(t);
  let seen = 6;
  for (const _ of ['first', 'second']) {
    const directory = join(memoryDirectory(t), 'data');
    await restore(file, directory);
    const { endpoint, server } = await serve(t, directory);
    for (const value of ['4', '5', '6', '7']) await rollcall('--endpoints', endpoint, 'put', 'k', value);

    const watch = await runToEnd(['--endpoints', endpoint, 'watch', 'k', '--rev', `${seen + 1}`]);

    t.regex(watch.stderr, /required revision has been compacted/);
    seen = (await revisionAt(endpoint)) - 2;
    await server.end('SIGTERM');
  }
});

test('a raised revision outlasts a restart, and a backup that is taken before any write', async (t) => {
  const [first, second, file] = ['first', 'second', 'next.db'].map((name) => join(memoryDirectory(t), name));
  await restore(await snapshotFile(t), first);
  const before = await serve(t, first);
  const raised = await revisionAt(before.endpoint);
  await before.server.end('SIGKILL');

  for (const directory of [first, second]) {
    const { endpoint } = await serve(t, directory);
    t.is(await revisionAt(endpoint), raised);
    t.is(await getAt(endpoint, '--rev', '2'), '1\n');
    t.regex((await runToEnd(['--endpoints', endpoint, 'watch', 'k', '--rev', '6'])).stderr, /has been compacted/);
    await rollcall('--endpoints', endpoint, 'snapshot', 'save', file);
    if (directory === first) await restore(file, second, '--bump-revision', '0');
  }
});

test('--bump-revision 0 keeps the revision', async (t) => {
  const directory = join(memoryDirectory(t), 'data');
  await restore(await snapshotFile(t), directory, '--bump-revision', '0');
  const { endpoint } = await serve(t, directory);

  t.is(await revisionAt(endpoint), 4);
  t.is(await getAt(endpoint, '--rev', '2'), '1\n');
});

test('three members restore one file and form a cluster; a fourth that joins receives all data', async (t) => {
  const file = await snapshotFile(t);
  const cluster = await TestCluster.prepare(t, 3);
  const ids = cluster.members.map(({ peerUrl }) => memberId([peerUrl], 'moved'));
  for (const [i, { name, directory, peerUrl }] of cluster.members.entries()) {
    const flags = ['--initial-cluster', cluster.initialCluster, '--initial-cluster-token', 'moved'];
    const { exitCode, stderr } = await restore(
      file,
      directory,
      '--name',
      name,
      '--initial-advertise-peer-urls',
      peerUrl,
      ...flags,
    );
    t.is(exitCode, 0, stderr);
    t.regex(stderr, new RegExp(`as member ${ids[i]!.toString(16)} of cluster ${clusterId(ids).toString(16)}\n$`));
  }
  await Promise.all(cluster.members.map((member) => cluster.startMember(member)));
  const first = cluster.members[0]!;
  await eventually(
    'a put succeeds',
    async () => (await runToEnd(['--endpoints', first.endpoint, 'put', 'after', '1'])).exitCode === 0,
  );
  for (const { endpoint } of cluster.members) {
    t.is(await getAt(endpoint), '3\n');
    t.is(await getAt(endpoint, '--rev', '2'), '1\n');
  }
  const joining = await cluster.addMember('n3');
  // Rejected until all members have been connected for a while.
  const add = ['--endpoints', first.endpoint, 'member', 'add', 'n3', '--peer-urls', joining.peerUrl];
  await eventually('the member is added', async () => (await runToEnd(add)).exitCode === 0);
  await cluster.startMember(joining, ['--initial-cluster-state=existing']);
  await eventually('the new member has the key', async () => (await getAt(joining.endpoint)) === '3\n');
  t.is(await getAt(joining.endpoint, '--rev', '3'), '2\n');
  const watch = await runToEnd(['--endpoints', joining.endpoint, 'watch', 'k', '--rev', '6']);
  t.regex(watch.stderr, /required revision has been compacted/);
  // Each was restored at another time, and yet all have raised their revision alike.
  const revisions = await Promise.all(cluster.members.map(({ endpoint }) => revisionAt(endpoint)));
  t.is(new Set(revisions).size, 1);
  t.true(revisions[0]! > 1e9);
  t.regex(await rollcall('--endpoints', joining.endpoint, 'lease', 'list'), /found 1 leases/);
});

test('revisions continue after a raised one, and earlier ones count as compacted', async (t) => {
  const file = await snapshotFile(t);
  const directory = join(memoryDirectory(t), 'data');
  const bumped = await restore(file, directory, '--bump-revision', '1000');
  t.regex(bumped.stderr, /^Restored revision 1004 \(compacted at 1004\), 3 key changes/);
  const { endpoint } = await serve(t, directory);
  t.is(await getAt(endpoint), '3\n');
  const old = await runToEnd(['--endpoints', endpoint, 'get', 'k', '--rev', '4']);
  t.regex(old.stderr, /required revision has been compacted/);
  // The raised revision survives a snapshot of ours, with and without a write after it.
  const next = join(memoryDirectory(t), 'next.db');
  await rollcall('--endpoints', endpoint, 'snapshot', 'save', next);
  t.regex(await rollcall('snapshot', 'status', next), /^\w+, 1004, 2, /);
  const twice = await restore(next, join(memoryDirectory(t), 'data'));
  t.regex(twice.stderr, /^Restored revision 1004 \(compacted at 1004\), 1 key changes/);
  t.regex(await rollcall('--endpoints', endpoint, 'put', 'k', '4', '-w', 'json'), /"revision":1005\b/);
  await rollcall('--endpoints', endpoint, 'snapshot', 'save', next);
  t.regex(await rollcall('snapshot', 'status', next), /^\w+, 1005, 1, /);
});

test('invalid input is refused with etcd’s messages, and leaves no directory', async (t) => {
  const file = await snapshotFile(t);
  const directory = memoryDirectory(t);
  const data = join(directory, 'data');
  const whole = readFileSync(file);
  const variant = (name: string, bytes: Buffer): string => {
    writeFileSync(join(directory, name), bytes);
    return join(directory, name);
  };
  const flipped = Buffer.from(whole);
  flipped[5_000]! ^= 1;
  const damaged = Buffer.from(whole);
  damaged.writeBigUInt64LE(7_777n, 2 * 4096);
  mkdirSync(join(directory, 'used', 'member'), { recursive: true });
  const refusals: readonly (readonly [what: string, args: readonly string[], message: RegExp])[] = [
    ['no file', [join(directory, 'absent')], /^open .*absent: no such file or directory$/],
    ['no hash', [variant('bare', whole.subarray(0, -32))], /^snapshot missing hash but --skip-hash-check=false$/],
    ['another hash', [variant('flipped', flipped)], /^expected sha256 \[[\d ]+\], got \[[\d ]+\]$/],
    ['damage', [variant('damaged', damaged), '--skip-hash-check'], /damaged: page 2 claims to be page 7777$/],
    [
      'no bbolt',
      [variant('text', Buffer.from('x'.repeat(5_000))), '--skip-hash-check'],
      /text: page 0: no bbolt magic/,
    ],
    [
      'a used directory',
      [file, '--data-dir', join(directory, 'used')],
      /^data-dir ".*used" not empty or could not be read$/,
    ],
    ['a used log directory', [file, '--wal-dir', directory], /^wal-dir ".*" exists$/],
    ['another name', [file, '--name', 'x'], /^couldn't find local name "x" in the initial cluster configuration$/],
    [
      'other URLs',
      [file, '--initial-advertise-peer-urls', 'http://127.0.0.1:1'],
      /^--initial-cluster has default=http:\/\/localhost:2380 but missing from --initial-advertise-peer-urls=http:\/\/127.0.0.1:1/,
    ],
    [
      'a bad URL',
      [file, '--initial-advertise-peer-urls', 'localhost:2380'],
      /URL scheme must be http, https, unix, or unixs/,
    ],
  ];
  for (const [what, args, message] of refusals) {
    const { exitCode, stdout, stderr } = await runToEnd(['snapshot', 'restore', '--data-dir', data, ...args]);
    t.is(exitCode, 1, `${what}: ${stderr}`);
    t.is(stdout, '', what);
    t.regex(stderr.replace(/^Error: /, '').trimEnd(), message, what);
    t.false(readdirSync(directory).includes('data'), what);
  }
  t.deepEqual(readdirSync(join(directory, 'used')), ['member']);
  t.like(await runToEnd(['snapshot', 'restore']), {
    exitCode: 128,
    stderr: 'Error: snapshot restore requires exactly one argument\n',
  });
});

test('a separate log directory is created, and required at the start', async (t) => {
  const file = await snapshotFile(t);
  const root = memoryDirectory(t);
  const [data, wal] = [join(root, 'data'), join(root, 'wal')];
  t.is((await restore(file, data, '--wal-dir', wal)).exitCode, 0);
  t.deepEqual(readdirSync(join(data, 'member', 'wal')), []);
  const [client, peer] = (await freePorts(2)) as [number, number];
  const server = await startRollcall(t, [...serverArgs(data, { client, peer }), '--wal-dir', wal]);
  t.is(await getAt(`http://127.0.0.1:${client}`), '3\n');
  await server.end('SIGTERM');

  // An hour later, a restore without the flag: the old log would undo it.
  const hourAgo = new Date(Date.now() - 3_600_000);
  for (const name of readdirSync(wal)) utimesSync(join(wal, name), hourAgo, hourAgo);
  const again = join(root, 'again');
  t.is((await restore(file, again)).exitCode, 0);
  const refused = spawnRollcall(t, [...serverArgs(again, { client, peer }), '--wal-dir', wal]);
  t.not((await refused.ended).code, 0);
  t.regex(refused.stderr, /has a newer log than --wal-dir/);
});

test('an interrupted restore is not a valid data directory', async (t) => {
  const file = await snapshotFile(t);
  const data = join(memoryDirectory(t), 'data');
  t.is((await restore(file, data)).exitCode, 0);
  // The state after a crash before the last step: there is a store, but no log.
  execFileSync('rm', ['-r', join(data, 'member', 'wal')]);
  const [client, peer] = (await freePorts(2)) as [number, number];
  await t.throwsAsync(startRollcall(t, serverArgs(data, { client, peer })), {
    message: /the state store holds entries up to 1, but .* has no write-ahead log/,
  });
});

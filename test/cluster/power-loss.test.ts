// A member loses power while RocksDB flushes: the newer log of the store has reached the disk, and
// the older one has not. The tests put these files together from copies.

import { cpSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { type ClusterMember, memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { execute, memoryDirectory, rollcallBin, spawnRollcall } from '../harness/rollcall.ts';

const root = '--user=root:secret';
const attempt = ({ endpoint }: ClusterMember, line: string) =>
  execute(process.execPath, [rollcallBin, `--endpoints=${endpoint}`, '--command-timeout=30s', ...line.split(' ')]);

async function run(member: ClusterMember, line: string): Promise<string> {
  const { code, stderr, stdout } = await attempt(member, line);
  if (code !== 0) throw new Error(`${line}: ${stderr}`);
  return stdout;
}

const logsIn = (store: string): string[] => readdirSync(store).filter((name) => name.endsWith('.log'));

/** Runs `commands`, puts the key `last`, and ends the member. Its store then lacks all batches but the last few. */
async function losePower(t: ExecutionContext, member: ClusterMember, commands: readonly string[]): Promise<void> {
  const [store, early] = [join(member.directory, 'member/state/00000001'), memoryDirectory(t)];
  cpSync(store, early, { recursive: true });
  for (const log of logsIn(early)) truncateSync(join(early, log));
  // A defragmentation flushes, which begins a new log.
  for (const line of [...commands, `${root} defrag`, `${root} put last the-last-value`]) await run(member, line);
  await eventually('the last put is in a log of the store', () =>
    logsIn(store).some((log) => readFileSync(join(store, log)).includes('the-last-value')),
  );
  await member.process!.end('SIGKILL');
  for (const log of logsIn(store)) cpSync(join(store, log), join(early, log));
  rmSync(store, { recursive: true });
  cpSync(early, store, { recursive: true });
}

const secure = ['user add root:secret', 'user grant-role root root', 'auth enable'];

test('a single node recovers keys, compactions, leases and users from its log', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 1);
  const member = cluster.members[0]!;
  await losePower(t, member, ['put a 1', 'put a 2', 'put b 1', 'del b', 'compact 4', 'lease grant 600', ...secure]);

  // However often the operator tries, a wrong --wal-dir does not begin a new cluster.
  const wal = join(member.directory, 'member/wal');
  renameSync(wal, `${wal}.away`);
  for (let start = 0; start < 2; start++) {
    const refused = spawnRollcall(t, [...memberArgs(member), `--initial-cluster=${cluster.initialCluster}`]);
    await refused.ended;
    t.regex(refused.stderr, /has no write-ahead log; restore the missing files/);
  }
  renameSync(`${wal}.away`, wal);

  await cluster.startMember(member);
  t.regex((await attempt(member, 'get a')).stderr, /user name is empty/);
  t.is(await run(member, `${root} get --from-key a`), 'a\n2\nlast\nthe-last-value\n');
  t.regex((await attempt(member, `${root} get a --rev=3`)).stderr, /compacted/);
  t.regex(await run(member, `${root} lease list`), /found 1 leases/);
});

test('a member recovers without the others, and then has the same hash', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const [member, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  await losePower(t, member, ['put a 1', 'put b 2', 'del a']);
  for (const other of others) await other.process!.end('SIGKILL');

  const starting = cluster.startMember(member);
  const first = await eventually('the member answers', () => run(member, 'get --from-key a --consistency=s'));
  t.is(first, 'b\n2\nlast\nthe-last-value\n');

  await Promise.all([starting, ...others.map((other) => cluster.startMember(other))]);
  const hashes = await Promise.all(cluster.members.map((each) => run(each, 'endpoint hashkv --rev=5 -w json')));
  t.is(new Set(hashes.map((text) => JSON.parse(text)[0].HashKV.hash)).size, 1);
});

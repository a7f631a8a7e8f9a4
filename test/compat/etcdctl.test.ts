// Debian's etcdctl with a core node and with Debian's etcd: the same commands must print the same
// text on stdout and stderr, apart from ids and numbers that differ between any two clusters.

import { spawn } from 'node:child_process';
import type { ExecutionContext } from 'ava';
import { etcdEndpoint } from '../harness/endpoints.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';

async function rollcall(t: ExecutionContext): Promise<string> {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  return `127.0.0.1:${client}`;
}

function ctl(endpoint: string, args: readonly string[]): ReturnType<typeof execute> {
  return execute('etcdctl', ['--endpoints', endpoint, ...args], { env: { ETCDCTL_API: '3' } });
}

/** Ids (in hexadecimal, without leading zeros), ports and times differ; all else must be equal. */
function comparable(text: string): string {
  return text
    .replace(/127\.0\.0\.1:\d+/g, 'ENDPOINT')
    .replace(/"(cluster_id|member_id|raft_term|ID|lease|leader|dbSize\w*|raft\w+)":\d+/g, '"$1":N')
    .replace(/"ts":"[^"]*"|"target":"[^"]*"|client-[-0-9a-f]+/g, '')
    .replace(/\b[0-9a-f]{12,16}\b/g, 'ID')
    .replace(/took = \S+/g, 'took');
}

const scenario: readonly (readonly string[])[] = [
  ['put', 'a', '1'],
  ['put', 'a', '2', '--prev-kv'],
  ['put', 'b/1', 'x', '-w', 'json'],
  ['put', 'b/2', 'y'],
  ['put', 'b/3', 'ä z'],
  ['get', 'a'],
  ['get', 'missing'],
  ['get', '--prefix', 'b/'],
  ['get', '--prefix', 'b/', '-w', 'json'],
  ['get', '--prefix', 'b/', '--keys-only'],
  ['get', '--prefix', 'b/', '--limit', '2', '-w', 'json'],
  ['get', '--prefix', 'b/', '--sort-by', 'MODIFY', '--order', 'DESCEND'],
  ['get', '--prefix', 'b/', '--sort-by', 'VALUE', '--order', 'ASCEND'],
  ['get', '--from-key', 'b'],
  ['get', 'a', '--rev', '2'],
  ['get', 'a', '--rev', '1'],
  ['get', 'a', '--rev', '99'],
  ['get', 'a', '--hex'],
  ['put', 'a', '--ignore-value', '--lease', '1'],
  ['put', 'new', '--ignore-value'],
  ['del', 'b/1', '--prev-kv'],
  ['del', '--prefix', 'b/'],
  ['del', 'nothing'],
  ['compaction', '4'],
  ['get', 'a', '--rev', '3'],
  ['compaction', '4'],
  ['compaction', '999'],
  ['lease', 'timetolive', '123'],
  ['lease', 'revoke', '123'],
  ['lease', 'list'],
  ['endpoint', 'health'],
  ['member', 'list'],
  ['put', '', 'no key'],
];

withEtcd('the same commands give the same answers as from etcd', async (t) => {
  const [ours, theirs] = await Promise.all([rollcall(t), etcdEndpoint(t)]);
  for (const args of scenario) {
    const [a, b] = [await ctl(ours, args), await ctl(theirs, args)];
    const title = `etcdctl ${args.join(' ')}`;
    t.is(a.code, b.code, title);
    t.is(comparable(a.stdout), comparable(b.stdout), title);
    t.is(comparable(a.stderr), comparable(b.stderr), title);
  }
});

withEtcd('a lease is granted, kept alive, listed and revoked', async (t) => {
  const endpoint = await rollcall(t);
  const granted = await ctl(endpoint, ['lease', 'grant', '60']);
  const id = /^lease (\w+) granted with TTL\(60s\)/.exec(granted.stdout)?.[1];
  t.truthy(id, granted.stdout + granted.stderr);
  t.is((await ctl(endpoint, ['put', 'k', 'v', '--lease', id!])).stdout, 'OK\n');
  t.regex((await ctl(endpoint, ['lease', 'keep-alive', '--once', id!])).stdout, /keepalived with TTL\(60\)/);
  t.regex(
    (await ctl(endpoint, ['lease', 'timetolive', '--keys', id!])).stdout,
    /granted with TTL\(60s\), remaining\(\d+s\), attached keys\(\[k\]\)/,
  );
  t.regex((await ctl(endpoint, ['lease', 'list'])).stdout, new RegExp(id!));
  t.is((await ctl(endpoint, ['lease', 'revoke', id!])).stdout, `lease ${id} revoked\n`);
  t.is((await ctl(endpoint, ['get', 'k'])).stdout, '');
});

withEtcd('a request above 1.5 MiB is refused with etcd’s message', async (t) => {
  const endpoint = await rollcall(t);
  const child = spawn('etcdctl', ['--endpoints', endpoint, 'put', 'big'], {
    env: { ...process.env, ETCDCTL_API: '3' },
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  child.stdin.end(Buffer.alloc(1_700_000, 'x'));
  const [code] = await nextEvent(child, 'close');
  t.not(code, 0);
  t.regex(stderr, /etcdserver: request is too large/);
});

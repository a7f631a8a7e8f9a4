// A two-node PostgreSQL cluster managed by Patroni, which uses us through its etcd3 section. It
// starts, changes its primary on request and when the primary is killed, and stays stable while
// core nodes are killed and restarted.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { PatroniNode, patroniInstalled } from '../harness/patroni-node.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { startHost } from '../registry/sites/real-sites.ts';

const withPatroni = testUnless(patroniInstalled ? undefined : 'not installed: patroni, postgresql').serial;

const settlesWithinMs = 90_000;

/**
 * Waits until both nodes agree that `primary` is the primary, and the other one follows it on the
 * current timeline. Each change of primary starts a new timeline.
 */
async function settled(
  t: ExecutionContext,
  nodes: readonly PatroniNode[],
  primary: PatroniNode,
  changes: number,
): Promise<void> {
  const seen: string[] = [];
  const timeline = changes + 1;
  const expected = nodes.map((node) => `${node.name} ${node === primary ? 'leader' : 'replica'} ${timeline}`);
  await eventually(
    () => `${expected.join()} expected, but ${seen.join()}\n${nodes.map((node) => node.output).join('\n----\n')}`,
    async () => {
      const views = await Promise.all(nodes.map((node) => node.cluster()));
      seen.splice(0, seen.length, JSON.stringify(views));
      return views.every((members) => {
        const lines = members.map(({ name, role, timeline: own }) => `${name} ${role} ${own}`).sort();
        const running = members.every(({ state }) => state === 'running' || state === 'streaming');
        return running && lines.join() === expected.join();
      });
    },
    settlesWithinMs,
  );
  t.is(await primary.sql('select pg_is_in_recovery()'), 'f');
}

/** Checks that a row written to the primary reaches the other node. */
async function replicates(t: ExecutionContext, from: PatroniNode, to: PatroniNode, row: string): Promise<void> {
  t.is(await from.sql(`insert into rows values ('${row}')`), '');
  await eventually(
    () => `${row} does not reach ${to.name}`,
    async () => (await to.sql('select name from rows')).split('\n').includes(row),
    settlesWithinMs,
  );
}

async function twoNodes(t: ExecutionContext, cluster: TestCluster): Promise<readonly [PatroniNode, PatroniNode]> {
  const directory = temporaryDirectory(t);
  const endpoints = cluster.endpoints.map((url) => url.slice('http://'.length));
  const node = async (name: string): Promise<PatroniNode> => {
    const [postgres, rest] = await freePorts(2);
    return new PatroniNode(t, { name, directory, ports: { postgres: postgres!, rest: rest! } }, endpoints);
  };
  const [first, second] = [await node('pg0'), await node('pg1')];
  first.start();
  // The first node initializes the database, so the test knows the primary.
  await eventually(
    () => `no primary:\n${first.output}`,
    async () => (await first.cluster()).some(({ role, state }) => role === 'leader' && state === 'running'),
    settlesWithinMs,
  );
  second.start();
  await settled(t, [first, second], first, 0);
  return [first, second];
}

for (const count of [1, 3])
  withPatroni(
    `Patroni runs two PostgreSQL nodes on ${count === 1 ? 'one core node' : 'three core nodes'}`,
    async (t) => {
      t.timeout(600_000);
      const cluster = await TestCluster.start(t, count);
      const nodes = await twoNodes(t, cluster);
      const [first, second] = nodes;
      t.is(await first.sql('create table rows (name text)'), '');
      await replicates(t, first, second, 'bootstrap');

      for (const member of cluster.members) {
        await member.process!.end('SIGKILL');
        await cluster.startMember(member);
      }
      await settled(t, nodes, first, 0);
      await replicates(t, first, second, 'core nodes killed');

      t.regex(await first.switchover(second.name), /^Successfully switched over to "pg1"/);
      await settled(t, nodes, second, 1);
      await replicates(t, second, first, 'switchover');

      await second.kill();
      await eventually(
        () => `no failover:\n${first.output}`,
        async () => (await first.sql('select pg_is_in_recovery()')) === 'f',
        settlesWithinMs,
      );
      t.is(await first.sql("insert into rows values ('failover')"), '');
      second.start();
      await settled(t, nodes, first, 2);
      await replicates(t, first, second, 'return');
      t.is(
        await second.sql('select name from rows'),
        ['bootstrap', 'core nodes killed', 'switchover', 'failover', 'return'].join('\n'),
      );
    },
  );

withPatroni('primary.db follows a switchover and a failover, and the replica stays healthy', async (t) => {
  t.timeout(600_000);
  const cluster = await TestCluster.start(t, 1);
  const nodes = await twoNodes(t, cluster);
  const [first, second] = nodes;
  const directory = temporaryDirectory(t);
  for (const { name, ports } of nodes) {
    const role = { http: `http://127.0.0.1:${ports.rest}/primary`, interval: '500ms', tag: 'primary' };
    const checks = [{ tcp: `:${ports.postgres}`, interval: '500ms' }, role];
    writeFileSync(join(directory, `${name}.json`), JSON.stringify({ service: 'db', port: ports.postgres, checks }));
  }
  const host = await startHost(t, cluster.endpoints[0]!, `--config-dir=${directory}`);
  const primaryIs = ({ name, ports }: PatroniNode) =>
    eventually(name, async () => (await host.ports('primary.db.service')) === `${ports.postgres}`, settlesWithinMs);
  await primaryIs(first);
  await eventually(
    'two healthy instances',
    async () => (await host.json('/v1/health/service/db?passing')).length === 2,
  );

  t.regex(await first.switchover(second.name), /^Successfully switched over/);
  await primaryIs(second);
  await settled(t, nodes, second, 1);
  await second.kill();
  await primaryIs(first);
  // Patroni answers /primary with 200 as soon as it has the leader lock, and promotes PostgreSQL afterwards.
  await eventually('the promotion', async () => (await first.sql('select pg_is_in_recovery()')) === 'f');
});

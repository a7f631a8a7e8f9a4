// What monitoring sees of running members: metrics with the names used in etcd's dashboards and
// alerts, accepted by Prometheus' own linter, and the v2 API as etcdctl prints it.

import { spawnSync } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { type ClusterMember, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { boardMetrics, documentedMetrics } from '../server/metrics/etcd-board-metrics.ts';
import { type Exposition, readExposition } from '../server/metrics/exposition.ts';

// One after the other, because each starts up to three members.
const withEtcdctl = withTools('etcdctl').serial;
const withPromtool = withTools('promtool').serial;

async function scrape(url: string): Promise<Exposition> {
  return readExposition(await (await fetch(`${url}/metrics`)).text());
}

async function putSome(cluster: TestCluster): Promise<void> {
  const request = PutRequest.create({ key: Buffer.from('a'), value: Buffer.from('1') });
  await cluster.client().put(request, outgoingCall({ timeoutMs: 20_000 }));
}

function ctl(endpoints: readonly string[], args: readonly string[]): ReturnType<typeof execute> {
  return execute('etcdctl', ['--endpoints', endpoints.join(','), ...args], { env: { ETCDCTL_API: '2' } });
}

/** Members publish their names and URLs once they know a leader. */
async function published(cluster: TestCluster): Promise<void> {
  await eventually('a member has not told its client URL', async () => {
    const text = await (await fetch(`${cluster.endpoints[0]}/v2/members`)).text();
    return cluster.members.every(({ endpoint }) => text.includes(endpoint));
  });
}

interface V2Stats {
  readonly id: string;
  readonly state: string;
  readonly leaderInfo: { readonly leader: string };
  readonly sendAppendRequestCnt: number;
  readonly followers: Readonly<Record<string, { readonly latency: { readonly average: number } }>>;
  readonly setsSuccess: number;
}

async function stats(url: string, name: string): Promise<{ status: number; body: V2Stats }> {
  const response = await fetch(`${url}/v2/stats/${name}`);
  return { status: response.status, body: (await response.json()) as V2Stats };
}

/** Returns the leader, and checks the v2 statistics about it. */
async function expectStats(t: ExecutionContext, cluster: TestCluster): Promise<ClusterMember> {
  const selves = await Promise.all(cluster.endpoints.map((url) => stats(url, 'self')));
  const leading = selves.findIndex(({ body }) => body.state === 'StateLeader');
  t.is(selves.filter(({ body }) => body.state === 'StateFollower').length, 2);
  for (const { body } of selves) t.is(body.leaderInfo.leader, selves[leading]!.body.id);
  const leader = cluster.members[leading]!;
  await eventually('both followers are counted', async () => {
    const { body } = await stats(leader.endpoint, 'leader');
    const followers = Object.values(body.followers);
    return followers.length === 2 && followers.every(({ latency }) => latency.average > 0);
  });
  t.true(selves[leading]!.body.sendAppendRequestCnt > 0);
  const other = await stats(cluster.endpoints[(leading + 1) % 3]!, 'leader');
  t.is(other.status, 403);
  t.deepEqual(other.body as object, { message: 'not current leader' });
  const totals = await Promise.all(cluster.endpoints.map((url) => stats(url, 'store')));
  t.is(
    totals.reduce((sum, { body }) => sum + body.setsSuccess, 0),
    1,
  );
  return leader;
}

/** The other members count the change of leader, and the messages that they cannot send. */
async function expectLoss(t: ExecutionContext, cluster: TestCluster, leader: ClusterMember): Promise<void> {
  const others = cluster.members.filter((member) => member !== leader);
  await leader.process!.end('SIGKILL');
  await eventually('the others count no new leader', async () => {
    const both = await Promise.all(others.map(({ endpoint }) => scrape(endpoint)));
    const changed = both.every((metrics) => metrics.sum('etcd_server_leader_changes_seen_total') >= 2);
    return changed && both.some((metrics) => metrics.sum('etcd_network_peer_sent_failures_total') > 0);
  });
  const metrics = await scrape(others[0]!.endpoint);
  t.is(metrics.sum('etcd_network_active_peers'), 1);
  t.true(metrics.sum('etcd_network_disconnected_peers_total') >= 1);
}

test.serial(
  'every metric of etcd’s boards and alerts is there, with its meaning: of a working cluster, and of one that loses its leader',
  async (t) => {
    t.timeout(240_000);
    const cluster = await TestCluster.start(t, 3);
    await putSome(cluster);
    const [first] = cluster.members;
    await eventually(
      'round trips to both peers are measured',
      async () => (await scrape(first!.endpoint)).sum('etcd_network_peer_round_trip_time_seconds_count') >= 2,
    );
    for (const path of ['/health', '/readyz']) await fetch(first!.endpoint + path);
    const metrics = await scrape(first!.endpoint);
    for (const [name, { type, labels = [] }] of Object.entries(boardMetrics)) {
      t.is(metrics.types.get(name), type, name);
      const series = metrics.series(type === 'histogram' ? `${name}_bucket` : name);
      t.true(series.size > 0, `${name} has no series`);
      for (const text of series.keys())
        for (const label of labels) t.true(text.includes(`${label}="`), `${name} ${label}`);
    }
    for (const name of documentedMetrics) t.true(metrics.types.has(name), name);
    t.is(metrics.sum('etcd_server_has_leader'), 1);
    t.true(metrics.sum('etcd_network_peer_sent_bytes_total') > 0);
    t.true(metrics.sum('etcd_network_peer_received_bytes_total') > 0);
    t.is(metrics.sum('etcd_network_active_peers'), 2);
    t.true(metrics.sum('etcd_disk_wal_fsync_duration_seconds_count') > 0);
    t.true(metrics.sum('etcd_disk_wal_write_bytes_total') > 0);
    t.true(metrics.sum('process_resident_memory_bytes') > 1e6);
    await expectLoss(t, cluster, await expectStats(t, cluster));
  },
);

withPromtool('promtool has no complaints about the metrics', async (t) => {
  t.timeout(240_000);
  const [port] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${port}`;
  const cluster = await TestCluster.start(t, 1, [`--listen-metrics-urls=${metricsUrl}`]);
  await putSome(cluster);
  await fetch(`${metricsUrl}/readyz`);
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  const { stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' });
  // Two of etcd's own metrics count in milliseconds.
  const isEtcds = /^etcd_debugging_mvcc_db_compaction_(pause|total)_duration_milliseconds use base unit "seconds"/;
  const lines = `${stdout}${stderr}`.split('\n').filter((line) => line !== '' && !isEtcds.test(line));
  t.deepEqual(lines, []);
});

test.serial('--metrics basic omits the durations of calls, as in etcd', async (t) => {
  const cluster = await TestCluster.start(t, 1, ['--metrics=basic']);
  const { types } = await scrape(cluster.endpoints[0]!);
  t.false(types.has('grpc_server_handling_seconds'));
  t.true(types.has('grpc_server_handled_total'));
});

async function expectMembers(t: ExecutionContext, cluster: TestCluster): Promise<void> {
  await published(cluster);
  const list = await ctl(cluster.endpoints, ['member', 'list']);
  t.is(list.stderr, '');
  const lines = list.stdout.trimEnd().split('\n');
  t.is(lines.length, cluster.members.length);
  for (const { name, peerUrl, endpoint } of cluster.members) {
    const line = new RegExp(
      `^[0-9a-f]{1,16}: name=${name} peerURLs=${peerUrl} clientURLs=${endpoint} isLeader=(true|false)$`,
    );
    t.true(
      lines.some((text) => line.test(text)),
      `${name} in ${list.stdout}`,
    );
  }
  t.is(lines.filter((text) => text.endsWith('isLeader=true')).length, 1);
  const health = await ctl(cluster.endpoints, ['cluster-health']);
  t.is(health.code, 0, health.stdout);
  const told = health.stdout.trimEnd().split('\n');
  t.is(told.pop(), 'cluster is healthy');
  t.is(told.length, cluster.members.length);
  for (const text of told)
    t.regex(text, /^member [0-9a-f]{1,16} is healthy: got healthy result from http:\/\/127\.0\.0\.1:\d+$/);
}

withEtcdctl('etcdctl v2 lists one member and reports it as healthy, also through a proxy', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 1);
  await expectMembers(t, cluster);
  const [port] = await freePorts(1);
  await startRollcall(t, ['proxy', `--endpoints=${cluster.endpoints[0]}`, `--listen-addr=127.0.0.1:${port}`]);
  const proxied = await ctl([`http://127.0.0.1:${port}`], ['member', 'list']);
  t.is(proxied.stdout, (await ctl(cluster.endpoints, ['member', 'list'])).stdout);
});

withEtcdctl(
  'etcdctl v2 lists three members, reports them as healthy, changes them, and detects a failure',
  async (t) => {
    t.timeout(240_000);
    const cluster = await TestCluster.start(t, 3);
    await expectMembers(t, cluster);
    const peerUrl = 'http://127.0.0.1:1';
    // New members are refused until the others have been connected for a while, as in etcd.
    await eventually(
      'the member is added',
      async () => (await ctl(cluster.endpoints, ['member', 'add', 'n3', peerUrl])).code === 0,
    );
    const added = /^([0-9a-f]+)\[unstarted\]: peerURLs=http:\/\/127\.0\.0\.1:1$/m.exec(
      (await ctl(cluster.endpoints, ['member', 'list'])).stdout,
    )?.[1];
    t.truthy(added);
    const update = await ctl(cluster.endpoints, ['member', 'update', added!, 'http://127.0.0.1:2']);
    t.is(update.stdout, `Updated member with ID ${added} in cluster\n`);
    const remove = await ctl(cluster.endpoints, ['member', 'remove', added!]);
    t.is(remove.stdout, `Removed member ${added} from cluster\n`);
    const again = await fetch(`${cluster.endpoints[0]}/v2/members/${added}`, { method: 'DELETE' });
    t.is(again.status, 410);
    await cluster.members[2]!.process!.end('SIGKILL');
    const checkHealth = () => ctl(cluster.endpoints.slice(0, 2), ['cluster-health']);
    // If that was the leader, the others are unhealthy until they have elected a new one.
    await eventually(
      'two members are healthy',
      async () => (await checkHealth()).stdout.match(/ is healthy: /g)?.length === 2,
    );
    const health = await checkHealth();
    t.is(health.code, 5);
    t.regex(health.stdout, /^member [0-9a-f]+ is unreachable: \[http:\/\/127\.0\.0\.1:\d+\] are all unreachable$/m);
    t.regex(health.stdout, /^cluster is degraded$/m);
  },
);

// Discovery with Debian's etcd on the other side: as the cluster that serves it to us, with both
// protocols, and as the members that bootstrap through our cluster.

import type { ExecutionContext } from 'ava';
import { networkClient } from '../../../common/client/network-client.ts';
import { silentLogger } from '../../../common/log.ts';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { serveService } from '../../../common/port/serve/serve-service.ts';
import { addV2KeysRoutes } from '../../../common/port/v2-api/keys/v2-keys-routes.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { bootstrapConfig } from '../../../server/bootstrap/bootstrap-source.ts';
import { nodeHttp } from '../../../server/bootstrap/node-http.ts';
import { systemNames } from '../../../server/bootstrap/node-names.ts';
import { planBootstrap } from '../../../server/bootstrap/plan-bootstrap.ts';
import type { BootstrapPlan } from '../../../server/bootstrap/planned-members.ts';
import { Etcd, etcdctl } from '../../harness/etcd.ts';
import { eventually, Hopeless } from '../../harness/eventually.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { loopbackNames } from '../../harness/no-network.ts';
import { withEtcd } from '../../harness/tools.ts';
import { refusal } from './world.ts';

/** A cluster of one member, with the v2 API enabled. */
function startAlone(t: ExecutionContext): Promise<Etcd> {
  return Etcd.launch(t, { flags: ['--enable-v2=true'] });
}

function clientOf(t: ExecutionContext, endpoint: string): Service {
  const client = networkClient({ endpoints: endpoint, clock: realClock, random: systemRandom, log: silentLogger });
  t.teardown(() => client.close());
  return client;
}

function plan(flags: Partial<Parameters<typeof bootstrapConfig>[0]>, n: number): Promise<BootstrapPlan> {
  const local = { name: `infra${n}`, advertisePeerUrls: [`http://10.0.0.${n}:2380`] };
  const config = bootstrapConfig(
    {
      ...{ initialCluster: '', initialClusterToken: 'etcd-cluster', initialClusterState: 'new' },
      ...{ discovery: '', discoveryProxy: '', discoveryFallback: 'exit', discoverySrv: '', discoverySrvName: '' },
      ...{ discoveryToken: '', discoveryEndpoints: [] },
      ...flags,
    },
    local,
  );
  return planBootstrap(config, local, {
    ...{ clock: realClock, random: systemRandom, log: silentLogger, names: systemNames() },
    // No server runs at these members' addresses.
    http: () => Promise.reject(new Error('unreachable')),
    httpThrough: (proxy) => nodeHttp({ clock: realClock, names: loopbackNames, proxy }),
    connect: (endpoints) => {
      const client = networkClient({ endpoints, clock: realClock, random: systemRandom, log: silentLogger });
      return { service: client, close: () => client.close() };
    },
  });
}

async function threeJoinAndTheFourthIsTurnedAway(
  t: ExecutionContext,
  join: (n: number) => Promise<BootstrapPlan>,
): Promise<void> {
  const plans = await Promise.all([1, 2, 3].map(join));
  const lists = plans.map((each) => (each.kind === 'found' ? each.members : []));
  t.deepEqual(lists[0]!.map(({ name }) => name).sort(), ['infra1', 'infra2', 'infra3']);
  t.deepEqual(lists[1], lists[0]);
  t.deepEqual(lists[2], lists[0]);
  t.regex(await refusal(() => join(4)), /failed to join discovery cluster \(discovery: cluster is full\)/);
}

withEtcd(
  'three members find each other by the v3 protocol through a real etcd, and the fourth is rejected because the cluster is full',
  async (t) => {
    const etcd = await startAlone(t);
    await eventually(
      'etcd answers',
      async () => (await etcdctl(etcd.endpoint, 'put', '/_etcd/registry/abc/_config/size', '3')).code === 0,
    );
    await threeJoinAndTheFourthIsTurnedAway(t, (n) =>
      plan({ discoveryToken: 'abc', discoveryEndpoints: [etcd.endpoint] }, n),
    );
    const { stdout } = await etcdctl(
      etcd.endpoint,
      'get',
      '--prefix',
      '/_etcd/registry/abc/members/',
      '--print-value-only',
    );
    t.deepEqual(
      stdout.trim().split('\n').sort(),
      [1, 2, 3].map((n) => `infra${n}=http://10.0.0.${n}:2380`),
    );
  },
);

withEtcd(
  'three members find each other by the v2 protocol through a real etcd, and the fourth is rejected because the cluster is full',
  async (t) => {
    const etcd = await startAlone(t);
    const url = `${etcd.endpoint}/v2/keys/discovery/abc`;
    await eventually('etcd answers', () => putSize(url));
    await threeJoinAndTheFourthIsTurnedAway(t, (n) => plan({ discovery: url }, n));
  },
);

async function putSize(url: string, size = 3): Promise<boolean> {
  const body = new URLSearchParams({ value: String(size) });
  const response = await fetch(`${url}/_config/size`, { method: 'PUT', body }).catch(() => undefined);
  return response?.status === 201;
}

for (const [title, serviceFor] of [
  ['a store in memory', async () => new ModelEtcd().service],
  [
    'a real etcd through our client',
    async (t: ExecutionContext) => {
      const etcd = await startAlone(t);
      await eventually('etcd answers', async () => (await etcdctl(etcd.endpoint, 'get', 'x')).code === 0);
      return clientOf(t, etcd.endpoint);
    },
  ],
] as const) {
  withEtcd(
    `three real etcds bootstrap a cluster with --discovery through our v2 keys over ${title}; the fourth exits`,
    async (t) => {
      const service = await serviceFor(t);
      const served = await serveService({
        service,
        listen: [{ host: '127.0.0.1', port: 0 }],
        option: '--listen-client-urls',
        clock: realClock,
        log: silentLogger,
        health: { alarms: () => [], hasLeader: () => true, isLearner: () => false, read: () => {} },
        versions: () => ({ etcdserver: '3.6.0', etcdcluster: '3.6.0', storage: '3.6.0', rollcall: '0.0.0' }),
        metrics: new MetricsRegistry(),
        routes: (router) => addV2KeysRoutes(router, { service, clock: realClock, log: silentLogger }),
      });
      t.teardown(() => served.close(0));
      const url = `http://127.0.0.1:${served.addresses[0]!.port}/v2/keys/discovery/${title.replaceAll(' ', '-')}`;
      t.true(await putSize(url));
      const discovery = ['--discovery', url, '--discovery-fallback', 'exit', '--log-level', 'info'];
      const etcds = await Promise.all([1, 2, 3].map((n) => Etcd.launch(t, { name: `infra${n}`, flags: discovery })));
      await eventually('three members are started', async () => {
        const ended = etcds.find(({ exitCode }) => exitCode !== null);
        if (ended !== undefined) throw new Hopeless(`etcd ended: ${ended.output()}`);
        const { stdout } = await etcdctl(etcds[0]!.endpoint, 'member', 'list');
        return (stdout.match(/, started, infra\d, /g) ?? []).length === 3;
      });
      await eventually(
        'the cluster accepts a write',
        async () => (await etcdctl(etcds[2]!.endpoint, 'put', 'it', 'works')).code === 0,
      );
      const fourth = await Etcd.launch(t, { name: 'infra4', flags: discovery });
      const { code: exitCode } = await fourth.ended();
      t.regex(fourth.output(), /discovery: cluster is full/);
      t.not(exitCode, 0);
    },
  );
}

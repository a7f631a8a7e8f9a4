// How many views a process keeps, and for how long.

import test from 'ava';
import { Rights } from '../../access/acl/rights.ts';
import { silentLogger } from '../../common/log.ts';
import { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { DashboardViews, viewIdleMs, viewsMax } from '../../dashboard/dashboard-views.ts';
import { OnDemandRegistry } from '../../registry/on-demand-registry.ts';
import { rule } from '../access/acl/records.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { noNetwork } from '../harness/no-network.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

const of = (service: string, token = 'token a') => ({
  holder: ['address 127.0.0.1', token] as const,
  datacenter: '',
  rights: new Rights([{ ...rule(`read service ${service}`), from: '' }]),
});

test('tokens with equal rules share a view, and a view that nobody asks for makes room', async (t) => {
  const clock = new SimulatedClock();
  const parts = { clock, log: silentLogger, random: seededRandom(1), service: new ModelEtcd().service };
  const limitList = new LimitList();
  const views = new DashboardViews({
    limitList,
    ...parts,
    hello: { version: '0.0.0', role: 'agent', name: 'host-a', showsAllKeys: false },
    registry: new OnDemandRegistry(parts),
    cluster: undefined,
    access: noNetwork.access,
    foreignLayouts: [],
    datacenters: async () => new Map(),
  });
  const first = await views.of(of('s0'));
  for (let at = 1; at < viewsMax; at++) t.not(await views.of(of(`s${at}`)), first);
  await t.throwsAsync(views.of(of('more')), { message: /already shows 16 views/ });
  await t.notThrowsAsync(views.of(of('other', 'token b')));
  t.like(limitList.near(), [{ name: 'dashboard views', holder: 'address 127.0.0.1, token a' }]);
  t.is(await views.of({ ...of('all'), rights: undefined }), views.home);
  await clock.runFor(viewIdleMs - 1);
  t.is(await views.of(of('s0')), first);
  await clock.runFor(1);
  await t.notThrowsAsync(views.of(of('more')));
  t.is(await views.of(of('s0')), first);
  await t.throwsAsync(views.of({ ...of('all'), datacenter: 'dc9' }), { message: /knows no datacenter "dc9"/ });
});

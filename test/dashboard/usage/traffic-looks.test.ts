// When the dashboard asks proxies for their traffic, and when it stops.

import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { lookIdleMs, TrafficLooks } from '../../../dashboard/usage/traffic-looks.ts';
import { subscribedServicesMax, subscriptionRecords } from '../../../registry/records/reports/proxy-reports.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { shop, trafficKeys } from '../page/used-site.ts';

function start() {
  const clock = new SimulatedClock();
  const store = new ModelEtcd(clock);
  const looks = new TrafficLooks({ clock, random: seededRandom(1) });
  const ask = (label: string, hosts = 4) => looks.ask({ label, hosts, rights: { id: '', service: store.service } });
  const open = (): number =>
    Object.keys(store.values).filter((key) => key.startsWith(subscriptionRecords.prefix)).length;
  return { clock, store, looks, ask, open };
}

test('pages share one look, which ends some seconds after their last request', async (t) => {
  const { clock, store, ask, open } = start();
  for (let round = 0; round < 10; round++) {
    ask('cart');
    ask('cart');
    await clock.runFor(2_000);
    t.is(open(), 1);
  }
  store.putAll(trafficKeys(shop));
  await clock.settle();
  const { instances, reportingHosts } = ask('cart');
  t.is(reportingHosts, 4);
  t.like(instances.first.at(-1), { id: 'cart-3', perSecond: 100, requests: 200, failed: 104 });
  await clock.runFor(lookIdleMs + 100);
  t.deepEqual([open(), store.watches, clock.pendingTimers], [0, 0, 0]);
});

test('nothing is written for a service that no host proxies', async (t) => {
  const { clock, store, ask } = start();
  const before = store.revision;
  t.is(ask('db', 0).proxyingHosts, 0);
  await clock.runFor(1_000);
  t.is(store.revision, before);
});

test('beyond the limit, a page gets the reason', async (t) => {
  const { clock, looks, ask, open } = start();
  for (let index = 0; index < subscribedServicesMax; index++) ask(`svc-${index}`);
  t.regex(ask('cart').problem!, /already show the traffic of 20 services/);
  t.is(ask('svc-0').problem, undefined);
  await clock.runFor(100);
  t.is(open(), subscribedServicesMax);
  looks.close();
  await clock.runFor(100);
  t.is(open(), 0);
});

import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Datacenter } from '../../../registry/follow/datacenter.ts';
import { skydnsLayout } from '../../../registry/records/layouts/foreign-layouts.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const staleForMs = 60_000;

function feeding() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const log = new RecordingLogger();
  const layouts = [rollcallLayout(), skydnsLayout('/skydns/')];
  const feed = new Datacenter({ name: 'dc1', layouts, staleForMs, clock, random: seededRandom(1), log });
  const { catalog } = feed;
  const calls: number[] = [];
  return { clock, etcd, log, catalog, feed, calls };
}

test('every layout is followed, and so are the host names in it', async (t) => {
  const { clock, etcd, catalog, feed } = feeding();
  etcd.put('/rollcall/services/web/1', 'db.example.com:80');
  etcd.put('/skydns/api/1', '{"host":"10.0.0.2","port":1}');
  t.is(feed.freshness, 'loading');
  feed.connect(etcd.service);
  await clock.runFor(100);
  t.is(feed.freshness, 'live');
  t.deepEqual([...catalog.services()].map(({ label }) => label).toSorted(), ['api', 'web']);
  t.deepEqual([...catalog.hostNames], ['db.example.com']);
  etcd.delete('/rollcall/services/web/1');
  await clock.runFor(100);
  t.is(catalog.hostNames.size, 0);
  feed.close();
  t.is(clock.pendingTimers, 0);
});

test('the last known state is stale without the cluster, expires, and is live again afterwards', async (t) => {
  const { clock, etcd, catalog, feed, log } = feeding();
  t.teardown(() => {
    feed.close();
  });
  etcd.put('/rollcall/services/web/1', '10.0.0.1:80');
  feed.connect(etcd.service);
  await clock.runFor(100);
  etcd.down = new Error('no route');
  etcd.cut();
  await clock.runFor(1_000);
  t.is(feed.freshness, 'stale');
  t.is(catalog.service('web')?.size, 1);
  await clock.runFor(staleForMs);
  t.is(feed.freshness, 'expired');
  etcd.down = undefined;
  await clock.runFor(20_000);
  t.is(feed.freshness, 'live');
  t.is(log.lines.filter(({ level }) => level === 'error').length, 1);
});

test('a registry that was read just before the cluster became unavailable is the last known state', async (t) => {
  const { clock, etcd, catalog, feed } = feeding();
  t.teardown(() => {
    feed.close();
  });
  etcd.put('/rollcall/services/web/1', '10.0.0.1:80');
  const { watch } = etcd.service;
  etcd.service.watch = (call, out) => {
    etcd.down = new Error('no route');
    return watch(call, out);
  };
  feed.connect(etcd.service);
  await clock.runFor(1_000);
  t.is(feed.freshness, 'stale');
  t.is(catalog.service('web')?.size, 1);
});

test('subscribers hear of changes that were missed while the store was wiped and filled again', async (t) => {
  const { clock, etcd, catalog, feed, calls } = feeding();
  t.teardown(() => {
    feed.close();
  });
  for (let count = 0; count < 9; count++) etcd.put('/rollcall/services/web/1', `10.0.0.${count}:80`);
  feed.connect(etcd.service);
  await clock.runFor(100);
  const before = catalog.serviceRevision('web');
  catalog.changes.subscribe('web', () => calls.push(catalog.serviceRevision('web')));
  etcd.wipe();
  etcd.put('/rollcall/services/web/2', '10.0.0.2:80');
  etcd.cut();
  await clock.runFor(20_000);
  t.true(calls.length > 0);
  t.is(catalog.serviceRevision('web'), etcd.revision);
  t.true(etcd.revision < before);
});

test('a forbidden layout of another system does not stop the others, and allows no denial', async (t) => {
  const { clock, etcd, feed } = feeding();
  t.teardown(() => feed.close());
  etcd.put('/rollcall/services/web/1', '10.0.0.1:80');
  const { range } = etcd.service;
  etcd.service.range = (request, call) =>
    request.key.includes('/skydns/') ? Promise.reject(apiError('permissionDenied')) : range(request, call);
  feed.connect(etcd.service);
  await clock.runFor(2 * staleForMs);
  t.deepEqual([feed.freshness, feed.lostForMs, feed.obstacleTo({ service: 'web' })], ['live', 0, undefined]);
  t.regex(feed.doubtAbout({ service: 'api' }, true)!.problem!, /permission denied \(reading \/skydns\/\)/);
  t.like(feed.obstacleTo('everything'), { cause: 'unread' });
});

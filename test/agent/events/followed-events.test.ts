import test from 'ava';
import { eventKey, parseEvent } from '../../../agent/events/event-record.ts';
import { eventsMax, fireEvent } from '../../../agent/events/event-routes.ts';
import { FollowedEvents } from '../../../agent/events/followed-events.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { readTree } from '../../../registry/kv/kv-reads.ts';
import { eventRecords } from '../../../registry/records/kv/kv-records.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const plain = { name: '', payload: '', node: '', service: '', tag: '' };

function following() {
  const [clock, random, etcd] = [new SimulatedClock(), seededRandom(1), new ModelEtcd()];
  const { service } = etcd;
  const services = [{ id: 'web-1', tags: ['blue'] }];
  const recipient = () => ({ node: 'host-a', services });
  let started: number | undefined;
  const events = new FollowedEvents({
    clock,
    random,
    service,
    recipient,
    startRevision: () => started,
    log: silentLogger,
    onChange: () => {},
  });
  return {
    ...{ clock, etcd, events, services },
    async start() {
      started = (await readTree(service, eventRecords.prefix)).revision;
    },
    fire: (name: string, filters: object = {}) => fireEvent(service, { ...plain, name, ...filters }, random.bits64()),
    async names() {
      await Promise.all([events.follow(), clock.runFor(100)]);
      return events.all.map(({ name }) => name);
    },
  };
}

test('the halves of an id give the revision', (t) => {
  t.is(parseEvent(eventKey(0xf0n), JSON.stringify(plain), 3)?.id, '00000000-0000-00f0-0000-0000000000f3');
  t.is(parseEvent(`${eventRecords.prefix}other`, JSON.stringify(plain), 3), undefined);
  t.is(parseEvent(eventKey(1n), '{"name":1}', 3), undefined);
});

test('a host has the events since its start whose filters have meant it', async (t) => {
  const { fire, names, start, services } = following();
  await fire('before');
  await start();
  await fire('all');
  await fire('node', { node: '-a$' });
  await fire('other node', { node: '^b' });
  await fire('tag', { service: '^web', tag: 'bl' });
  await fire('other tag', { service: '^web', tag: 'green' });
  await fire('other service', { service: 'db' });
  t.deepEqual(await names(), ['all', 'node', 'tag']);

  services.splice(0, 1, { id: 'db', tags: [] });
  await fire('later', { service: 'db' });
  t.deepEqual(await names(), ['all', 'node', 'tag', 'later']);
});

test('the cluster keeps the latest events, also of writers that overlap', async (t) => {
  const { etcd, fire, names, start } = following();
  await start();
  await names();
  await Promise.all(Array.from({ length: 300 }, (_, index) => fire(String(index))));

  t.is((await readTree(etcd.service, eventRecords.prefix)).rows.length, eventsMax);
  t.deepEqual(
    await names(),
    Array.from({ length: eventsMax }, (_, index) => String(300 - eventsMax + index)),
  );
});

test('a host asks the cluster nothing until a client asks, and stops when none does', async (t) => {
  const { clock, etcd, fire, names, start } = following();
  await start();
  await clock.runFor(60_000);
  t.deepEqual(etcd.calls, ['range']);
  await names();
  t.is(etcd.watchStreams.size, 1);

  await clock.runFor(901_000);
  t.is(etcd.watchStreams.size, 0);
  await fire('meanwhile');
  t.deepEqual(await names(), ['meanwhile']);
});

test('while the cluster is away, a host answers with what it has, and catches up afterwards', async (t) => {
  const { clock, etcd, events, fire, names, start } = following();
  await start();
  await fire('missed');
  etcd.down = new Error('away');
  t.deepEqual([await names(), events.problem?.message], [[], 'away']);

  etcd.down = undefined;
  await clock.runFor(10_000);
  t.deepEqual([await names(), events.problem], [['missed'], undefined]);
});

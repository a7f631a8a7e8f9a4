import test from 'ava';
import { Event, EventEventType, KeyValue } from '../../../../common/wire/api/generated/messages.ts';
import { changesOf } from '../../../../registry/records/journal/registry-change.ts';
import { leaseRecordKey, leaseRecords } from '../../../../registry/records/leases/lease-record.ts';

const web = '/rollcall/services/web/host-a~web-1~1';
const api = '/rollcall/services/api/host-a~api-1~1';
const record = leaseRecordKey('host-a', 0x1fn);
const recordValue = leaseRecords.format({ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 1 });

function kv(key: string, modRevision: number, value = '10.0.0.1:80', lease = 0x1fn): KeyValue {
  return KeyValue.create({ key: Buffer.from(key), value: Buffer.from(value), modRevision, lease });
}

function deleted(key: string, revision: number, { value = '10.0.0.1:80', lease = 0x1fn } = {}): Event {
  const type = EventEventType.DELETE;
  return Event.create({ type, kv: kv(key, revision, '', 0n), prevKv: kv(key, revision - 1, value, lease) });
}

function causes(events: readonly Event[]): string[] {
  return changesOf(events).map(({ cause, subject, revision, index }) => {
    const name = subject.kind === 'instance' ? `${subject.service}/${subject.id}` : `node ${subject.name}`;
    return `${revision}.${index} ${name} ${cause}`;
  });
}

test('instances that vanish together with the record of their lease have expired', (t) => {
  const events = [deleted(record, 9, { value: recordValue }), deleted('/rollcall/nodes/host-a', 9), deleted(web, 9)];
  const expected = ['9.0 node host-a expired', '9.1 web/host-a~web-1~1 expired'];
  t.deepEqual(causes(events), expected);
  t.is(changesOf(events)[1]?.lease?.ttlSeconds, 15);
  // Older versions of etcd delete the keys of a lease in any order.
  t.deepEqual(causes([events[1]!, events[2]!, events[0]!]), expected);
});

test('an instance that is deleted alone, or after the record of its lease, is deregistered', (t) => {
  t.deepEqual(causes([deleted(web, 9)]), ['9.0 web/host-a~web-1~1 deregistered']);
  const goodbye = [deleted(record, 9, { value: recordValue }), deleted(web, 10), deleted(api, 10)];
  t.deepEqual(causes(goodbye), ['10.0 web/host-a~web-1~1 deregistered', '10.1 api/host-a~api-1~1 deregistered']);
});

test('a deletion of everything below a prefix is deliberate, although it includes leases', (t) => {
  const events = [
    deleted('/rollcall/registry/progress', 9, { value: '8', lease: 0n }),
    deleted(record, 9, { value: recordValue }),
    deleted(web, 9),
  ];
  t.deepEqual(causes(events), ['9.0 web/host-a~web-1~1 deregistered']);
});

test('a first value is a registration, another one a change', (t) => {
  const put = (before?: KeyValue) =>
    Event.create({ type: EventEventType.PUT, kv: kv(web, 9), ...(before === undefined ? {} : { prevKv: before }) });
  t.deepEqual(causes([put()]), ['9.0 web/host-a~web-1~1 registered']);
  t.deepEqual(causes([put(kv(web, 4))]), ['9.0 web/host-a~web-1~1 changed']);
});

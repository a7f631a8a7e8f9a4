import test from 'ava';
import { explain } from '../../../registry/journal/explanation.ts';
import { goneInstances, instancesAt, selectEntries } from '../../../registry/journal/journal-queries.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { changeWords, type JournalEntry, journalEntry } from '../../../registry/records/journal/journal-entry.ts';

const passing = { status: 'passing', isServing: true } as const;
const critical = { status: 'critical', isServing: false } as const;

function entry(atMs: number, name: string, fields: Partial<JournalEntry>): JournalEntry {
  const place = { service: 'web', slot: `host-a~${name}~0`, node: 'host-a' };
  return journalEntry({ atMs, event: 'status', kind: 'instance', name, ...place, ...fields });
}

function instance(id: string, status: Instance['status'] = 'passing'): Instance {
  return {
    service: 'web',
    id,
    slot: `host-a~${id}~0`,
    address: '10.0.0.1',
    port: 80,
    protocol: 'tcp',
    tags: [],
    meta: {},
    weight: 1,
    priority: 1,
    status,
    node: 'host-a',
    checks: [],
  };
}

/** web-1 fails from 200 to 400; web-2 leaves at 300; web-3 comes at 500; web-4 never changes. */
const entries = [
  entry(200, 'web-1', { before: passing, after: critical, cause: 'http: 500' }),
  entry(400, 'web-1', { before: critical, after: passing }),
  entry(500, 'web-3', { event: 'registered', after: passing }),
  entry(300, 'web-2', { event: 'expired', before: passing, cause: 'its lease expired', actor: 'keeper' }),
];
const present = [instance('web-1'), instance('web-3'), instance('web-4')];

test('the registry as it was: what happened since is undone', (t) => {
  const at = (atMs: number): string[] =>
    instancesAt(entries, present, atMs).map(({ id, status, cause }) => `${id} ${status} ${cause}`.trim());
  t.deepEqual(at(100), ['web-1 passing', 'web-2 passing', 'web-4 passing']);
  t.deepEqual(at(250), ['web-1 critical http: 500', 'web-2 passing', 'web-4 passing']);
  t.deepEqual(at(350), ['web-1 critical http: 500', 'web-4 passing']);
  t.deepEqual(at(500), ['web-1 passing', 'web-3 passing', 'web-4 passing']);
});

test('an instance is gone until it is registered again, also at another address', (t) => {
  const gone = goneInstances(entries, present, 0);
  t.deepEqual(
    gone.map(({ id, end }) => [id, end.cause]),
    [['web-2', 'its lease expired']],
  );
  t.deepEqual(goneInstances(entries, present, 301), [], 'too long ago');
  t.deepEqual(goneInstances(entries, [{ ...instance('web-2'), slot: 'host-a~web-2~1' }], 0), []);
});

test('since when an instance is answered: the journal knows better than a wrong clock, or if it was away', (t) => {
  const about = { service: 'web', serviceNames: [], nowMs: 1_000_000 };
  const since = (sinceMs: number, last: JournalEntry) =>
    explain({ ...about, instances: [{ instance: { ...instance('web-1'), since: sinceMs } }], entries: [last] })
      .instances[0]?.sinceMs;
  const returned = entry(600_000, 'web-1', { event: 'registered', after: passing });
  t.is(since(100_000, returned), 600_000, 'it was away');
  t.is(since(599_000, returned), 599_000, 'its own time is more exact');
  t.is(since(9_000_000, returned), 600_000, 'its clock is ahead');
  t.is(since(100_000, { ...returned, atMs: 9_000_000 }), 100_000, 'the clock of the journal is ahead');
  const held = entry(700_000, 'web-1', { event: 'held', before: passing, after: passing });
  t.is(since(100_000, held), 100_000, 'it was answered all the time');
});

test('an instance that cannot be read any more is not gone', (t) => {
  const broken = entry(600, 'web-1', { before: passing, cause: 'no JSON' });
  t.deepEqual(changeWords(broken), { before: 'passing', after: 'unreadable' });
  t.deepEqual(goneInstances([broken], [], 0), []);
  const deleted = entry(700, 'web-1', { event: 'deregistered' });
  t.deepEqual(changeWords(deleted), { before: 'unreadable', after: 'absent' });
  t.is(goneInstances([broken, deleted], [], 0).length, 1);
});

test('entries are selected by service, instance, node and time, oldest first', (t) => {
  const times = (filter: Parameters<typeof selectEntries>[1]): number[] =>
    selectEntries(entries, filter).map(({ atMs }) => atMs);
  t.deepEqual(times({}), [200, 300, 400, 500]);
  t.deepEqual(times({ service: 'WEB', name: 'web-1' }), [200, 400]);
  t.deepEqual(times({ service: 'db' }), []);
  t.deepEqual(times({ node: 'host-a', sinceMs: 300, untilMs: 400 }), [300, 400]);
});

test('a service is explained by its verdicts, what disappeared, or the names that are close', (t) => {
  const about = { instances: present.map((each) => ({ instance: each })), entries, nowMs: 1_000 };
  const names = ['web', 'shop-web', 'database', 'cart'];
  const web = explain({ service: 'web', serviceNames: names, ...about });
  t.deepEqual(
    web.instances.map(({ id, lastChange }) => [id, lastChange?.atMs]),
    [
      ['web-1', 400],
      ['web-3', 500],
      ['web-4', undefined],
    ],
  );
  t.deepEqual(
    web.gone.map(({ id }) => id),
    ['web-2'],
  );
  t.deepEqual(web.similar, []);
  t.is(explain({ service: 'web', id: 'web-1', serviceNames: names, ...about }).instances.length, 1);
  t.deepEqual(explain({ service: 'web', id: 'web-11', serviceNames: names, ...about }).similar, [
    'web-1',
    'web-3',
    'web-4',
  ]);
  const none = { instances: [], entries: [], nowMs: 1_000 };
  t.deepEqual(explain({ service: 'wbe', serviceNames: names, ...none }).similar, ['web']);
  t.deepEqual(explain({ service: 'shop', serviceNames: names, ...none }).similar, ['shop-web']);
  t.deepEqual(explain({ service: 'x'.repeat(65_536), serviceNames: names, ...none }).similar, []);
});

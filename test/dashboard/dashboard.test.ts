// What open pages receive, however fast the registry changes and however slowly they read.

import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import test from 'ava';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { Event, KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Dashboard, type RegistryView } from '../../dashboard/dashboard.ts';
import { pulseMs, type Update } from '../../dashboard/messages.ts';
import { emptyOverview, withUpdate } from '../../dashboard/page/model/overview.ts';
import { pagesMax, updatePauseMaxMs, updatePauseMs } from '../../dashboard/page-streams.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import type { Freshness } from '../../registry/catalog/source.ts';
import { journalEntry } from '../../registry/records/journal/journal-entry.ts';
import { rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { readerRecordsOf } from '../../registry/records/reports/reader-record.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

const layout = rollcallLayout();
const hello = { version: '1', role: 'agent', name: 'host-a', showsAllKeys: false } as const;

class TestRegistry implements RegistryView {
  readonly catalog = new Catalog([layout]);
  freshness: Freshness = 'live';
  lostForMs = 0;
  readonly problem = undefined;
  readonly followers = new Set<() => void>();
  readonly #created = new Map<string, number>();
  #revision = 1;

  constructor() {
    this.catalog.load(layout, [], 1);
  }

  follow(onChange: () => void): () => void {
    this.followers.add(onChange);
    return () => this.followers.delete(onChange);
  }

  changed(): void {
    for (const follower of this.followers) follower();
  }

  /** An undefined value deletes the key. */
  put(path: string, value: string | undefined): void {
    const modRevision = ++this.#revision;
    const createRevision = this.#created.get(path) ?? modRevision;
    if (value === undefined) this.#created.delete(path);
    else this.#created.set(path, createRevision);
    const key = Buffer.from(`/rollcall/${path}`);
    const kv = KeyValue.create({ key, value: Buffer.from(value ?? ''), createRevision, modRevision });
    this.catalog.apply(layout, [Event.create({ type: value === undefined ? 1 : 0, kv })], this.#revision);
    this.changed();
  }
}

/** The browser's end of a stream. */
class Page extends EventEmitter {
  readonly updates: Update[] = [];
  /** It does not read: writes report a full buffer until `drain`. */
  isSlow = false;
  hasEnded = false;
  /** Everything that arrived, updates or not. */
  writes = 0;
  writeHead(): void {}

  write(text: string): boolean {
    this.writes++;
    if (text.startsWith(':')) return !this.isSlow;
    const [, name, data] = /^event: (\w+)\ndata: (.*)\n\n$/.exec(text)!;
    if (name === 'update') this.updates.push(JSON.parse(data!) as Update);
    return !this.isSlow;
  }

  end(): void {
    this.hasEnded = true;
  }

  /** What the page shows after all updates. */
  get shown(): unknown {
    const { services, nodes } = this.updates.reduce(withUpdate, emptyOverview);
    return { services: Object.fromEntries(services), nodes: Object.fromEntries(nodes) };
  }
}

function start() {
  const clock = new SimulatedClock();
  const registry = new TestRegistry();
  const cluster = { members: async () => [], statusOf: async () => Promise.reject(new Error('no member')) };
  const store = new ModelEtcd(clock);
  const dashboard = new Dashboard({
    hello,
    registry,
    cluster,
    service: store.service,
    clock,
    random: seededRandom(1),
    log: silentLogger,
  });
  const open = (check = async (): Promise<void> => {}): Page => {
    const page = new Page();
    dashboard.open(page as unknown as ServerResponse, { check, holder: ['anna'], mayWrite: false });
    return page;
  };
  return { clock, registry, dashboard, open, store };
}

test('a page gets one update a second while all changes, and ends with what a new page sees', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  await clock.runFor(1_000);
  const before = page.updates.length;
  for (let step = 0; step < 1_000; step++) {
    const status = step % 3 === 0 ? 'critical' : 'passing';
    registry.put(`services/s${step % 7}/a`, `{"address":"10.0.0.1","port":80,"status":"${status}"}`);
    if (step % 11 === 0) registry.put(`services/s${step % 5}/a`, undefined);
    registry.put(`nodes/n${step % 4}`, step % 9 === 0 ? undefined : '10.0.0.1');
    await clock.runFor(10);
  }
  await clock.runFor(updatePauseMaxMs);
  const updates = page.updates.slice(before);
  t.true(updates.length >= 11 && updates.length <= 15, `${updates.length}`);
  t.true(updates.every(({ isFull }) => !isFull));
  t.deepEqual(page.shown, open().shown);
});

test('a change is sent at once after a quiet moment, and within a quarter of a second after another', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  await clock.runFor(2_000);
  for (const [service, withinMs] of [
    ['a', 1],
    ['b', updatePauseMs],
  ] as const) {
    registry.put(`services/${service}/1`, '10.0.0.1:80');
    await clock.runFor(withinMs);
    t.deepEqual(
      page.updates.at(-1)?.services.map(({ label }) => label),
      [service],
    );
  }
});

test('an instance without a result has not failed, unless it has been changed since', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  const checks = [{ id: 'http', status: 'critical', output: '' }];
  for (const expected of ['u', 'c']) {
    registry.put('services/web/a', JSON.stringify({ address: '10.0.0.1', port: 80, status: 'critical', checks }));
    await clock.runFor(1_000);
    t.is(page.updates.findLast(({ services }) => services.length > 0)?.services[0]?.states, expected);
  }
});

test('a service that flapped has calmed down three minutes after its last change', async (t) => {
  const { clock, registry, dashboard, open } = start();
  await clock.runFor(3_600_000);
  registry.put('services/web/a', '{"address":"10.0.0.1","port":80}');
  const states = [
    { status: 'passing', isServing: true },
    { status: 'critical', isServing: false },
  ] as const;
  for (let change = 0; change < 8; change++) {
    const [before, after] = change % 2 === 0 ? states : states.toReversed();
    const subject = { kind: 'instance', service: 'web', name: 'a', slot: 'a' } as const;
    dashboard.journal.history.add(journalEntry({ ...subject, atMs: clock.wallMs(), event: 'status', before, after }));
    await clock.runFor(1_000);
  }
  const page = open();
  const flaps = (): boolean => {
    const { services } = page.updates.reduce(withUpdate, emptyOverview);
    return services.get('web')?.flapsSince !== undefined;
  };
  await clock.runFor(170_000);
  t.true(flaps());
  await clock.runFor(15_000);
  t.false(flaps());
});

test('nothing is sent but a heartbeat while nothing changes', async (t) => {
  const { clock, registry, open } = start();
  registry.put('services/web/a', '10.0.0.1:80');
  const page = open();
  await clock.runFor(1_000);
  const before = page.updates.length;
  await clock.runFor(10_000);
  const updates = page.updates.slice(before);
  t.true(updates.length <= 4);
  t.true(updates.every(({ services, nodes }) => services.length + nodes.length === 0));
});

test('a page hears something all the time, so that it soon notices a lost connection', async (t) => {
  const { clock, open } = start();
  const page = open();
  for (let times = 0; times < 20; times++) {
    const before = page.writes;
    await clock.runFor(pulseMs);
    t.true(page.writes > before);
  }
});

test('a page that does not read gets nothing more, and then the sum of what it missed', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  const other = open();
  await clock.runFor(1_000);
  page.isSlow = true;
  registry.put('services/web/a', '10.0.0.1:80');
  await clock.runFor(1_000);
  const before = page.updates.length;
  for (let port = 1; port <= 100; port++) {
    registry.put('services/web/b', `10.0.0.1:${port}`);
    registry.put(`services/s${port}/a`, '10.0.0.1:80');
    await clock.runFor(100);
  }
  t.is(page.updates.length, before);
  page.isSlow = false;
  page.emit('drain');
  await clock.runFor(1_000);
  t.is(page.updates.length, before + 1);
  t.deepEqual(page.shown, other.shown);
});

test('when the last page has gone, nothing is left: no follower, no timer', async (t) => {
  const { clock, registry, open } = start();
  const pages = [open(), open()];
  await clock.runFor(3_000);
  t.is(registry.followers.size, 1);
  for (const page of pages) page.emit('close');
  registry.put('services/web/a', '10.0.0.1:80');
  await clock.settle();
  t.is(registry.followers.size, 0);
  t.is(clock.pendingTimers, 0);
});

test('a page sees that the registry is stale, although nothing in it has changed', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  await clock.runFor(1_000);
  registry.freshness = 'stale';
  registry.lostForMs = 40;
  registry.changed();
  await clock.runFor(250);
  t.like(page.updates.at(-1), { freshness: 'stale', lostForMs: 40 });
});

test('a page sees that nobody keeps the registry, but not while a keeper is elected', async (t) => {
  const { clock, registry, open } = start();
  const page = open();
  await clock.runFor(6_000);
  t.is(page.updates.at(-1)?.isUnkept, undefined);
  await clock.runFor(10_000);
  t.true(page.updates.at(-1)?.isUnkept);
  registry.put('registry/keeper', 'agent on host-a');
  await clock.runFor(1_000);
  t.is(page.updates.at(-1)?.isUnkept, undefined);
});

test('a page that may no longer read is ended, and there is a limit of pages', async (t) => {
  const { clock, dashboard, open } = start();
  let isAllowed = true;
  const page = open(async () => {
    if (!isAllowed) throw new Error('the token was revoked');
  });
  await clock.runFor(6_000);
  t.false(page.hasEnded);
  isAllowed = false;
  await clock.runFor(6_000);
  t.true(page.hasEnded);
  t.true(dashboard.hasRoomFor(['anna']));
  for (let count = 1; count < pagesMax; count++) open();
  t.deepEqual([dashboard.hasRoomFor(['anna']), dashboard.hasRoomFor(['ben'])], [false, true]);
});

test('a row has the errors that proxies see at its available instances, while a page is open', async (t) => {
  const { clock, registry, open, store } = start();
  for (const id of ['web-1', 'web-2', 'web-3']) registry.put(`services/web/${id}`, '127.0.0.1:80');
  const page = open();
  const errors = (): unknown => page.updates.reduce(withUpdate, emptyOverview).services.get('web')?.errors;
  const complaint = { service: 'web', slot: 'web-2', requests: 50, failed: 26, kind: 'status', sinceMs: 7 };
  const complaints = [complaint, { ...complaint, slot: 'web-1', datacenter: 'dc2' }];
  await clock.runFor(5_000);
  store.put(
    `${readerRecordsOf('proxy on host-b')}1`,
    JSON.stringify({ name: 'proxy on host-b', revision: 1, complaints }),
  );
  await clock.runFor(1_000);
  t.deepEqual(errors(), [{ index: 1, since: 7, text: 'the only host that calls it sees errors: 52 % 5xx' }]);
  registry.put('services/web/web-2', '{"address":"127.0.0.1","port":80,"status":"critical"}');
  await clock.runFor(1_000);
  t.is(errors(), undefined);
  page.emit('close');
  await clock.runFor(1_000);
  t.is(store.watches, 0);
});

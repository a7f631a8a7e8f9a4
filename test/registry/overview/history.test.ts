// What the journal adds to the overview: instances and hosts that fell silent, and the last hour.

import test from 'ava';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { History } from '../../../registry/overview/history.ts';
import { registryAt, timelineOf } from '../../../registry/overview/past.ts';
import type { Instance, InstanceStatus } from '../../../registry/records/instances/instance.ts';
import {
  type JournalEntry,
  journalEntry,
  keeperName,
  type RecordedState,
} from '../../../registry/records/journal/journal-entry.ts';
import { parseInstance, rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { keyValues } from '../../dns/harness/zone-view.ts';

const nowMs = 1_800_000_000_000;
const minute = 60_000;

function instance(id: string, status: InstanceStatus = 'passing', sinceMs = 0): Instance {
  const value = JSON.stringify({ address: '10.0.0.1', port: 80, node: `host-${id}`, status, since: sinceMs });
  const parsed = parseInstance(`/rollcall/services/web/${id}`, value);
  if ('problem' in parsed) throw new Error(parsed.problem);
  return parsed.instance;
}

const passing: RecordedState = { status: 'passing', isServing: true };
const critical: RecordedState = { status: 'critical', isServing: false };
const maintenance: RecordedState = { ...critical, isMaintenance: true };

function entry(
  minutesAgo: number,
  event: JournalEntry['event'],
  id: string,
  rest: Partial<JournalEntry>,
): JournalEntry {
  const atMs = nowMs - minutesAgo * minute;
  return journalEntry({
    atMs,
    event,
    kind: 'instance',
    service: 'web',
    name: id,
    slot: id,
    node: `host-${id}`,
    ...rest,
  });
}

function historyOf(entries: readonly JournalEntry[]): History {
  const history = new History();
  for (const each of entries) history.add(each);
  return history;
}

function rowsAt(entries: readonly JournalEntry[], present: readonly Instance[], atMs: number) {
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  const records = present.map(({ address, id, node, port, status }) => [
    `/rollcall/services/web/${id}`,
    { address, node, port, status },
  ]);
  catalog.load(layout, keyValues(Object.fromEntries(records)), 5);
  return registryAt(catalog, entries, atMs).services.map(({ row }) => row);
}

test('an instance that expired is listed until it comes back; one that was deregistered is not', (t) => {
  const history = historyOf([
    entry(30, 'expired', 'a', { before: passing }),
    entry(20, 'deregistered', 'b', { before: passing }),
    entry(25 * 60, 'expired', 'old', { before: passing }),
  ]);
  const expired = (present: Instance[]): string[] => history.expired('WEB', present, nowMs).map(({ name }) => name);
  t.deepEqual(expired([instance('c')]), ['a']);
  t.deepEqual(expired([instance('a')]), []);
});

test('a hold that ended without the agent leaves a gap; one that somebody ended does not', (t) => {
  const history = historyOf([
    entry(30, 'released', 'back', { before: passing, after: passing, actor: 'agent on host-a' }),
    entry(20, 'released', 'dead', { before: passing, actor: keeperName }),
    entry(20, 'released', 'ended', { before: passing, actor: 'alice on host-b' }),
  ]);
  t.deepEqual(
    history.expired('web', [instance('back')], nowMs).map(({ name }) => name),
    ['dead'],
  );
});

test('a service that has not been checked yet has not failed', (t) => {
  const parsed = { ...instance('a', 'critical', nowMs - 100), checks: [{ id: 'tcp', status: 'critical', output: '' }] };
  const fresh = parsed as Instance;
  t.deepEqual(historyOf([]).strip('web', [fresh], nowMs), []);
  const unchecked: RecordedState = { ...critical, isUnchecked: true };
  const registered = entry(5, 'registered', 'a', { after: unchecked });
  t.deepEqual(historyOf([registered]).strip('web', [fresh], nowMs), []);
  const checked = historyOf([registered, entry(4, 'status', 'a', { before: unchecked, after: passing })]);
  const conditions = checked.strip('web', [instance('a')], nowMs).map(([, condition]) => condition);
  t.deepEqual(conditions, ['absent', 'ok']);
  const failed = historyOf([registered, entry(4, 'status', 'a', { before: passing, after: critical })]);
  t.true(failed.strip('web', [fresh], nowMs).some(([, condition]) => condition === 'down'));
});

test('an instance that passes soon after its registration has not failed; one that takes minutes has', (t) => {
  const conditionsOf = (startMinutes: number): string[] => {
    const ids = ['a', 'b', 'c', 'd'];
    const entries = ids.flatMap((id, index) => [
      entry(9 - 2 * index, 'registered', id, { after: critical }),
      entry(9 - 2 * index - startMinutes, 'status', id, { before: critical, after: passing }),
    ]);
    const present = ids.map((id) => instance(id));
    const strip = historyOf(entries).strip('web', present, nowMs);
    return strip.map(([, condition]) => condition);
  };
  t.deepEqual(conditionsOf(0.05), ['absent', 'ok']);
  t.deepEqual(conditionsOf(1.5), ['absent', 'down', 'ok', 'failing', 'ok', 'failing', 'ok', 'failing', 'ok']);
});

test('a node that expired is gone until it registers again', (t) => {
  const node = (minutesAgo: number, event: JournalEntry['event'], name: string): JournalEntry =>
    journalEntry({ atMs: nowMs - minutesAgo * minute, event, kind: 'node', name });
  const history = historyOf([node(9, 'expired', 'a'), node(8, 'expired', 'b'), node(7, 'registered', 'b')]);
  t.deepEqual([...history.expiredNodes()], [['a', node(9, 'expired', 'a')]]);
});

test('the strip shows how the condition changed in the last hour', (t) => {
  const history = historyOf([
    entry(90, 'status', 'a', { before: passing, after: critical }),
    entry(50, 'status', 'a', { before: critical, after: passing }),
    entry(20, 'expired', 'b', { before: passing }),
    entry(10, 'registered', 'b', { after: passing }),
  ]);
  const strip = history.strip('web', [instance('a'), instance('b')], nowMs);
  t.deepEqual(strip, [
    [0, 'failing'],
    [nowMs - 50 * minute, 'ok'],
  ]);
});

test('nothing is claimed about the time before the journal', (t) => {
  const other = (minutesAgo: number): History => historyOf([entry(minutesAgo, 'registered', 'x', { service: 'db' })]);
  const failing = instance('a', 'critical', nowMs - 5 * minute);
  for (const present of [[instance('a')], [failing, instance('b')]]) {
    t.deepEqual(historyOf([]).strip('web', present, nowMs)[0], [0, 'absent']);
    t.deepEqual(other(20).strip('web', present, nowMs).slice(0, 2), [
      [0, 'absent'],
      [nowMs - 20 * minute, 'ok'],
    ]);
  }
  t.deepEqual(other(90).strip('web', [instance('a')], nowMs), []);
  // It says itself since when it passes.
  t.deepEqual(historyOf([]).strip('web', [instance('a', 'passing', nowMs - 90 * minute)], nowMs), []);
});

test('an instance that was starting when the journal began has not failed', (t) => {
  const history = historyOf([
    entry(4, 'registered', 'x', { service: 'db' }),
    entry(3.9, 'status', 'a', { before: critical, after: passing }),
  ]);
  t.deepEqual(history.strip('web', [instance('a')], nowMs), [
    [0, 'absent'],
    [nowMs - 3.9 * minute, 'ok'],
  ]);
});

test('what was before the first entry of an instance reaches back only to the start of the journal', (t) => {
  const warning: RecordedState = { status: 'warning', isServing: false };
  const firsts = [
    entry(2, 'status', 'a', { before: critical, after: passing }),
    entry(2, 'status', 'a', { before: warning, after: passing }),
    entry(2, 'status', 'a', { before: maintenance, after: passing }),
    entry(2, 'deregistered', 'a', { before: critical }),
    entry(2, 'expired', 'a', { before: critical }),
  ];
  for (const first of firsts) {
    const history = historyOf([entry(4, 'registered', 'x', { service: 'db' }), first]);
    const [earliest, next] = history.strip('web', first.after === undefined ? [] : [instance('a')], nowMs);
    t.deepEqual([earliest, next?.[0]], [[0, 'absent'], nowMs - 4 * minute]);
  }
});

test('a failure does not reach back over changes that were forgotten', (t) => {
  const changes = Array.from({ length: 400 }, (_, index) => {
    const [before, after] = index % 2 === 0 ? [passing, critical] : [critical, passing];
    return entry(10 - index / 50, 'status', 'a', { before, after });
  });
  const last = entry(1, 'status', 'a', { before: passing, after: critical });
  const history = historyOf([entry(90, 'registered', 'a', { after: passing }), ...changes, last]);
  const [earliest, next] = history.strip('web', [instance('a', 'critical')], nowMs);
  t.deepEqual(earliest, [0, 'absent']);
  t.true(next![0] >= nowMs - 10 * minute);
});

test('a service is not called down for a time in which only its failing instance is known', (t) => {
  const history = historyOf([entry(20, 'registered', 'x', { service: 'db' })]);
  t.deepEqual(history.strip('web', [instance('a', 'critical', nowMs - 50 * minute), instance('b')], nowMs), [
    [0, 'absent'],
    [nowMs - 50 * minute, 'failing'],
  ]);
});

test('instances that are replaced in one moment leave no outage', (t) => {
  const history = historyOf([
    entry(90, 'registered', 'x', { service: 'db' }),
    entry(10, 'status', 'a', { before: passing, after: critical }),
    entry(10, 'status', 'b', { before: critical, after: passing }),
  ]);
  t.deepEqual(history.strip('web', [instance('a', 'critical'), instance('b')], nowMs), []);
});

test('a new service was not there before, however many instances it has', (t) => {
  const ids = Array.from({ length: 500 }, (_, index) => `${index}`);
  const history = historyOf(ids.map((id) => entry(2, 'registered', id, { after: passing })));
  const present = ids.map((id) => instance(id, 'passing', nowMs - 2 * minute));
  t.deepEqual(history.strip('web', present, nowMs), [
    [0, 'absent'],
    [nowMs - 2 * minute, 'ok'],
  ]);
});

test('a failure shows at once, before the journal has it', (t) => {
  const failing = instance('a', 'critical', nowMs - 5 * minute);
  const history = historyOf([entry(90, 'registered', 'x', { service: 'db' })]);
  t.deepEqual(history.strip('web', [failing, instance('b')], nowMs), [
    [0, 'ok'],
    [nowMs - 5 * minute, 'failing'],
  ]);
});

test('a service that recovers was down until then, before the journal has it', (t) => {
  const history = historyOf([
    entry(90, 'registered', 'a', { after: passing }),
    entry(30, 'status', 'a', { before: passing, after: critical }),
  ]);
  t.deepEqual(history.strip('web', [instance('a', 'passing', nowMs - minute)], nowMs), [
    [0, 'ok'],
    [nowMs - 30 * minute, 'down'],
    [nowMs - minute, 'ok'],
  ]);
});

test('the strip keeps an outage, however much the instances flap afterwards', (t) => {
  const outage = [
    entry(50, 'status', 'a', { before: passing, after: critical }),
    entry(40, 'status', 'a', { before: critical, after: passing }),
  ];
  const flaps = Array.from({ length: 1000 }, (_, index) =>
    entry(30 - index / 50, 'status', `${index % 7}`, { before: passing, after: passing, count: 2 }),
  );
  const strip = historyOf([...outage, ...flaps]).strip('web', [instance('a')], nowMs);
  t.deepEqual(strip, historyOf(outage).strip('web', [instance('a')], nowMs));
  t.is(strip.length, 3);
});

test('the overview of the past has the instances of that time', (t) => {
  const entries = [
    entry(40, 'status', 'a', { before: passing, after: critical, cause: 'http: 500' }),
    entry(30, 'status', 'a', { before: critical, after: passing }),
    entry(20, 'deregistered', 'b', { before: passing }),
  ];
  const [web, ...others] = rowsAt(entries, [instance('a')], nowMs - 35 * minute);
  t.deepEqual(others, []);
  t.like(web, { name: 'web', answered: 1, total: 2, states: 'cp', problem: { id: 'a', text: 'http: 500' } });
  t.like(rowsAt(entries, [instance('a')], nowMs)[0], { answered: 1, total: 1 });
});

test('the past tells apart what was silent, gone, unchecked and failing', (t) => {
  const unchecked = { ...critical, isUnchecked: true } as const;
  const entries = [
    entry(50, 'registered', 'a', { after: unchecked }),
    entry(50, 'expired', 'b', { before: passing }),
    entry(50, 'held', 'c', { before: passing, after: passing }),
    entry(50, 'status', 'd', { before: passing, after: critical, cause: 'http: 500' }),
    entry(10, 'status', 'a', { before: unchecked, after: critical, cause: 'no report' }),
    entry(10, 'released', 'c', { before: passing, actor: keeperName }),
  ];
  const present = [instance('a', 'critical'), instance('d', 'critical')];
  t.is(rowsAt(entries, present, nowMs - 60 * minute)[0]?.states, 'ppp');
  t.is(rowsAt(entries, present, nowMs - 30 * minute)[0]?.states, 'ughc');
  t.is(rowsAt(entries, present, nowMs)[0]?.states, 'cggc');
});

test('the timeline counts events, and failures apart', (t) => {
  const { events, failures, startMs, partMs } = timelineOf(
    [
      entry(1, 'status', 'a', { before: passing, after: critical, count: 3 }),
      entry(2, 'deregistered', 'b', { before: passing }),
      entry(60 * 30, 'expired', 'c', { before: passing }),
    ],
    nowMs,
  );
  t.is(
    events.reduce((sum, count) => sum + count, 0),
    4,
  );
  t.is(
    failures.reduce((sum, count) => sum + count, 0),
    1,
  );
  t.true(startMs + partMs * events.length > nowMs && startMs + partMs * (events.length - 1) <= nowMs);
});

test('the timeline of a young cluster begins with its first entry', (t) => {
  const { events, partMs, startMs } = timelineOf([entry(48, 'registered', 'a'), entry(0, 'registered', 'b')], nowMs);
  t.is(startMs, nowMs - 48 * minute);
  t.deepEqual([events.at(0), events.at(-1), Math.round(partMs / 1000)], [1, 1, 30]);
});

test('maintenance is no failure: not in the strip, the timeline or the past', (t) => {
  const entries = [
    entry(90, 'registered', 'a', { after: passing }),
    entry(50, 'status', 'a', { before: passing, after: maintenance, cause: 'new disk' }),
    entry(40, 'status', 'a', { before: maintenance, after: passing }),
    entry(30, 'status', 'a', { before: passing, after: critical, cause: 'http: 500' }),
    entry(20, 'status', 'a', { before: critical, after: passing }),
  ];
  t.deepEqual(
    historyOf(entries)
      .strip('web', [instance('a')], nowMs)
      .map(([, condition]) => condition),
    ['ok', 'paused', 'ok', 'down', 'ok'],
  );
  t.is(
    timelineOf(entries, nowMs).failures.reduce((sum, count) => sum + count, 0),
    1,
  );
  t.is(rowsAt(entries, [instance('a')], nowMs - 45 * minute)[0]?.states, 'm');
});

test('the last entry about an instance is known, however much the others flap', (t) => {
  const quiet = entry(90, 'registered', 'quiet', { after: passing });
  const flapping = Array.from({ length: 1000 }, (_, index) =>
    entry(60 - index / 20, 'status', `flapping-${index % 2}`, { before: passing, after: critical }),
  );
  const history = historyOf([quiet, ...flapping]);
  t.deepEqual(history.lastEntriesOf('Web'), [quiet, ...flapping.slice(-2)]);
  history.add(entry(0, 'status', 'quiet', { before: passing, after: critical }));
  t.false(history.lastEntriesOf('web').includes(quiet));
});

test('services that are gone and nodes that expired are forgotten after their time', (t) => {
  const history = historyOf([
    entry(90, 'deregistered', 'a', { service: 'old', before: passing }),
    entry(90, 'registered', 'b', { service: 'present', after: passing }),
    entry(90, 'expired', 'host-c', { kind: 'node' }),
    entry(10, 'expired', 'd', { service: 'recent', before: passing }),
    entry(10, 'expired', 'host-e', { kind: 'node' }),
  ]);
  history.dropOld(nowMs + (72 - 1) * 60 * minute, (service) => service === 'present');
  t.deepEqual([...history.services()], ['present', 'recent']);
  t.deepEqual([...history.expiredNodes().keys()], ['host-e']);
});

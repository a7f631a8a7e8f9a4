// The rules of registry/direct/DESIGN.md for one client that is sent a and b, and then only b.

import test from 'ava';
import { DirectClient, type LoadReports } from '../../../registry/direct/direct-client.ts';
import { Holding, listOf } from '../../../registry/direct/holding.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';

const [a, b] = ['a', 'b'].map((slot) => ({ service: 'web', slot }) as Instance) as [Instance, Instance];

function withoutA(reported?: Partial<LoadReports>) {
  const client = new DirectClient({ id: '1', name: 'client', lagMs: 250 });
  const holding = new Holding('web');
  const reports = { sinceMs: 0, lastMs: 0, open: new Map<string, number>(), isPartial: false, ...reported };
  client.holdings.add(holding);
  if (reported) client.reports.add(reports);
  holding.offer(listOf([a, b]));
  holding.accept(0);
  holding.offer(listOf([b]));
  return { client, holding, reports, stateAt: (nowMs: number) => client.doubts(nowMs).get('/web/a')?.state };
}

test('an instance stays in doubt for as long as the client has not accepted a list without it', (t) => {
  t.is(withoutA({ lastMs: 500_000 }).stateAt(500_000), 'unconfirmed');
});

test('only a load report from after the client has applied its list proves that it is done', (t) => {
  const { holding, reports, stateAt } = withoutA({});
  holding.accept(10_000);
  reports.lastMs = 10_100;
  t.is(stateAt(10_100), 'settling');
  Object.assign(reports, { lastMs: 11_100, open: new Map([['/web/a', 2]]) });
  t.is(stateAt(60_000), 'calling', 'silence does not mean zero');
  Object.assign(reports, { lastMs: 61_000, open: new Map() });
  t.is(stateAt(61_000), undefined);
  t.is(holding.former.size, 0);
});

test('an idle client that sends no more reports is done after a silence', (t) => {
  const { holding, stateAt } = withoutA({});
  holding.accept(10_000);
  t.deepEqual([stateAt(12_000), stateAt(13_000)], ['settling', undefined]);
});

test('a client whose reports may lack calls gets a grace period, and is then named', (t) => {
  for (const reported of [undefined, { isPartial: true, lastMs: 12_000 }]) {
    const { client, holding, stateAt } = withoutA(reported);
    holding.accept(10_000);
    t.deepEqual([stateAt(14_000), stateAt(16_000)], ['settling', 'unreported']);
    t.false(client.doubts(16_000, () => false).has('/web/a'), 'it is forgotten with the instance');
  }
});

test('later changes of a list do not delay an instance that has left it, and one that returns is in use again', (t) => {
  const { holding, stateAt } = withoutA();
  holding.accept(0);
  holding.offer(listOf([]));
  t.is(stateAt(6_000), 'unreported');
  holding.offer(listOf([a]));
  holding.accept(7_000);
  t.is(stateAt(60_000), 'unconfirmed');
});

test('the open calls of a name that the client has given up still count', (t) => {
  const { client, holding, reports } = withoutA({ open: new Map([['/web/b', 1]]) });
  holding.release(1_000);
  t.is(client.doubts(9_000).get('/web/b')?.calls, 1);
  reports.open.clear();
  t.deepEqual([client.doubts(9_000).size, client.holdings.size], [0, 0]);
});

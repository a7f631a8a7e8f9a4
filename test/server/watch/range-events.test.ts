// Events that are created once for many watchers: watchers of the same range with the same options
// share them.

import test from 'ava';
import { WatchCreateRequestFilterType } from '../../../common/wire/api/generated/messages.ts';
import { TestNode } from '../../harness/test-node.ts';

const noPut = [WatchCreateRequestFilterType.NOPUT];

for (const [how, startRevision] of [
  ['as it happens', 0],
  ['from history', 2],
] as const) {
  test(`watchers of the same range with the same options share one array of events, ${how}`, async (t) => {
    const node = await TestNode.open();
    const happen = async (): Promise<void> => {
      await node.put('a', '1');
      await node.deleteRange('a');
    };
    if (startRevision > 0) await happen();
    const wishes = [{}, {}, { prevKv: true }, { prevKv: true }, { filters: noPut }, { filters: noPut }];
    const streams = wishes.map((wish) => node.watch('a', { startRevision, ...wish }));
    if (startRevision === 0) await happen();
    await node.clock.settle();
    const told = streams.map((stream) => stream.take().flatMap(({ events }) => (events.length > 0 ? [events] : [])));
    const [plain, plainToo, previous, previousToo, deletes, deletesToo] = told;
    for (const [one, other] of [
      [plain, plainToo],
      [previous, previousToo],
      [deletes, deletesToo],
    ]) {
      t.true(one!.length > 0);
      one!.forEach((events, i) => {
        t.is(events, other![i]!);
      });
    }
    t.is(plain!.flat().length, 2);
    t.deepEqual(
      previous!.flat().map(({ prevKv }) => prevKv?.value.toString()),
      [undefined, '1'],
    );
    t.is(deletes!.flat().length, 1);
  });
}

test('a watcher that starts within an entry gets its own part of the events, and the others’ are unchanged', async (t) => {
  const node = await TestNode.open();
  const [all, late] = [node.watch('a'), node.watch('a', { startRevision: 4 })];
  // Proposed in one turn: one entry, revisions 2 to 5.
  await Promise.all(['1', '2', '3', '4'].map((value) => node.put('a', value)));
  const revisions = (stream: typeof all): number[] =>
    stream.take().flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));
  t.deepEqual(revisions(all), [2, 3, 4, 5]);
  t.deepEqual(revisions(late), [4, 5]);
});

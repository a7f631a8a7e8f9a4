import test from 'ava';
import { ClosedStreams } from '../../../../common/wire/http2/closed-streams.ts';

test('frames may be late for a stream that we have reset, however many others end before and after it', (t) => {
  for (const [before, after] of [0, 5, 16, 17, 3_000].flatMap((one) => [0, 16, 3_000].map((other) => [one, other]))) {
    const closed = new ClosedStreams();
    const [reset, last] = [2 * before! + 1, 2 * (before! + after! + 1) + 1];
    for (let id = 1; id <= last; id += 2) closed.add(id, id === reset);
    t.deepEqual([closed.mayBeLate(reset), closed.mayBeLate(last), closed.wasEnded(last)], [true, false, true]);
  }
});

test('the streams that ended just before the first reset are still known', (t) => {
  const closed = new ClosedStreams();
  for (let id = 1; id <= 41; id += 2) closed.add(id, id === 41);
  t.true([11, 25, 39].every((id) => closed.wasEnded(id) && !closed.mayBeLate(id)));
});

import test from 'ava';
import { retainedCount } from '../../../server/replica/log-release.ts';

const mebibytes = (count: number) => count * 1024 * 1024;

test('a leader keeps more than other members only for a follower that lacks it, and within a limit', (t) => {
  const kept = [0, 3, 40, 1_024].map((lacked) => retainedCount({ countMax: 1_024, lacked, bytesOf: mebibytes }));
  t.deepEqual(kept, [16, 16, 40, 64]);
});

test('small entries are limited by their number, whatever a follower lacks', (t) => {
  const bytesOf = (count: number) => 300 * count;
  t.is(retainedCount({ countMax: 5_000, lacked: 0, bytesOf }), 5_000);
  t.is(retainedCount({ countMax: 5_000, lacked: 9_000, bytesOf }), 5_000);
  t.is(retainedCount({ countMax: 0, lacked: 9_000, bytesOf }), 0);
});

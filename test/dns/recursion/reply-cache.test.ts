import test from 'ava';
import { ReplyCache } from '../../../dns/recursion/reply-cache.ts';
import type { Reply } from '../../../dns/recursion/upstream-query.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function replyOf(ttlSeconds: number, octets = 100, answers = 0): Reply {
  const rest = {
    rcode: 0,
    isTruncated: false,
    ends: [],
    ttlOffsets: [],
    answers,
    authorities: 0,
    isReferral: false,
  };
  return { octets: Buffer.alloc(octets), ttlSeconds, ...rest };
}

test('a reply is kept for its TTL, with its age', async (t) => {
  const clock = new SimulatedClock();
  const cache = new ReplyCache(clock, 0);
  cache.add('a', { name: 'a', type: 1 }, replyOf(10));
  cache.add('never', { name: 'never', type: 1 }, replyOf(0));
  await clock.runFor(9_500);
  t.is(cache.get('a')?.ageSeconds, 9);
  t.is(cache.get('never'), undefined);
  await clock.runFor(500);
  t.is(cache.get('a'), undefined);
  t.is(cache.size, 0);
});

test('after its TTL, a positive reply is kept for a time, a negative one is not', async (t) => {
  const clock = new SimulatedClock();
  const cache = new ReplyCache(clock, 60_000);
  cache.add('positive', { name: 'positive', type: 1 }, replyOf(10, 100, 1));
  cache.add('negative', { name: 'negative', type: 1 }, replyOf(10));
  t.is(cache.get('positive')?.isStale, false);
  await clock.runFor(10_000);
  t.is(cache.get('positive')?.isStale, true);
  t.is(cache.get('negative'), undefined);
  await clock.runFor(60_000);
  t.is(cache.get('positive'), undefined);
});

test('number and size are limited, and what is used stays', (t) => {
  const cache = new ReplyCache(new SimulatedClock(), 0, { repliesMax: 3, octetsMax: 1_000 });
  for (const key of ['a', 'b', 'c']) cache.add(key, { name: key, type: 1 }, replyOf(10));
  cache.get('a');
  cache.add('d', { name: 'd', type: 1 }, replyOf(10));
  t.deepEqual(
    ['a', 'b', 'c', 'd'].filter((key) => cache.get(key) !== undefined),
    ['a', 'c', 'd'],
  );
  cache.add('long', { name: 'long', type: 1 }, replyOf(10, 850));
  t.deepEqual(
    ['a', 'c', 'd', 'long'].filter((key) => cache.get(key) !== undefined),
    ['d', 'long'],
  );
  cache.add('longer', { name: 'longer', type: 1 }, replyOf(10, 2_000));
  t.is(cache.size, 0);
  cache.add('a', { name: 'a', type: 1 }, replyOf(10, 1_000));
  t.is(cache.size, 1);
});

test('an absence removes the records that it contradicts, also if it may not be cached', (t) => {
  const cache = new ReplyCache(new SimulatedClock(), 60_000);
  const subjects = {
    a: { name: 'www', type: 1 },
    signed: { name: 'www', type: 1 },
    aaaa: { name: 'www', type: 28 },
    other: { name: 'other', type: 1 },
  };
  const leftAfter = (reply: Reply): string[] => {
    for (const [key, subject] of Object.entries(subjects)) cache.add(key, subject, replyOf(10, 100, 1));
    cache.add('a', subjects.a, reply);
    return Object.keys(subjects).filter((key) => cache.get(key) !== undefined);
  };
  t.deepEqual(leftAfter({ ...replyOf(0), rcode: 3 }), ['other']);
  t.deepEqual(leftAfter(replyOf(0)), ['aaaa', 'other']);
  t.deepEqual(leftAfter(replyOf(0, 100, 1)), ['signed', 'aaaa', 'other']);
  t.deepEqual(leftAfter({ ...replyOf(0), isTruncated: true }), Object.keys(subjects));
});

import test from 'ava';
import { wouldBeHeld } from '../../../registry/catalog/may-be-held.ts';
import { isFading, isHeld } from '../../../registry/keeper/hold-rule.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';

test('instances are held if more than half of a service vanishes, or the last one', (t) => {
  const held = (vanished: number, present: number, fading = 0) => isHeld({ vanished, present, fading });
  t.false(held(1, 3));
  t.false(held(2, 2), 'exactly half');
  t.true(held(3, 1));
  t.true(held(1, 0), 'the last one');
  t.true(held(1, 3, 3), 'the first of four that are all silent');
  t.false(held(1, 3, 1));
});

test('a lease fades when a renewal is missing', (t) => {
  for (const ttl of [2, 3, 5, 15, 60]) {
    const lease = (left: number) => ({ ttl: Math.floor(left), grantedTtl: ttl });
    t.false(isFading(lease((ttl * 2) / 3), ttl), `${ttl} s, just before a renewal`);
    t.true(isFading(lease(ttl / 3 - 0.01), ttl), `${ttl} s, when another one expires that was renewed with it`);
  }
  t.true(isFading({ ttl: -1, grantedTtl: 0 }, 15), 'gone in the meantime');
  t.false(isFading({ ttl: 1_000, grantedTtl: 86_400 }, 15), 'a long lease of another program');
});

test('a reader without a keeper does not count on hidden instances either', (t) => {
  const all = ['green', 'blue', 'blue'].map(
    (tag): Partial<Instance> => ({ service: 'web', tags: [tag] }),
  ) as Instance[];
  const kept = (waiting: readonly Instance[], percent: number): number =>
    waiting.filter(wouldBeHeld({ all, waiting }, { isAlive: () => true, splitOf: () => [{ tag: 'blue', percent }] }))
      .length;
  t.deepEqual([kept(all.slice(0, 1), 0), kept(all.slice(0, 1), 5)], [1, 0]);
  t.deepEqual([kept(all.slice(1), 0), kept(all.slice(2), 0)], [2, 0]);
});

// The judge of a watched split, with seeded traffic.

import test from 'ava';
import { CanaryJudge, type Counts, type PartCounts, watchedTags } from '../../../cli/rules/canary-judge.ts';
import { SplitTrial } from '../../../cli/rules/split-trial.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { reportedKey } from '../../../registry/records/reports/proxy-reports.ts';
import { tagged } from './tagged-instance.ts';

const of = (failed: number, requests: number): Counts => ({ failed, requests });
const counts = (canary: Counts, rest: Counts): PartCounts => new Map(Object.entries({ canary, '': rest }));
const newJudge = (looks = 300): CanaryJudge => new CanaryJudge({ tags: ['canary'], looks });

/** How many of 10 watches fail, with these error rates. */
function failures(rates: { readonly canary: number; readonly rest: number }): number {
  const random = seededRandom(1);
  const draw = (requests: number, rate: number): Counts =>
    of(Array.from({ length: requests }).filter(() => random.next() < rate).length, requests);
  const fails = (judge: CanaryJudge): boolean =>
    Array.from({ length: 50 }).some(() => judge.look(counts(draw(10, rates.canary), draw(90, rates.rest))));
  return Array.from({ length: 10 }, () => newJudge(50)).filter(fails).length;
}

test('equal error rates fail no canary, however often the judge looks', (t) => {
  for (const rate of [0.01, 0.2, 0.6, 1]) t.is(failures({ canary: rate, rest: rate }), 0, `${rate}`);
});

test('a canary with clearly more errors fails', (t) => {
  t.is(failures({ canary: 0.1, rest: 0.01 }), 10);
  t.is(failures({ canary: 0.9, rest: 0.5 }), 10);
});

test('five errors of five fail a canary at the first look, but a single error does not', (t) => {
  t.is(newJudge().look(counts(of(5, 5), of(0, 95)))?.outcome, 'failed');
  t.is(newJudge().look(counts(of(1, 1), of(0, 95))), undefined);
});

test('a canary that breaks late fails, although its total stays good', (t) => {
  const judge = newJudge();
  for (let look = 0; look < 200; look++) t.falsy(judge.look(counts(of(0, 100), of(1, 1_900))));
  t.is(judge.look(counts(of(5, 5), of(1, 1_995)))?.outcome, 'failed');
});

test('a difference that is certain but small is tolerated', (t) => {
  t.falsy(newJudge().look(counts(of(5_000, 1e6), of(0, 1e7))));
  t.falsy(newJudge().look(counts(of(120_000, 1e6), of(1e6, 1e7))));
});

test('a tag with all the traffic fails if most of its requests do', (t) => {
  t.regex(newJudge().look(counts(of(12, 12), of(0, 0)), 'canary')!.text, /most requests fail/);
  t.falsy(newJudge().look(counts(of(10, 100), of(0, 0)), 'canary'));
});

test('the conclusion claims no more than the traffic shows', (t) => {
  const outcome = (own: Counts, rest: Counts): string => {
    const judge = newJudge();
    return (judge.look(counts(own, rest)) ?? judge.conclude()[0]!).outcome;
  };
  t.is(outcome(of(0, 5), of(0, 95)), 'too-little-traffic');
  t.is(outcome(of(3, 50), of(0, 950)), 'too-little-traffic');
  t.is(outcome(of(0, 50), of(0, 950)), 'passed');
  t.is(outcome(of(5, 50), of(0, 0)), 'uncompared');
  t.is(outcome(of(30, 50), of(0, 0)), 'failed');
  t.is(outcome(of(50, 50), of(950, 950)), 'all-fail');
});

test('the watched tags are those that were raised, or else those with a share', (t) => {
  const split = (shares: Record<string, number>) => Object.entries(shares).map(([tag, percent]) => ({ tag, percent }));
  t.deepEqual(watchedTags({ before: split({ a: 5, B: 95 }), after: split({ a: 50, b: 50 }) }), ['a']);
  t.deepEqual(watchedTags({ before: split({ a: 50 }), after: split({ a: 5, b: 0 }) }), ['a']);
  t.deepEqual(watchedTags({ before: [], after: split({ b: 0 }) }), ['']);
});

test('a canary fails when its last instance leaves, turns critical or freezes, but not before it has one', (t) => {
  const canary = tagged('canary');
  const failure = (before: Instance[], instances: Instance[], frozen: string[] = []): string => {
    const trial = new SplitTrial({
      split: [{ tag: 'canary', percent: 5 }],
      tags: ['canary'],
      looks: 9,
      instances: before,
    });
    return trial.look({ instances, traffic: [], frozen: new Set(frozen) })?.text ?? '';
  };
  t.regex(failure([canary], []), /no instance is available/);
  t.regex(failure([canary], [{ ...canary, status: 'critical' }]), /no instance is available/);
  t.regex(failure([canary], [canary], [reportedKey(canary)]), /frozen/);
  t.is(failure([], []), '');
  t.is(failure([canary], [canary]), '');
});

test('connections neither approve a tag nor hide the errors of its requests', (t) => {
  const outcome = (canary: Counts, rest: Counts): string | undefined => {
    const judge = newJudge();
    return (judge.look(counts(canary, rest)) ?? judge.conclude()[0])?.outcome;
  };
  const rest = { ...of(0, 90_300), unseen: 90_000 };
  t.is(outcome({ ...of(0, 10_000), unseen: 10_000 }, rest), 'no-statuses');
  t.is(outcome({ ...of(0, 10_030), unseen: 10_000 }, rest), 'passed');
  t.not(outcome({ ...of(30, 10_030), unseen: 10_000 }, rest), 'passed');
});

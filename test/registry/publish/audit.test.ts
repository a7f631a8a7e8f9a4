import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { auditPeriodMs, findingsOf } from '../../../registry/publish/audit.ts';
import type { Publication } from '../../../registry/publish/reconcile.ts';

const held: Publication = { kind: 'held', value: '', essence: '', leaseId: 5n, modRevision: 10, putAtMs: 0 };
const yielded: Publication = { kind: 'yielded', leaseId: 9n };

test('an audit finds the keys that must be put again, and those that somebody else has taken', (t) => {
  const published = new Map<string, Publication>([
    ['intact', held],
    ['deleted', held],
    ['rewritten', held],
    ['taken', held],
    ['still theirs', yielded],
    ['free again', yielded],
  ]);
  const seen = new Map([
    ['intact', { modRevision: 10, leaseId: 5n }],
    ['rewritten', { modRevision: 11, leaseId: 5n }],
    ['taken', { modRevision: 12, leaseId: 9n }],
    ['still theirs', { modRevision: 8, leaseId: 9n }],
  ]);
  t.deepEqual(findingsOf(published, seen, new Set([5n])), {
    damaged: ['deleted', 'rewritten', 'free again'],
    rewritten: new Set(['rewritten']),
    taken: new Map([['taken', 9n]]),
  });
});

test('audits come once a minute, and every second while somebody else has one of our keys', (t) => {
  const random = seededRandom(1);
  const isAbout = (actualMs: number, expectedMs: number) =>
    t.true(actualMs >= 0.9 * expectedMs && actualMs <= 1.1 * expectedMs, `${actualMs} ms`);
  const published = (...publications: readonly Publication[]) =>
    new Map(publications.map((publication, index) => [`/${index}`, publication]));
  isAbout(auditPeriodMs(published(held), 15, random), 60_000);
  isAbout(auditPeriodMs(published(held), 300, random), 300_000);
  isAbout(auditPeriodMs(published(), 2, random), 10_000);
  isAbout(auditPeriodMs(published(held, yielded), 15, random), 1_000);
});

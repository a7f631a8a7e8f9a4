import test from 'ava';
import { ServiceRevisions } from '../../../registry/catalog/catalog-changes.ts';

test('a service that is gone keeps its revision, and is never reported as older when memory is short', (t) => {
  const revisions = new ServiceRevisions(2);
  revisions.loaded(5);
  t.is(revisions.ofAbsent('never-seen'), 5);
  revisions.left('a', 10);
  revisions.left('b', 11);
  t.is(revisions.ofAbsent('a'), 10);
  t.is(revisions.ofAbsent('never-seen'), 5);
  revisions.left('c', 12);
  t.is(revisions.ofAbsent('a'), 10);
  t.is(revisions.ofAbsent('b'), 11);
  t.is(revisions.ofAbsent('never-seen'), 10);
  revisions.restarted(3);
  t.is(revisions.ofAbsent('b'), 3);
});

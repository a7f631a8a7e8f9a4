import test from 'ava';
import { UndecidedNames } from '../../../registry/catalog/undecided-names.ts';

/** Loads a snapshot whose directory lists web, and returns the names that are in doubt then. */
function load(names: UndecidedNames, { hasKeeper = false, missed = [] as string[], isNewStore = false } = {}) {
  const changes = {
    isSnapshot: true,
    hasWholeList: true,
    isNewStore,
    listed: new Set(['web']),
    unlisted: new Set(),
    vanished: new Set(missed),
  };
  names.apply(changes, { isKeeperCurrent: hasKeeper, hasInstances: () => true });
  return ['web', 'unlisted', 'unknown'].filter((label) => names.has(label));
}

test('a reader that starts without a keeper doubts every name until there is one', (t) => {
  const names = new UndecidedNames();
  t.deepEqual(load(names), ['web', 'unlisted', 'unknown']);
  t.deepEqual(load(names), ['web', 'unlisted', 'unknown']);
  t.deepEqual(load(names, { hasKeeper: true }), []);
});

test('a reader that loads again without a keeper doubts only the names that somebody knows', (t) => {
  const names = new UndecidedNames();
  load(names, { hasKeeper: true });
  t.deepEqual(load(names, { missed: ['unlisted'] }), ['web', 'unlisted']);
  t.deepEqual(load(names), ['web', 'unlisted']);
  t.deepEqual(load(names, { hasKeeper: true, missed: ['unlisted'] }), []);
  t.deepEqual(load(names, { isNewStore: true }), ['web', 'unlisted', 'unknown']);
});

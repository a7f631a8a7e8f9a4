import test from 'ava';
import { firstFooting, nextFooting } from '../../../network/intentions/footing.ts';

/** Each step is `MS REGISTRY READS`, and `own` if the kernel has a plan of this process. */
function walk(...steps) {
  let footing = firstFooting;
  return steps.map((step) => {
    const [ms, registry, reads, own] = step.split(' ');
    footing = nextFooting(footing, { nowMs: Number(ms), registry, reads, hasOwnPlan: own === 'own' });
    return footing;
  });
}
const views = (...steps) => walk(...steps).map(({ view }) => view);
const charges = (...steps) => walk(...steps).map(({ charge }) => charge);

test('a start that is still loading is no outage, however long it takes', (t) => {
  t.deepEqual(views('0 loading pending', '9000 loading pending', '9001 live pending', '9400 live complete'), [
    'behind',
    'behind',
    'reading',
    'current',
  ]);
});

test('reads that take half a second begin an outage, which lasts until they are complete', (t) => {
  t.deepEqual(
    views(
      '0 live pending',
      '499 live pending',
      '500 live pending',
      '600 loading pending',
      '700 live pending',
      '800 live complete',
    ),
    ['reading', 'reading', 'away', 'away', 'away', 'current'],
  );
});

test('each read has its own half second, and a failed registry has none', (t) => {
  t.deepEqual(views('0 live pending', '400 live complete', '600 live pending', '601 failed complete'), [
    'reading',
    'current',
    'reading',
    'away',
  ]);
});

test('a host has caught up four seconds after it was first current, and stays in charge for good', (t) => {
  t.deepEqual(
    charges('0 live pending', '9000 live none', '9000 live complete', '12999 failed complete', '13000 live complete'),
    ['inherited', 'inherited', 'catchingUp', 'catchingUp', 'caughtUp'],
  );
  t.deepEqual(charges('0 failed pending own', '1 live complete', '9000 failed pending'), ['own', 'own', 'own']);
});

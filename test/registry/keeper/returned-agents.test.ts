// An agent that has registered everything again ends its remaining holds.

import test, { type ExecutionContext } from 'ava';
import { heldKey, holdRecords } from '../../../registry/records/leases/held-record.ts';
import { KeptStore } from './kept-store.ts';

const place = { address: '10.0.0.1', hostName: 'a.example' };
const complete = { ...place, isComplete: true };

async function withHold(t: ExecutionContext): Promise<KeptStore> {
  const store = await KeptStore.start(t);
  const lease = store.lease('a', complete);
  store.register('web/a', lease);
  await store.expire(lease);
  t.deepEqual(store.below('held'), ['web/a']);
  return store;
}

test('a hold ends when its agent is back and says that it has registered everything', async (t) => {
  const store = await withHold(t);
  const lease = store.lease('a', place);
  await store.settle();
  t.deepEqual(store.below('held'), ['web/a']);
  store.describe('a', lease, complete);
  await store.settle();
  t.deepEqual(store.below('held'), []);
});

test('the next keeper ends the hold, although the agent came back before the saved progress', async (t) => {
  const store = await withHold(t);
  await store.stopKeeper();
  store.lease('a', complete);
  await store.replayFrom(store.etcd.revision);
  t.deepEqual(store.below('held'), []);
});

test('a namesake ends no hold, and an agent ends none of another holder', async (t) => {
  const store = await withHold(t);
  store.lease('a', { ...complete, address: '10.0.0.2' });
  store.lease('a', { ...complete, hostName: 'a.elsewhere' });
  store.lease('a', { ...complete, holder: 'run' });
  const run = store.lease('b', { ...place, holder: 'run' });
  store.register('job/b', run);
  await store.expire(run);
  store.lease('b', complete);
  await store.settle();
  t.deepEqual(store.below('held'), ['job/b', 'web/a']);
});

test('an older lease of an agent that is complete begins no hold, but a newer one does', async (t) => {
  const store = await KeptStore.start(t);
  const older = store.lease('a', complete);
  store.register('old/a', older);
  store.lease('a', complete);
  const newer = store.lease('a', place);
  store.register('new/a', newer);
  await store.expire(older, newer);
  t.deepEqual(store.writesAfter(0, / held\//), ['put held/new/a']);
});

test('a hold that version 0.2 wrote ends if its instance has the address of the agent', async (t) => {
  const store = await KeptStore.start(t);
  for (const [service, address] of Object.entries({ web: place.address, clone: '10.0.0.2' })) {
    const value = JSON.stringify({ address, port: 80, node: 'a', onHostAddress: true });
    store.etcd.put(
      heldKey(service, 'a'),
      holdRecords.format({ sinceMs: 1, untilMs: 2, reason: '', value, holder: 'agent' }),
    );
  }
  store.lease('a', complete);
  await store.settle();
  t.deepEqual(store.below('held'), ['clone/a']);
});

// How a host dates the revision of a stale answer.

import test from 'ava';
import { StoreContact } from '../../../agent/kv/store-contact.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('a renewal dates its revision, unless it has gone back in history', async (t) => {
  const clock = new SimulatedClock();
  const service = { revision: 0, renewal: undefined };
  const contact = new StoreContact({
    clock,
    service: { range: () => ({ header: { revision: service.revision } }), datedRevision: () => service.renewal },
  });
  for (service.revision of [10, 20]) {
    await contact.service.range(RangeRequest.create({}), {});
    await clock.runFor(10_000);
  }
  service.renewal = { revision: 20, atMs: clock.monotonicMs() };
  t.is(contact.ageOf(20), 0);
  service.renewal = { revision: 10, atMs: clock.monotonicMs() };
  t.is(contact.ageOf(10), 20_000);
});

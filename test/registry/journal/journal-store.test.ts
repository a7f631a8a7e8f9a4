// What the keeper reads of the stored journal.

import test from 'ava';
import { RequestOp } from '../../../common/wire/api/generated/messages.ts';
import { JournalStore } from '../../../registry/journal/journal-store.ts';
import { batchKey, journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('some batches are read without those after them, which may be many megabytes', async (t) => {
  const etcd = new ModelEtcd(new SimulatedClock());
  for (let time = 1; time <= 50; time++)
    etcd.put(batchKey(time), journalRecords.format({ through: time, entries: [] }));
  let read = 0;
  const range: typeof etcd.service.range = async (request, call) => {
    const response = await etcd.service.range(request, call);
    read += response.kvs.length;
    return response;
  };
  const store = new JournalStore({ ...etcd.service, range }, '/rollcall/', {
    isOver: false,
    revision: 1,
    caughtUp: RequestOp.create(),
    write: async () => undefined,
  });
  const visited: number[] = [];
  await store.eachBatch(({ writtenMs }) => visited.push(writtenMs), 7, 9);
  t.deepEqual(visited, [7, 8, 9]);
  t.is(read, 3);
  await store.eachBatch(({ writtenMs }) => visited.push(writtenMs), 30);
  t.is(visited.length, 3 + 21);
});

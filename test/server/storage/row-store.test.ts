import test from 'ava';
import { encodeMetaKey, encodeRevisionKey, encodeSafeU64, everyRow } from '../../../server/storage/keys.ts';
import { appliedIndexKey, RowStore } from '../../../server/storage/row-store.ts';
import { GatedStore } from '../../harness/gated-store.ts';
import { MemoryStore } from '../../harness/memory-store.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function rowStore(pendingBytesMax = 1_000_000, gatherMs = 0) {
  const clock = new SimulatedClock();
  const memory = new MemoryStore();
  const gates = new GatedStore(memory);
  const failures: Error[] = [];
  const rows = new RowStore({
    store: gates,
    clock,
    appliedIndex: 0,
    appliedTerm: 0,
    writtenRevision: 1,
    pendingBytesMax,
    gatherMs,
    onFailure: (error) => failures.push(error),
  });
  /** The entry at `index` puts one row, with the next higher revision. */
  const apply = (index: number): void => {
    rows.putRevision(index + 1, 0, Buffer.from(`row ${index}`));
    rows.entryApplied(index, 1);
  };
  return { clock, memory, gates, rows, apply, failures };
}

async function allRows(store: MemoryStore): Promise<string[]> {
  const found: string[] = [];
  for await (const batch of store.scan({ ...everyRow })) found.push(...batch.map(({ key }) => key.toString('hex')));
  return found;
}

test('a row is visible immediately, first in the overlay and then in the store', async (t) => {
  const { clock, gates, rows, apply } = rowStore();
  gates.hold('write');
  apply(1);
  t.is(rows.overlayRow(2, 0)?.toString(), 'row 1');
  await clock.settle();
  t.is(rows.overlayRow(2, 0)?.toString(), 'row 1');
  t.is(rows.writtenRevision, 1);
  t.is((await rows.fetch([{ main: 2, sub: 0 }]))[0]!.toString(), 'row 1');
  gates.open('write');
  await clock.settle();
  t.is(rows.overlayRow(2, 0), undefined);
  t.is(rows.writtenRevision, 2);
  t.is((await rows.fetch([{ main: 2, sub: 0 }]))[0]!.toString(), 'row 1');
});

test('every batch carries the index of the last entry in it, so rows and index are never apart', async (t) => {
  const { clock, memory, gates, rows, apply } = rowStore();
  gates.hold('write');
  apply(1);
  await clock.settle();
  // These go into the next batch, which waits for the first.
  apply(2);
  apply(3);
  gates.letOne('write');
  await clock.settle();
  t.deepEqual(await memory.getMany([appliedIndexKey, encodeRevisionKey(3, 0)]), [encodeSafeU64(1), null]);
  gates.open('write');
  await clock.settle();
  t.deepEqual(await memory.getMany([appliedIndexKey]), [encodeSafeU64(3)]);
  t.is(rows.pendingBytes, 0);
});

test('a few rows wait briefly for others to share their write, many do not', async (t) => {
  const { clock, memory, rows, apply } = rowStore(1_000_000, 10);
  apply(1);
  await clock.runFor(5);
  apply(2);
  await clock.settle();
  t.deepEqual(await allRows(memory), []);
  await clock.runFor(6);
  t.is(rows.pendingBytes, 0);
  t.deepEqual(await memory.getMany([appliedIndexKey]), [encodeSafeU64(2)]);
  rows.put(encodeMetaKey('large'), Buffer.alloc(300_000));
  apply(3);
  await clock.settle();
  t.is(rows.pendingBytes, 0);
  apply(4);
  await clock.outcome(rows.settled());
  t.is(rows.pendingBytes, 0);
});

test('changes outside an entry leave the applied index where it was', async (t) => {
  const { clock, memory, rows, apply } = rowStore();
  apply(1);
  await clock.settle();
  rows.delete(encodeRevisionKey(2, 0));
  rows.put(encodeMetaKey('scrubbedRevision'), encodeSafeU64(2));
  rows.schedule();
  await clock.settle();
  t.deepEqual(await memory.getMany([appliedIndexKey, encodeRevisionKey(2, 0)]), [encodeSafeU64(1), null]);
  t.is((await allRows(memory)).length, 3);
});

test('a flush ends although entries keep coming, and covers those that came before it', async (t) => {
  const { clock, gates, rows, apply } = rowStore();
  gates.hold('write');
  let index = 1;
  apply(index);
  await clock.settle();
  apply(++index);
  let flushed: number | undefined;
  void rows.flush().then((covered) => {
    flushed = covered;
  });
  // At every moment, one batch is being written and another one is filling.
  for (let i = 0; i < 10 && flushed === undefined; i++) {
    apply(++index);
    gates.letOne('write');
    await clock.settle();
  }
  t.is(flushed, 2);
  t.true(rows.pendingBytes > 0);
});

test('a flush of nothing is a flush of the store', async (t) => {
  const { clock, rows, apply } = rowStore();
  t.is(await clock.outcome(rows.flush()), 0);
  apply(1);
  t.is(await clock.outcome(rows.flush()), 1);
});

test('congestion is reported, and so is its end', async (t) => {
  const { clock, gates, rows, apply } = rowStore(200);
  gates.hold('write');
  apply(1);
  t.false(rows.congested);
  apply(2);
  apply(3);
  t.true(rows.congested);
  let drained = false;
  void rows.drained().then(() => {
    drained = true;
  });
  await clock.settle();
  t.false(drained);
  gates.open('write');
  await clock.settle();
  t.true(drained);
});

test('a failed write is reported once, and no caller is left waiting', async (t) => {
  const { clock, gates, rows, apply, failures } = rowStore(100);
  gates.fault = (call) => (call === 'write' ? new Error('EIO') : null);
  apply(1);
  apply(2);
  const settled = t.throwsAsync(rows.settled(), { message: 'the state store has failed' });
  await t.throwsAsync(clock.outcome(rows.drained()), { message: 'EIO' });
  await clock.outcome(settled);
  t.deepEqual(
    failures.map(({ message }) => message),
    ['EIO'],
  );
});

test('a row that the index knows and the store does not have is an error that names it', async (t) => {
  const { rows } = rowStore();
  await t.throwsAsync(rows.fetch([{ main: 7, sub: 1 }]), { message: /^revision row 7\.1 is in the index/ });
  await rows.fetchesSettled();
});

test('entries that change no row advance the applied index too, as soon as a caller waits for the store', async (t) => {
  const { clock, memory, rows, apply } = rowStore();
  apply(1);
  await clock.outcome(rows.settled());
  rows.entryApplied(2, 1);
  await clock.settle();
  const index = await clock.outcome(rows.flush());
  t.is(index, 2);
  t.deepEqual(await memory.getMany([appliedIndexKey]), [encodeSafeU64(2)]);
  // There is nothing left to write now.
  t.is(await clock.outcome(rows.flush()), 2);
});

test('callers that wait for a write are released when another store replaces this one', async (t) => {
  const { clock, rows } = rowStore();
  rows.entryApplied(1, 1);
  const flushed = rows.flush();
  t.true(rows.isIdle);
  rows.adopt(rowStore().rows);
  await t.notThrowsAsync(clock.outcome(flushed));
});

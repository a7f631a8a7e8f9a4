// How members handle each other's snapshots, in cases that the simulator rarely reaches.

import test from 'ava';
import { SnapshotExchange } from '../../../server/node/snapshot-exchange.ts';
import { State } from '../../../server/node/state.ts';
import type { SnapshotHeader } from '../../../server/peer/snapshot-codec.ts';
import type { Raft } from '../../../server/raft/raft.ts';
import { encodeSafeU64 } from '../../../server/storage/keys.ts';
import { appliedIndexKey, appliedTermKey } from '../../../server/storage/row-store.ts';
import { MemoryStore } from '../../harness/memory-store.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const headerAt = (index: number): SnapshotHeader => ({
  term: 1,
  position: { index, term: 1 },
  voters: [1n],
  learners: [],
  rowsEstimate: 0,
  details: Buffer.alloc(0),
});

test('no snapshot is received while old stores are being removed, because its store would be removed too', async (t) => {
  const stateOptions = {
    clock: new SimulatedClock(),
    valueCacheBytesMax: 0,
    indexPageBytes: 100,
    unwrittenBytesMax: 1,
    gatherMs: 0,
    manyKeys: 1,
    leaseCheckpointMs: 1_000,
    onFailure: (error: Error) => t.fail(error.message),
  };
  let removing: (() => void) | undefined;
  const exchange = new SnapshotExchange({
    raft: { currentTerm: 1, log: { commitIndex: 0 } } as Raft,
    state: await State.load(new MemoryStore(), stateOptions),
    stateOptions,
    log: new RecordingLogger(),
    openNext: async () => ({
      store: new MemoryStore(),
      commit: async () => {},
      removeOld: () =>
        new Promise<void>((resolve) => {
          removing = resolve;
        }),
    }),
    transfer: () => t.fail() as never,
    sent: () => {},
    failed: () => {},
    offer: () => true,
    replaced: () => {},
  });
  const sink = await exchange.open(headerAt(1));
  await sink.write([
    { key: appliedIndexKey, value: encodeSafeU64(1) },
    { key: appliedTermKey, value: encodeSafeU64(1) },
  ]);
  await sink.finish();
  const installed = exchange.install({ index: 1, term: 1 });
  while (removing === undefined) await new Promise<void>((resolve) => setImmediate(resolve));
  await t.throwsAsync(exchange.open(headerAt(2)), { message: 'another snapshot is being received' });
  removing();
  await installed;
  await t.notThrowsAsync(exchange.open(headerAt(2)));
});

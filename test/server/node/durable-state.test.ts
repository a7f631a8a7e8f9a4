// Situations in which a start is rejected because log and store contradict each other. Everything
// that was opened must be closed again.

import test, { type ExecutionContext } from 'ava';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { UsageError } from '../../../common/runtime/role.ts';
import { type CoreNode, openCoreNode } from '../../../server/node/core-node.ts';
import { type Bootstrap, type DurableState, openDurableState } from '../../../server/node/durable-state.ts';
import { encodeSafeU64 } from '../../../server/storage/keys.ts';
import { encodeIdentity } from '../../../server/storage/log-identity.ts';
import { appliedIndexKey, appliedTermKey } from '../../../server/storage/row-store.ts';
import { createLog } from '../../../server/storage/wal/open-log.ts';
import { GatedStore } from '../../harness/gated-store.ts';
import { MemoryStore } from '../../harness/memory-store.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { TestNode, testBootstrap, testSettings } from '../../harness/test-node.ts';
import { SimulatedLogDisk } from '../storage/wal/simulated-log-disk.ts';

/** Keeps everything: a store that was closed cleanly. */
const keepAll: Random = { ...seededRandom(1), below: (bound) => bound - 1 };

interface Opening {
  readonly disk: SimulatedLogDisk;
  readonly store: MemoryStore;
}

function open(
  { disk, store }: Opening,
  bootstrap: Bootstrap = testBootstrap(),
  logger = new RecordingLogger(),
): Promise<DurableState> {
  return openDurableState({
    disk,
    store,
    bootstrap,
    logger,
    retainedEntries: 0,
    openInterruptedStore: () => Promise.resolve(null),
  });
}

async function storeApplied(index: number, term: number): Promise<MemoryStore> {
  const store = new MemoryStore();
  await store.write([
    { kind: 'put', key: appliedIndexKey, value: encodeSafeU64(index) },
    { kind: 'put', key: appliedTermKey, value: encodeSafeU64(term) },
  ]);
  return store;
}

const empty = (): Opening => ({ disk: new SimulatedLogDisk(seededRandom(1)), store: new MemoryStore() });

/** A member that has been in use: entries 1 to 5 of terms 1 and 2, all of them applied. */
async function served(): Promise<Opening> {
  const node = await TestNode.open({ budgets: { segmentBytes: 64 * 1024 * 1024 } });
  await node.put('a', '1');
  await node.put('a', '2');
  await node.stop();
  return { disk: node.disk.afterKill(), store: node.store.crash(keepAll) };
}

async function refuses(t: ExecutionContext, opening: Opening, message: RegExp, bootstrap?: Bootstrap): Promise<void> {
  await t.throwsAsync(open(opening, bootstrap), { name: 'StartError', message });
  t.true(opening.disk.closed);
}

test('a first start creates log and identity, with the initial members committed', async (t) => {
  const state = await open(empty());
  t.is(state.identity.memberId, 0x8e9e05c52164694dn);
  t.is(state.identity.clusterId, 0xcdf818194e3a8c32n);
  t.deepEqual(state.hardState, { term: 1, vote: 0n, commit: 1 });
  t.deepEqual(
    state.entries.map(({ index, term, kind }) => ({ index, term, kind })),
    [{ index: 1, term: 1, kind: 'membership' }],
  );
});

test('a later start ignores the initial cluster, and returns the entries that are not applied yet', async (t) => {
  const { disk } = await served();
  const other: Bootstrap = { ...testBootstrap(), plan: () => Promise.reject(new UsageError('not asked')) };
  const state = await open({ disk, store: await storeApplied(3, 2) }, other);
  t.is(state.identity.clusterId, 0xcdf818194e3a8c32n);
  t.deepEqual(
    state.entries.map(({ index }) => index),
    [4, 5],
  );
});

test('conflicting flags are refused on a first start, before anything is created', async (t) => {
  const opening = empty();
  const plan = () => Promise.reject(new UsageError('--initial-cluster does not name this member'));
  await t.throwsAsync(open(opening, { ...testBootstrap(), plan }), { name: 'UsageError' });
  t.true(opening.disk.closed);
  t.deepEqual(await opening.disk.list(), []);
});

test('a store that is ahead of its log is refused', async (t) => {
  const { disk } = await served();
  await refuses(
    t,
    { disk, store: await storeApplied(6, 2) },
    /^the state store is ahead of its log: it holds entries up to 6, \/simulated ends at 5; refusing to start/,
  );
});

test('a store whose log is missing is refused', async (t) => {
  const { store } = await served();
  await refuses(
    t,
    { disk: new SimulatedLogDisk(seededRandom(1)), store },
    /^the state store holds entries up to 5, but \/simulated has no write-ahead log; .*rollcall member remove/,
  );
});

test('a log that begins after the end of the store is refused', async (t) => {
  const disk = new SimulatedLogDisk(seededRandom(1));
  const metadata = encodeIdentity({ clusterId: 1n, memberId: 2n });
  const { log } = await createLog({
    disk,
    metadata,
    base: { index: 7, term: 2 },
    hardState: { term: 2, vote: 0n, commit: 7 },
  });
  await log.close();
  await refuses(
    t,
    { disk: disk.afterKill(), store: await storeApplied(4, 2) },
    /^\/simulated begins at entry 8, but the state store holds entries up to 4 only; refusing to start/,
  );
});

test('a store from another history than the log is refused', async (t) => {
  const { disk } = await served();
  await refuses(
    t,
    { disk, store: await storeApplied(4, 1) },
    /^entry 4 is of term 1 in the state store, but of term 2 in \/simulated; refusing to start/,
  );
});

test('a log that does not identify a member is refused', async (t) => {
  const disk = new SimulatedLogDisk(seededRandom(1));
  const { log } = await createLog({ disk, metadata: Buffer.from('not ours') });
  await log.close();
  await refuses(
    t,
    { disk: disk.afterKill(), store: new MemoryStore() },
    /^the write-ahead log does not identify a member/,
  );
});

test('an interrupted first start continues with the same flags, and is refused with others', async (t) => {
  const cutShort = async (): Promise<Opening> => {
    const { clusterId, memberId } = (await open(empty())).identity;
    const disk = new SimulatedLogDisk(seededRandom(1));
    const { log } = await createLog({ disk, metadata: encodeIdentity({ clusterId, memberId }) });
    await log.close();
    return { disk: disk.afterKill(), store: new MemoryStore() };
  };
  const state = await open(await cutShort());
  t.is(state.entries.length, 1);
  await refuses(
    t,
    await cutShort(),
    /^\/simulated was made for another initial cluster \(member 8e9e05c52164694d, now [0-9a-f]+\), and that start was cut short/,
    testBootstrap(undefined, 'another'),
  );
});

test('a torn tail is truncated and logged', async (t) => {
  const { disk } = await served();
  const file = (await disk.list()).find((name) => name.endsWith('.log'))!;
  const bytes = await disk.read(file);
  // The last group is only partly written: the bytes at its end never reached the disk.
  let end = bytes.length;
  while (bytes[end - 1] === 0) end--;
  disk.damage(file, (content) => content.fill(0, end - 10));
  const logger = new RecordingLogger();
  const state = await open({ disk, store: await storeApplied(3, 2) }, testBootstrap(), logger);
  t.is(state.log.last.index, 4);
  t.like(logger.lines, [{ level: 'warn', message: 'removed a torn write from the end of the log' }]);
  t.is(logger.lines[0]!.fields.keptIn, `${logger.lines[0]!.fields.file}.broken`);
});

test('after a store could not be read, there are neither timers nor an open log', async (t) => {
  const { disk, store } = await served();
  const clock = new SimulatedClock();
  const gates = new GatedStore(store);
  let scans = 0;
  // The third scan reads the facts that are used to compare log and store.
  gates.fault = (call) => (call === 'scan' && ++scans === 3 ? new Error('EIO: simulated') : null);
  const opening = openCoreNode({
    ...testSettings,
    store: gates,
    logDisk: disk,
    clock,
    random: keepAll,
    log: new RecordingLogger(),
  });
  await t.throwsAsync(clock.outcome(opening), { message: 'EIO: simulated' });
  t.true(disk.closed);
  t.is(clock.pendingTimers, 0);
});

test('a normal start logs nothing', async (t) => {
  const logger = new RecordingLogger();
  await open(await served(), testBootstrap(), logger);
  t.deepEqual(logger.lines, []);
});

/** A store whose batches were all lost in a crash. */
const storeReached = (index: number, term: number): MemoryStore => new MemoryStore(queueMicrotask, [], { index, term });

test('the log must have the entries that a crash took from the store', async (t) => {
  await refuses(t, { ...(await served()), store: storeReached(6, 2) }, /ahead of its log: it holds entries up to 6/);
  await refuses(t, { ...(await served()), store: storeReached(5, 3) }, /different histories/);
  await refuses(t, { ...empty(), store: storeReached(5, 2) }, /up to 5, but \/simulated has no write-ahead log/);
});

test('entries that a crash took from the store count as committed', async (t) => {
  const unknown = await open({ ...(await served()), store: new MemoryStore() });
  const known = await open({ ...(await served()), store: storeReached(5, 2) });
  t.deepEqual([unknown.hardState.commit, known.hardState.commit], [4, 5]);
});

/** Opens a node whose replay must wait for the store after each entry. */
function replaying(disk: SimulatedLogDisk, store: GatedStore, clock: SimulatedClock): Promise<CoreNode> {
  const budgets = { unwrittenBytesMax: 1, segmentBytes: 64 * 1024 * 1024 };
  const log = new RecordingLogger();
  return openCoreNode({ ...testSettings, budgets, store, logDisk: disk, clock, random: keepAll, log });
}

test('a node is open only when it has replayed its log, and the only voter even its last entry', async (t) => {
  const [clock, store] = [new SimulatedClock(), new GatedStore(new MemoryStore())];
  store.hold('write');
  let revision: number | undefined;
  const opening = replaying((await served()).disk, store, clock).then((node) => {
    revision = node.store.currentRevision;
  });
  await clock.runUntil(() => store.waiting('write') > 0, 10_000);
  t.is(revision, undefined);
  store.open('write');
  await clock.outcome(opening);
  t.is(revision, 3);
});

test('a store that fails during the replay fails the start, and leaves neither timers nor an open log', async (t) => {
  const [clock, store, { disk }] = [new SimulatedClock(), new GatedStore(new MemoryStore()), await served()];
  store.fault = (call) => (call === 'write' ? new Error('ENOSPC: simulated') : null);
  await t.throwsAsync(clock.outcome(replaying(disk, store, clock)), { message: 'ENOSPC: simulated' });
  t.true(disk.closed);
  t.is(clock.pendingTimers, 0);
});

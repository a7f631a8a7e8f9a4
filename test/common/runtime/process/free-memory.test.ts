import { execFileSync } from 'node:child_process';
import test from 'ava';
import { loadCLibrary } from '../../../../common/linux/c-library.ts';
import { silentLogger } from '../../../../common/log.ts';
import { returnFreeMemory } from '../../../../common/runtime/process/free-memory.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const report = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const hasLibrary = (await loadCLibrary()) !== undefined;
const canTrim = hasLibrary && report.header.glibcVersionRuntime !== undefined;

/** A collection makes half of the garbage free, and a trim returns what is free. Sizes are in MB. */
function simulated() {
  const clock = new SimulatedClock();
  const state = { live: 40, garbage: 0, free: 0, busyShare: 0.01, busyMs: 0, trims: 0, collections: 0 };
  clock.every(100, () => (state.busyMs += 100 * state.busyShare));
  const megabytes = (): number => state.live + state.garbage + state.free;
  const memory = {
    residentBytes: () => megabytes() * 1e6,
    heapBytes: () => (state.live + state.garbage) * 1e6,
    busyMs: () => state.busyMs,
    trim: async () => void Object.assign(state, { free: 0, trims: state.trims + 1 }),
    async beginCollection() {
      state.collections++;
      clock.after(100, () =>
        Object.assign(state, { garbage: state.garbage / 2, free: state.free + state.garbage / 2 }),
      );
    },
  };
  returnFreeMemory(memory, { clock, random: seededRandom(1), log: silentLogger });
  return { clock, megabytes, state };
}

test('a process that has hardly grown returns no memory', async (t) => {
  const { clock, state } = simulated();
  state.garbage = 2;
  await clock.runFor(600_000);
  t.like(state, { trims: 0, collections: 0 });
});

test('memory is returned within seconds after a burst, not during it, and free memory then once a minute', async (t) => {
  const { clock, megabytes, state } = simulated();
  Object.assign(state, { garbage: 80, free: 20, busyShare: 0.9 });
  await clock.runFor(120_000);
  t.like(state, { trims: 0, collections: 0 });
  state.busyShare = 0.01;
  await clock.runFor(6_000);
  t.deepEqual([megabytes(), state.collections], [50, 3]);
  const { trims } = state;
  await clock.runFor(125_000);
  t.like(state, { trims: trims + 2, collections: 3 });
});

test('under a moderate load, free memory is returned, and the heap is left alone', async (t) => {
  const { clock, megabytes, state } = simulated();
  Object.assign(state, { garbage: 80, free: 20, busyShare: 0.2 });
  await clock.runFor(120_000);
  t.deepEqual([megabytes(), state.collections], [120, 0]);
});

test('a heap that has grown for good is collected once, also if that keeps the process busy', async (t) => {
  for (const busyShare of [0.01, 0.9]) {
    const { clock, state } = simulated();
    state.live = 100;
    await clock.runFor(2_000);
    state.busyShare = busyShare;
    await clock.runFor(3_000);
    state.busyShare = 0.01;
    await clock.runFor(600_000);
    t.is(state.collections, 1);
  }
});

test('a large heap is left to V8, because clients would notice its collection', async (t) => {
  const { clock, megabytes, state } = simulated();
  Object.assign(state, { live: 100, garbage: 100, free: 20 });
  await clock.runFor(120_000);
  t.deepEqual([megabytes(), state.collections], [200, 0]);
});

test('a process that has shrunk by itself is collected when it grows again', async (t) => {
  const { clock, megabytes, state } = simulated();
  state.live = 125;
  await clock.runFor(10_000);
  state.live = 40;
  await clock.runFor(70_000);
  state.garbage = 80;
  await clock.runFor(6_000);
  t.is(megabytes(), 50);
});

test('a burst in every minute soon gets a collection only every ten minutes, and one after a quiet hour at once', async (t) => {
  const { clock, megabytes, state } = simulated();
  const bursts = clock.every(60_000, () => (state.garbage = 80));
  await clock.runFor(1_800_000);
  const before = state.collections;
  await clock.runFor(3_600_000);
  t.true(state.collections - before <= 6 * 3, String(state.collections - before));
  bursts.cancel();
  await clock.runFor(3_600_000);
  for (const round of ['first', 'second']) {
    state.garbage = 80;
    await clock.runFor(30_000);
    t.is(megabytes(), 50, round);
  }
});

test('a light load that keeps leaving garbage gets at most one row of collections in 20 seconds', async (t) => {
  const { clock, state } = simulated();
  clock.every(1_000, () => (state.garbage += 1));
  await clock.runFor(200_000);
  t.true(state.collections > 3 && state.collections <= 30, String(state.collections));
});

(hasLibrary ? test : test.skip)('V8 collects and shrinks its heap when it is asked to', (t) => {
  const program = `
    import { getHeapStatistics } from 'node:v8';
    import { processMemory } from '${new URL('../../../../common/linux/process-memory.ts', import.meta.url)}';
    const size = () => getHeapStatistics().total_physical_size;
    globalThis.garbage = Array.from({ length: 1_000_000 }, (_, at) => ({ at }));
    gc();
    globalThis.garbage = undefined;
    const [before, endMs] = [size(), Date.now() + 6_000];
    await processMemory.beginCollection();
    while (size() > before / 2 && Date.now() < endMs) await new Promise((done) => setTimeout(done, 10));
    console.log(size() / before);`;
  // V8 would otherwise begin a collection by itself.
  const flags = ['--expose-gc', '--no-memory-reducer', '--input-type=module'];
  const output = execFileSync(process.execPath, [...flags, '-e', program]);
  t.true(Number.parseFloat(String(output)) <= 0.5, String(output));
});

(canTrim ? test : test.skip)('glibc returns the memory of freed buffers that lie between kept ones', (t) => {
  const program = `
    import { processMemory } from '${new URL('../../../../common/linux/process-memory.ts', import.meta.url)}';
    await processMemory.trim();
    let buffers = Array.from({ length: 2_000 }, () => Buffer.alloc(50_000, 1));
    buffers = buffers.filter((_, index) => index % 10 === 9);
    gc(), gc();
    const before = processMemory.residentBytes();
    await processMemory.trim();
    console.log(before - processMemory.residentBytes(), buffers.length);`;
  const output = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program]);
  t.true(Number.parseInt(String(output), 10) > 50e6, String(output));
});

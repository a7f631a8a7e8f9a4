import { execFileSync } from 'node:child_process';
import test from 'ava';
import { silentLogger } from '../../../../common/log.ts';
import { loadCLibrary } from '../../../../common/runtime/process/c-library.ts';
import { returnFreeMemory } from '../../../../common/runtime/process/free-memory.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const report = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const canTrim = report.header.glibcVersionRuntime !== undefined && (await loadCLibrary()) !== undefined;

function simulated() {
  const clock = new SimulatedClock();
  const state = { megabytes: 100, isBusy: false, busyMs: 0, returns: 0 };
  clock.every(100, () => (state.busyMs += state.isBusy ? 90 : 10));
  const memory = {
    residentBytes: () => state.megabytes * 1e6,
    busyMs: () => state.busyMs,
    returnFree: async () => void state.returns++,
  };
  returnFreeMemory(memory, { clock, random: seededRandom(1), log: silentLogger });
  return { clock, state };
}

test('a process that has not grown returns no memory', async (t) => {
  const { clock, state } = simulated();
  state.megabytes += 10;
  await clock.runFor(600_000);
  t.is(state.returns, 0);
});

test('free memory is returned after a burst, not during it, and then once a minute', async (t) => {
  const { clock, state } = simulated();
  Object.assign(state, { megabytes: 300, isBusy: true });
  await clock.runFor(120_000);
  t.is(state.returns, 0);
  state.isBusy = false;
  await clock.runFor(4_000);
  t.is(state.returns, 1);
  await clock.runFor(120_000);
  t.is(state.returns, 3);
});

(canTrim ? test : test.skip)('glibc returns the memory of freed buffers that lie between kept ones', (t) => {
  const program = `
    import { processMemory } from '${new URL('../../../../common/runtime/process/process-memory.js', import.meta.url)}';
    await processMemory.returnFree();
    let buffers = Array.from({ length: 2_000 }, () => Buffer.alloc(50_000, 1));
    buffers = buffers.filter((_, index) => index % 10 === 9);
    gc(), gc();
    const before = processMemory.residentBytes();
    await processMemory.returnFree();
    console.log(before - processMemory.residentBytes(), buffers.length);`;
  const output = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program]);
  t.true(Number.parseInt(String(output), 10) > 50e6, String(output));
});

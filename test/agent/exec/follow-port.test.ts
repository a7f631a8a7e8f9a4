import test from 'ava';
import { followPort } from '../../../agent/exec/follow-port.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** `opening`: the second at which each port opens. Resolves with the calls of two minutes. */
async function outcome(
  opening: Readonly<Record<number, number>>,
  wanted?: number,
  isHealthy = true,
): Promise<string[]> {
  const clock = new SimulatedClock();
  const startMs = clock.monotonicMs();
  const calls: string[] = [];
  followPort({
    clock,
    wanted,
    anyPortRange: [32_768, 60_999],
    sockets: () =>
      Object.entries(opening)
        .filter(([, second]) => clock.monotonicMs() - startMs >= second * 1000)
        .map(([port]) => ({ address: '0.0.0.0', port: Number(port), isDebugger: false })),
    isHealthy: () => isHealthy,
    onChoice: ({ port }) => calls.push(`${port}`),
    onSeveralPorts: (ports) => calls.push(`several: ${ports}`),
  });
  await clock.runFor(120_000);
  return calls;
}

test('no port is chosen among several, also if the second opens a little later', async (t) => {
  t.deepEqual(await outcome({ 8080: 1 }), ['8080']);
  t.deepEqual(await outcome({ 2112: 0, 8080: 0 }), ['several: 2112,8080']);
  t.deepEqual(await outcome({ 2112: 0, 8080: 2 }), ['several: 2112,8080']);
});

test('a choice is taken back if another port opens during the start, but not later', async (t) => {
  t.deepEqual(await outcome({ 2112: 0, 8080: 40 }), ['2112', 'several: 2112,8080']);
  for (const isHealthy of [true, false])
    t.deepEqual(await outcome({ 8080: 0, 2112: 90 }, undefined, isHealthy), ['8080']);
});

test('the variable PORT decides, also if its port opens last', async (t) => {
  t.deepEqual(await outcome({ 2112: 0, 9000: 0, 8080: 6 }, 8080), ['8080']);
  t.deepEqual(await outcome({ 2112: 0, 9000: 0 }, 8080), ['several: 2112,9000']);
});

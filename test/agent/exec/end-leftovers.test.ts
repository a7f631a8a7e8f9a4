import test from 'ava';
import { endLeftovers } from '../../../agent/exec/end-leftovers.ts';
import { eventually } from '../../harness/eventually.ts';
import { spawnProgram } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

// Only Linux shows the environment of other processes.
(process.platform === 'linux' ? test : test.skip)(
  'what a command leaves running gets the signal, and half a minute to end',
  async (t) => {
    const mark = { name: 'LEFTOVER_OF_TEST', value: String(process.pid) };
    const program = `
    for (const signal of ['SIGTERM', 'SIGUSR2']) process.on(signal, () => console.log(signal));
    console.log('running');
    setInterval(() => {}, 1000);`;
    const server = spawnProgram(t, [process.execPath, '-e', program], { [mark.name]: mark.value });
    await eventually('the server runs', () => server.stdout.includes('running'));
    const clock = new SimulatedClock();
    void endLeftovers({ clock, mark, signal: 'SIGTERM' });
    await clock.runFor(30_000);
    server.kill('SIGUSR2');
    await eventually('it still runs', () => /SIGTERM/.test(server.stdout) && /SIGUSR2/.test(server.stdout));
    await clock.runFor(1_000);
    await eventually('it is killed', () => server.child.signalCode === 'SIGKILL');
    t.pass();
  },
);

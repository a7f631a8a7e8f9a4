import test from 'ava';
import { ProgressReport } from '../../../cli/restore/progress-report.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** What is shown of work that reports 7, lasts 11 s, and is followed by a long pause. */
async function shown(showsProgress: boolean): Promise<{ lines: string[]; redrawn: string[] }> {
  const clock = new SimulatedClock();
  const [lines, redrawn]: [string[], string[]] = [[], []];
  const out = {
    write: () => {},
    complain: (line: string) => lines.push(line),
    progress: (text: string) => redrawn.push(text),
    showsProgress,
  };
  await new ProgressReport({ clock, out }).during(
    (count) => `${count} keys`,
    async (report) => {
      report(7);
      await clock.runFor(11_000);
    },
  );
  await clock.runFor(60_000);
  return { lines, redrawn };
}

test('without a terminal, progress is a line every five seconds', async (t) => {
  t.deepEqual((await shown(false)).lines, ['7 keys', '7 keys']);
});

test('at a terminal, progress is redrawn in place and cleared at the end', async (t) => {
  const { lines, redrawn } = await shown(true);
  t.deepEqual([lines, redrawn.slice(-2)], [[], ['7 keys', '']]);
});

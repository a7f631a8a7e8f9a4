// A script check: runs a program, whose exit code is the result: 0 is passing, 1 is warning, and
// everything else is critical (the rule of Consul, and of Nagios except for its codes above 2).

import type { Clock } from '../../common/runtime/clock.ts';
import { isShortage } from '../../common/runtime/error-text.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { type Random, randomMark } from '../../common/runtime/random.ts';
import { type Probe, type ProbeResult, probeOutput, probeOutputBytesMax, probeResult } from './probe.ts';
import { type ProgramEnd, runProgram } from './run-program.ts';

export interface ScriptDependencies {
  readonly clock: Clock;
  readonly random: Random;
  /** The environment of this process. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

export function scriptProbe(command: readonly string[], { clock, random, env }: ScriptDependencies): Probe {
  const name = command[0] ?? '';
  /** The previous run, until it has ended: a process that waits for a disk survives SIGKILL. */
  let running: Promise<unknown> | undefined;
  return async (signal, progress = {}) => {
    if (running !== undefined) return probeResult('critical', `${name}: the previous run does not end`);
    const run = runProgram({
      command,
      signal,
      clock,
      env,
      mark: randomMark(random) + randomMark(random),
      outputBytesMax: probeOutputBytesMax,
      onOutput: (soFar) => {
        progress.atTimeout = (problem) => withOutput(problem, soFar());
      },
    });
    running = run;
    try {
      return report(name, await run);
    } finally {
      running = undefined;
    }
  };
}

/** What the program has written may say why it hangs. */
function withOutput(problem: ProbeResult, output: string): ProbeResult {
  return output === ''
    ? problem
    : { ...problem, output: probeOutput(`${problem.output}; its output:\n${maskUrls(output)}`) };
}

function report(name: string, { exitCode, output, problem, startError }: ProgramEnd): ProbeResult {
  if (problem !== undefined) return probeResult('critical', `${name} was stopped: ${problem}`);
  const status = exitCode === 0 ? 'passing' : exitCode === 1 ? 'warning' : 'critical';
  // The first line usually has the result; the following ones have details.
  const line = output.split('\n').find((each) => each.trim() !== '');
  const fallback = `${name}: exit code ${exitCode}`;
  const { summary } = probeResult(status, line ?? fallback);
  const result = { status, summary, output: probeOutput(maskUrls(output)) || fallback } as const;
  return isShortage(startError) ? { ...result, undecided: true } : result;
}

// A check of something that the operating system runs: a unit of systemd, or on hosts without
// systemd, a program. Passing if it runs, critical if it does not, and warning if that cannot be
// found out, as in Consul.

import { basename } from 'node:path';
import { commandLine, processIds, processName } from '../../common/linux/processes.ts';
import { runsSystemd, showUnits, unitStatesIn } from '../../common/linux/systemd.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { isShortage } from '../../common/runtime/error-text.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { type Probe, type ProbeResult, probeFailure, probeOutputBytesMax, probeResult } from './probe.ts';
import { type ProgramEnd, runProgram } from './run-program.ts';
import type { ScriptDependencies } from './script-probe.ts';

/** Linux keeps only this many characters of the name of a process. */
const processNameMax = 15;
/**
 * The kernel answers from memory, so it is faster not to wait for each file: on a busy host, a
 * search of two hundred processes took over a second.
 */
const processesPerTurn = 50;

export function osServiceProbe(name: string, { clock, env, random }: ScriptDependencies): Probe {
  /** The process that was found last, which saves most searches. */
  let last: number | undefined;
  return async (signal) => {
    const run = (...command: string[]): Promise<ProgramEnd> => {
      const mark = randomMark(random) + randomMark(random);
      return runProgram({ command, env, mark, signal, clock, outputBytesMax: probeOutputBytesMax });
    };
    if (runsSystemd()) {
      const end = await run(...showUnits([name]));
      return isShortage(end.startError) ? probeFailure(name, end.startError) : unitResult(name, end);
    }
    let runs: boolean;
    if (process.platform === 'linux') {
      try {
        last = await findProcess(name, last, signal, clock);
      } catch (error) {
        return probeFailure(`cannot find out whether ${name} is running`, error);
      }
      runs = last !== undefined;
    } else runs = (await run('pgrep', '-x', name)).exitCode === 0;
    return runs ? probeResult('passing', `${name} is running`) : probeResult('critical', `${name} is not running`);
  };
}

/** `ActiveState=active`, one property a line. */
export function unitResult(name: string, { exitCode, output }: ProgramEnd): ProbeResult {
  const properties = unitStatesIn(output)[0]!;
  const state = properties.ActiveState;
  if (exitCode !== 0 || state === undefined) {
    return probeResult('warning', `cannot find out whether ${name} is running: ${output}`);
  }
  if (properties.LoadState === 'not-found') return probeResult('critical', `systemd has no unit ${name}`);
  const text = `${name} is ${state} (${properties.SubState ?? 'unknown'})`;
  return probeResult(state === 'active' || state === 'reloading' ? 'passing' : 'critical', text);
}

/** Returns the id of a process that runs the program; looks at process `last` first. */
async function findProcess(
  name: string,
  last: number | undefined,
  signal: AbortSignal,
  clock: Clock,
): Promise<number | undefined> {
  if (last !== undefined && runsProgram(last, name)) return last;
  const ids = processIds();
  if (ids.length === 0) throw new Error('the processes cannot be listed');
  while (ids.length > 0 && !signal.aborted) {
    const found = ids.splice(0, processesPerTurn).find((id) => runsProgram(id, name));
    if (found !== undefined) return found;
    await new Promise<void>((resolve) => clock.atTurnEnd(resolve));
  }
  return undefined;
}

export function runsProgram(id: number, name: string): boolean {
  const short = processName(id);
  if (short !== name.slice(0, processNameMax)) return false;
  // Empty if the process has ended, but its parent has not looked yet.
  const [program = ''] = commandLine(id);
  return name.length <= processNameMax ? program !== '' : basename(program) === name;
}

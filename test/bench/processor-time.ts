// Processor time as counted by Linux, in seconds: of a process, of this process including its
// finished children, and of the whole machine. Also the time used by anything other than the
// benchmark.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** The clock ticks in which /proc counts. */
const ticksPerSecond = Number(spawnSync('getconf', ['CLK_TCK'], { encoding: 'utf8' }).stdout) || 100;

/** User and system time of all its threads since its start. */
export function processSeconds(pid: number): number {
  const [user, system] = processTicks(pid);
  return (user! + system!) / ticksPerSecond;
}

let clockGetTime: ((clock: number, time: BigInt64Array) => number) | undefined;

/** The same in milliseconds, from the clock of the process. It is exact where a tick of 10 ms is too coarse. */
export function exactProcessMs(pid: number): number {
  clockGetTime ??= createRequire(import.meta.url)('koffi')
    .load('libc.so.6')
    .func('int clock_gettime(int, void *)');
  const time = new BigInt64Array(2);
  // The id that clock_getcpuclockid(3) returns.
  if (clockGetTime!((~pid << 3) | 2, time) !== 0) throw new Error(`the process ${pid} has ended`);
  return Number(time[0]) * 1e3 + Number(time[1]) / 1e6;
}

/** VmRSS is the present size, and VmHWM the largest so far. RssAnon leaves out the pages of files. */
export function residentBytes(pid: number, field: 'VmRSS' | 'VmHWM' | 'RssAnon' = 'VmRSS'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)![1]) * 1024;
}

/** The time of a process and of all its descendants that have ended and were waited for. */
export function familySeconds(pid: number | 'self' = 'self'): number {
  const [user, system, childrenUser, childrenSystem] = processTicks(pid);
  return (user! + system! + childrenUser! + childrenSystem!) / ticksPerSecond;
}

function processTicks(pid: number | 'self'): number[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The command's name may contain any character; the text after its closing parenthesis starts
  // with field 3.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).map(Number);
}

/**
 * Excludes interrupts, which also serve our own connections; includes time taken by the host
 * (steal).
 */
export function machineSeconds(): number {
  const [, user, nice, system, , , , , steal] = readFileSync('/proc/stat', 'utf8').split('\n', 1)[0]!.split(/\s+/);
  return (Number(user) + Number(nice) + Number(system) + Number(steal)) / ticksPerSecond;
}

/**
 * The time that other processes took. Start this before a run starts its first process, and read it
 * after the last one has ended.
 */
export class OtherWork {
  readonly #begunMs = performance.now();
  readonly #begunSeconds = machineSeconds() - familySeconds();

  /** In percent of one core. */
  percent(): number {
    const others = machineSeconds() - familySeconds() - this.#begunSeconds;
    return Math.max(0, (others / (performance.now() - this.#begunMs)) * 1000 * 100);
  }
}

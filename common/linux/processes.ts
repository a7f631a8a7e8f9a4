// Adapter: the processes of this machine, as /proc shows them (proc_pid_stat(5)). Other systems than Linux show none.

import { readdirSync, readFileSync } from 'node:fs';
import { attempt } from '../runtime/attempt.ts';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The group to which its terminal sends Ctrl-C; -1 without a terminal. */
  readonly foregroundGroup: number;
  /** In clock ticks since the boot. Process ids are used again, so only both together identify a process. */
  readonly start: number;
  /** It has ended, and its parent has not waited for it yet. */
  readonly isZombie: boolean;
}

export function processIds(): number[] {
  return attempt(() => readdirSync('/proc').map(Number).filter(Number.isInteger)) ?? [];
}

/** Undefined if the process does not exist. */
export function processEntry(pid: number): ProcessEntry | undefined {
  const text = attempt(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  if (text === undefined) return undefined;
  // The name before these fields may contain anything.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [, parent = 0, group = 0, , , foregroundGroup = -1] = fields.map(Number);
  // The state is that of the first thread, which may end before the others.
  const isZombie = fields[0] === 'Z' && Number(fields[17]) <= 1;
  return { pid, parent, group, foregroundGroup, start: Number(fields[19]), isZombie };
}

export function processTable(): readonly ProcessEntry[] {
  return processIds().flatMap((pid) => processEntry(pid) ?? []);
}

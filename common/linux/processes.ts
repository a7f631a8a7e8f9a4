// Adapter: the processes of this machine, as /proc shows them (proc_pid_stat(5)). Other systems than Linux show none.

import { readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { attempt } from '../runtime/attempt.ts';
import { isShortage } from '../runtime/error-text.ts';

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
  return idsIn('/proc');
}

function idsIn(directory: string): number[] {
  return attempt(() => readdirSync(directory).map(Number).filter(Number.isInteger)) ?? [];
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

export type Pid = number | 'self';

/** A file of the process, such as `comm` or `net/tcp`. Empty if the process has ended, or belongs to another user. */
export function processFile(pid: Pid, name: string, encoding: BufferEncoding = 'utf8'): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, encoding);
  } catch (error) {
    // Otherwise the process would seem to have ended.
    if (isShortage(error)) throw error;
    return '';
  }
}

/** Linux keeps its first 15 characters. */
export const processName = (pid: Pid): string => processFile(pid, 'comm').trimEnd();
export const commandLine = (pid: Pid, encoding?: BufferEncoding): string[] =>
  processFile(pid, 'cmdline', encoding).replace(/\0$/, '').split('\0');
/** `NAME=VALUE` of each variable, as at the start of the process. */
export const environmentOf = (pid: Pid): string[] => processFile(pid, 'environ').split('\0');
export const ownerOf = (pid: Pid): number | undefined => attempt(() => statSync(`/proc/${pid}`).uid);

/** For `ps` and `pgrep`. */
export function nameThisProcess(name: string): void {
  attempt(() => writeFileSync('/proc/self/comm', name));
}

/** `net:[4026531840]`; undefined if this user may not know. */
export function namespaceOf(pid: Pid, kind: 'mnt' | 'net' | 'pid'): string | undefined {
  return attempt(() => readlinkSync(`/proc/${pid}/ns/${kind}`));
}

/** What the descriptors lead to: paths, and names such as `socket:[4711]`. */
export function openFilesOf(pid: Pid, descriptors?: readonly number[]): string[] {
  const all = descriptors ?? idsIn(`/proc/${pid}/fd`);
  return all.flatMap((fd) => attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? []);
}

/** One thread in each other network namespace. All of a namespace share the inode of its table of sockets. */
export function threadsOfOtherNetworks(): number[] {
  const inodeOf = (id: Pid): number | undefined => attempt(() => statSync(`/proc/${id}/net/tcp`).ino);
  const threads = processIds().flatMap((pid) => idsIn(`/proc/${pid}/task`));
  // The oldest thread of a namespace is the last to end.
  const byNamespace = new Map(threads.reverse().map((id) => [inodeOf(id), id]));
  for (const inode of [undefined, inodeOf('self')]) byNamespace.delete(inode);
  return [...byNamespace.values()];
}

/** Returns NaN if there is no /proc; Prometheus treats that as no value. */
export function openFiles(): number {
  // Reading the directory opens another file.
  return attempt(() => readdirSync('/proc/self/fd').length - 1) ?? Number.NaN;
}

export function openFilesMax(): number {
  const limits = attempt(() => readFileSync('/proc/self/limits', 'utf8')) ?? '';
  const limit = /^Max open files\s+(\d+|unlimited)/m.exec(limits)?.[1];
  return limit === 'unlimited' ? Number.POSITIVE_INFINITY : Number(limit);
}

// Adapter: decides which processes belong to a job, and ends them. DESIGN.md has the rules.

import { loadCLibrary } from '../linux/c-library.ts';
import { type Mark, markedProcesses } from '../linux/marked-processes.ts';
import { type ProcessEntry, processTable } from '../linux/processes.ts';
import { attempt } from '../runtime/attempt.ts';
import type { Clock } from '../runtime/clock.ts';
import { sleep } from '../runtime/wait.ts';

const setChildSubreaper = 36;
/** WNOHANG. */
const withoutWaiting = 1;
/** Orphans that end within this time share one reading of the process table. */
const reapAfterMs = 1_000;
const lookEveryMs = 50;

/** Returns the ids of the processes of a job. */
export type ProcessTree = () => readonly number[];

/** Returns the id of the first process of a job, as long as that runs. */
type MainProcess = () => number | undefined;

/** Makes this process the parent of all orphans of the job that it starts next. */
export async function adoptedTree(mark: Mark, main: MainProcess, clock: Clock): Promise<ProcessTree> {
  const library = await loadCLibrary();
  const prctl = library?.call<(...values: number[]) => number>('int prctl(int, long, long, long, long)');
  if (library === undefined || prctl?.(setChildSubreaper, 1, 0, 0, 0) !== 0) return markedTree(mark, main);
  const waitPid = library.call<(pid: number, status: null, options: number) => number>('int waitpid(int, void *, int)');
  const identity = ({ pid, start }: ProcessEntry): string => `${pid}:${start}`;
  // `helper & exec rollcall …` leaves this process a child that is not the job's.
  const earlier = new Set(processTable().map(identity));
  const tree: ProcessTree = () => {
    const table = processTable();
    const children = table.filter((each) => each.parent === process.pid && !earlier.has(identity(each)));
    // Node.js waits for the main process itself.
    for (const { pid, isZombie } of children) if (isZombie && pid !== main()) waitPid(pid, null, withoutWaiting);
    // A zombie counts this once, because it may have forked while the table was read.
    return withDescendants(
      children.map(({ pid }) => pid),
      table,
    );
  };
  let willReap = false;
  process.on('SIGCHLD', () => {
    if (willReap) return;
    willReap = true;
    clock.after(reapAfterMs, () => {
      willReap = false;
      tree();
    });
  });
  return tree;
}

/** The main process, all that have inherited the variable, and the descendants of both. */
export function markedTree(mark: Mark, main: MainProcess): ProcessTree {
  return () => {
    const roots = [main() ?? [], markedProcesses(mark).map(({ pid }) => pid)].flat();
    const table = processTable();
    const zombies = new Set(table.filter(({ isZombie }) => isZombie).map(({ pid }) => pid));
    return withDescendants(roots, table).filter((pid) => !zombies.has(pid));
  };
}

function withDescendants(roots: readonly number[], table: readonly ProcessEntry[]): number[] {
  const childrenOf = Map.groupBy(table, ({ parent }) => parent);
  const found = new Set(roots);
  for (const pid of found) for (const child of childrenOf.get(pid) ?? []) found.add(child.pid);
  return [...found];
}

/** Returns how many got the signal: a process may have ended, or belong to another user. 0 sends none. */
export function signalEach(pids: readonly number[], signal: NodeJS.Signals | 0): number {
  return pids.filter((pid) => attempt(() => process.kill(pid, signal))).length;
}

/** Kills the processes once `isDue`, again and again. Resolves when none is left that this user may kill. */
export async function killWhenDue(clock: Clock, pids: () => readonly number[], isDue: () => boolean): Promise<void> {
  while (signalEach(pids(), isDue() ? 'SIGKILL' : 0) > 0) await sleep(clock, lookEveryMs);
}

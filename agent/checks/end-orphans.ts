// Adapter: ends the programs of checks that an earlier agent left when it was killed. They would
// hang forever, and a new one would join them after each such end. Programs know their agent from a
// variable in their environment. One that has closed its output is a daemon and goes on, as after
// the normal end of a check.

import { markedProcesses } from '../../common/linux/marked-processes.ts';
import { namespaceOf, openFilesOf, processEntry } from '../../common/linux/processes.ts';
import { attempt } from '../../common/runtime/attempt.ts';

/** Has the result of `ownProcess`. */
export const ownerVariable = 'ROLLCALL_CHECK_AGENT';

/** `PID:START:NAMESPACE`. Process ids are used again, and containers have their own. */
export function ownProcess(): string {
  return `${process.pid}:${startOf(process.pid)}:${namespace()}`;
}

/** Whether the process with this result of `ownProcess` runs here, as far as this one can see. */
export function isRunning(mark: string): boolean {
  const [pid, start, itsNamespace] = mark.split(':');
  return itsNamespace === namespace() && startOf(Number(pid)) === start && !processEntry(Number(pid))?.isZombie;
}

/** Returns the number of processes that were found. Call it before the first check starts. */
export function endOrphans(): number {
  const orphans = markedProcesses({ name: ownerVariable }).filter(
    ({ environment, pid }) => hasEnded(ownerIn(environment)) && writesToAgent(pid),
  );
  for (const { pid } of orphans) {
    // It may have ended with another one.
    attempt(() => process.kill(-processEntry(pid)!.group, 'SIGKILL'));
  }
  return orphans.length;
}

function ownerIn(environment: readonly string[]): string {
  return environment.find((each) => each.startsWith(`${ownerVariable}=`))?.slice(ownerVariable.length + 1) ?? '';
}

function hasEnded(owner: string): boolean {
  const [pid, start, itsNamespace] = owner.split(':');
  return itsNamespace === namespace() && start !== startOf(Number(pid));
}

/** Empty if the process does not exist. */
function startOf(pid: number): string {
  return String(processEntry(pid)?.start ?? '');
}

function namespace(): string {
  return (namespaceOf('self', 'pid') ?? '').replace(/\D/g, '');
}

/** Node gives programs sockets for their output. */
function writesToAgent(pid: number): boolean {
  return openFilesOf(pid, [1, 2]).some((file) => file.startsWith('socket:'));
}

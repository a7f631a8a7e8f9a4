// Adapter: ends the programs of checks that an earlier agent left when it was killed. They would
// hang forever, and a new one would join them after each such end. Programs know their agent from a
// variable in their environment. One that has closed its output is a daemon and goes on, as after
// the normal end of a check.

import { readFileSync, readlinkSync } from 'node:fs';
import { markedProcesses } from '../../common/host/marked-processes.ts';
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
  const stat = statOf(Number(pid));
  return itsNamespace === namespace() && stat[startField] === start && stat[stateField] !== 'Z';
}

/** Returns the number of processes that were found. Call it before the first check starts. */
export function endOrphans(): number {
  const orphans = markedProcesses({ name: ownerVariable }).filter(
    ({ environment, pid }) => hasEnded(ownerIn(environment)) && writesToAgent(pid),
  );
  for (const { pid } of orphans) {
    // It may have ended with another one.
    attempt(() => process.kill(-Number(statOf(pid)[groupField]), 'SIGKILL'));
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

/** Indexes in /proc/PID/stat after the name, see proc(5). */
const stateField = 0;
const groupField = 2;
const startField = 19;

function startOf(pid: number): string {
  return statOf(pid)[startField] ?? '';
}

/** Empty if the process does not exist. */
function statOf(pid: number): readonly string[] {
  const text = attempt(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  return text === undefined ? [] : text.slice(text.lastIndexOf(')') + 2).split(' ');
}

function namespace(): string {
  return linkOf('/proc/self/ns/pid').replace(/\D/g, '');
}

/** Node gives programs sockets for their output. */
function writesToAgent(pid: number): boolean {
  return [1, 2].some((descriptor) => linkOf(`/proc/${pid}/fd/${descriptor}`).startsWith('socket:'));
}

function linkOf(path: string): string {
  return attempt(() => readlinkSync(path)) ?? '';
}

// Adapter: receives the signals that a wrapper passes on to its job.

import { processEntry } from '../linux/processes.ts';

/** All signals that can be caught and that ask a process to do something; not SIGCHLD, SIGPIPE and job control. */
const handedOn: readonly NodeJS.Signals[] = [
  'SIGTERM',
  'SIGINT',
  'SIGQUIT',
  'SIGHUP',
  'SIGUSR1',
  'SIGUSR2',
  'SIGWINCH',
  'SIGALRM',
  'SIGURG',
];

/** Signals that a terminal sends to its whole foreground process group. */
const fromTerminal: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGQUIT', 'SIGWINCH']);

/** Calls back for each signal until the returned function is called. */
export function onProcessSignals(listener: (signal: NodeJS.Signals) => void): () => void {
  const receive = (signal: NodeJS.Signals): void => listener(signal);
  for (const signal of handedOn) process.on(signal, receive);
  return () => {
    for (const signal of handedOn) process.off(signal, receive);
  };
}

/**
 * Whether the process has got this signal from the terminal, together with this one. It must not get it twice, because
 * many programs quit immediately on a second Ctrl-C.
 */
export function hasFromTerminal(pid: number, signal: NodeJS.Signals): boolean {
  if (!fromTerminal.has(signal)) return false;
  const own = processEntry(process.pid);
  if (own === undefined) return [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY);
  return own.group === own.foregroundGroup && (processEntry(pid) ?? own).group === own.group;
}

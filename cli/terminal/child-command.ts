// Adapter: runs a command for a verb (`watch … --`) on the verb's own stdout and
// stderr. Failures are reported in the words of Go's os/exec, which etcdctl's users know.

import { spawn } from 'node:child_process';
import type { JobExit } from '../../common/job/job.ts';
import type { Clock } from '../../common/runtime/clock.ts';

const killAfterMs = 5_000;

export type CommandEnvironment = Readonly<Record<string, string | undefined>>;

export interface CommandEnd {
  /** Undefined if the command exited with 0. */
  readonly failure: string | undefined;
  /** Exit code for the verb: 1 if the command did not start, 255 if a signal ended it. */
  readonly exitCode: number;
}

/** Go's names for the signals that usually end commands. */
const signalNames: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGQUIT: 'quit',
  SIGABRT: 'aborted',
  SIGKILL: 'killed',
  SIGSEGV: 'segmentation fault',
  SIGPIPE: 'broken pipe',
  SIGTERM: 'terminated',
};

interface RunningCommand {
  /** Undefined if the command could not be started. */
  readonly pid: number | undefined;
  readonly ended: Promise<CommandEnd>;
  /** Does nothing if the command has already ended. */
  signal(signal: NodeJS.Signals): void;
}

export function runCommand(command: readonly string[], env: CommandEnvironment): Promise<CommandEnd> {
  return startCommand(command, env).ended;
}

/** `input` is the command's standard input; without it, that is empty. */
function startCommand([program = '', ...args]: readonly string[], env: CommandEnvironment, input = ''): RunningCommand {
  const child = spawn(program, args, { env, stdio: [input === '' ? 'ignore' : 'pipe', 'inherit', 'inherit'] });
  child.stdin?.on('error', () => {}); // the command does not have to read it
  child.stdin?.end(input);
  const ended = new Promise<CommandEnd>((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => resolve(unstarted(program, error)));
    child.on('exit', (code, signal) => resolve(commandEnd({ code, signal })));
  });
  return { pid: child.pid, ended, signal: (signal) => void child.kill(signal) };
}

export interface LimitedRun {
  readonly env: CommandEnvironment;
  readonly input: string;
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Ends the command like the timeout. */
  readonly signal?: AbortSignal;
}

/** A command that takes too long gets SIGTERM, and then SIGKILL. */
export async function runWithin(
  command: readonly string[],
  run: LimitedRun,
): Promise<CommandEnd & { hasStarted: boolean }> {
  const { clock, env, input, signal, timeoutMs } = run;
  const running = startCommand(command, env, input);
  const stop = (): void => {
    running.signal('SIGTERM');
    timer.cancel();
    timer = clock.after(killAfterMs, () => running.signal('SIGKILL'));
  };
  let timer = clock.after(timeoutMs, stop);
  signal?.addEventListener('abort', stop);
  const end = await running.ended;
  timer.cancel();
  signal?.removeEventListener('abort', stop);
  return { ...end, hasStarted: running.pid !== undefined };
}

export function commandEnd({ code, signal }: JobExit): CommandEnd {
  if (signal !== null) return { failure: `signal: ${signalNames[signal] ?? signal}`, exitCode: 255 };
  return { failure: code === 0 ? undefined : `exit status ${code}`, exitCode: code ?? 1 };
}

type StartProblem = Pick<NodeJS.ErrnoException, 'code' | 'message'>;

export function unstarted(program: string, error: StartProblem): CommandEnd {
  return { failure: notStarted(program, error), exitCode: 1 };
}

function notStarted(program: string, error: StartProblem): string {
  const isPath = program.includes('/');
  if (error.code === 'ENOENT' && !isPath) return `exec: ${JSON.stringify(program)}: executable file not found in $PATH`;
  if (error.code === 'ENOENT') return `fork/exec ${program}: no such file or directory`;
  return error.code === 'EACCES' ? `fork/exec ${program}: permission denied` : error.message;
}

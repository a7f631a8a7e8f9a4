// Adapter: the supervisor of the command that `run` or `lock` wraps. It starts the command on the standard streams of
// this process, signals it, and ends all of its processes. Its callers decide when. DESIGN.md has the rules.

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Mark } from '../linux/marked-processes.ts';
import type { Clock } from '../runtime/clock.ts';
import { polled, waitUntil } from '../runtime/wait.ts';
import { adoptedTree, killWhenDue, type ProcessTree, signalEach } from './process-tree.ts';

/** What the main process leaves may be about to end, such as a `tee` that reads its output. */
const leftoverPauseMs = 500;
const lookEveryMs = 50;

export interface JobCommand {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** A variable with a unique value, which is added to `env`. */
  readonly mark: Mark & { readonly value: string };
}

/** How the main process has ended. One of the two is null. */
export interface JobExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class JobStartError extends Error {
  override readonly name = 'JobStartError';
  /** The system's, such as ENOENT. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** As in POSIX shells. */
export function exitCodeOf({ code, signal }: JobExit): number {
  return code ?? 128 + constants.signals[signal!];
}

/** What to say about a program that has not started, and the exit code of POSIX shells for that. */
export function startFailure(
  program: string,
  { code, message }: Pick<JobStartError, 'code' | 'message'>,
): { readonly exitCode: number; readonly text: string } {
  const reason = { ENOENT: 'not found', EACCES: 'not executable' }[code] ?? message;
  return { exitCode: code === 'ENOENT' ? 127 : 126, text: `cannot start ${JSON.stringify(program)}: ${reason}` };
}

export class Job {
  readonly pid: number;
  readonly exited: Promise<JobExit>;
  readonly processes: ProcessTree;
  readonly #child: ChildProcess;
  readonly #clock: Clock;
  #isAskedToEnd = false;

  /** Rejects with a JobStartError. A process can supervise only one job. */
  static async start({ command, env, mark }: JobCommand, clock: Clock): Promise<Job> {
    const [file = '', ...args] = command;
    let child: ChildProcess | undefined;
    const main = (): number | undefined => (child && !hasExited(child) ? child.pid : undefined);
    const tree = await adoptedTree(mark, main, clock);
    try {
      child = spawn(file, args, { stdio: 'inherit', env: { ...env, [mark.name]: mark.value } });
      if (child.pid === undefined) throw await new Promise((resolve) => child!.once('error', resolve));
      return new Job(child, tree, clock);
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException;
      throw new JobStartError(code === 'EACCES' && !isThere(file, env.PATH) ? 'ENOENT' : code, message);
    }
  }

  private constructor(child: ChildProcess, tree: ProcessTree, clock: Clock) {
    [this.#child, this.processes, this.#clock] = [child, tree, clock];
    this.pid = child.pid!;
    // A signal could not be sent.
    child.on('error', () => {});
    this.exited = new Promise((resolve) => child.on('exit', (code, signal) => resolve({ code, signal })));
  }

  /** Signals the main process, or after its end all that it has left. */
  signal(signal: NodeJS.Signals): void {
    if (hasExited(this.#child)) signalEach(this.processes(), signal);
    else this.#child.kill(signal);
    this.#isAskedToEnd ||= hasExited(this.#child) && signal === 'SIGTERM';
  }

  /** Resolves with whether the main process has left others that do not end by themselves at once. */
  async hasLeftovers(): Promise<boolean> {
    await this.exited;
    const isMet = (): boolean => this.processes().length === 0;
    const changes = polled(this.#clock, lookEveryMs);
    return !(await waitUntil(this.#clock, { isMet, changes, timeoutMs: leftoverPauseMs }));
  }

  /**
   * Sends all processes SIGTERM, unless they have got it, and kills them once `isDue`. Resolves when none is left that
   * this user may kill.
   */
  stop(isDue: () => boolean): Promise<void> {
    if (!this.#isAskedToEnd && !isDue()) signalEach(this.processes(), 'SIGTERM');
    this.#isAskedToEnd = true;
    return killWhenDue(this.#clock, this.processes, isDue);
  }
}

function hasExited({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

/** For a plain name, EACCES also occurs if a directory in PATH may not be searched. Shells call that "not found". */
function isThere(file: string, path = ''): boolean {
  return file.includes('/') || path.split(delimiter).some((directory) => existsSync(join(directory, file)));
}

// Adapter: runs a program to its end and keeps the end of its output. When it is stopped, so is
// everything that it has started: the processes in its group, and those that left the group, which
// are found by a variable in their environment. Another variable names this process, so that the
// next agent can end what this one leaves when it is killed (end-orphans.ts).

import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { signalMarked } from '../../common/linux/marked-processes.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { ownerVariable, ownProcess } from './end-orphans.ts';

export interface Program {
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Unique on this host. */
  readonly mark: string;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** How much of the end of its output to keep. */
  readonly outputBytesMax: number;
  /** Called at the start with a function that returns the output so far. */
  readonly onOutput?: (soFar: () => string) => void;
}

export interface ProgramEnd {
  /** Why it was stopped before its end, apart from `signal`. */
  readonly problem?: string;
  /** As in shells: 127 if it was not found, 128 plus the number of the signal that killed it. */
  readonly exitCode: number;
  /** The end of standard output and standard error together. */
  readonly output: string;
  /** It did not start. */
  readonly startError?: Error;
}

const markVariable = 'ROLLCALL_CHECK_RUN';
/** They may include passwords and tokens. The proxy is for webhooks and logins, and never for a check. */
const ownSetting = /^(?:ROLLCALL|ETCD|ETCDCTL)_|^(?:HTTPS?_PROXY|https?_proxy)$/;
/**
 * What systemd says to this process alone (systemd.exec(5)). A program that reports its own state
 * there would stop the agent's unit, or remove its stored sockets.
 */
const ofSystemd =
  /^(?:NOTIFY_SOCKET|WATCHDOG_(?:PID|USEC)|LISTEN_(?:PID|PIDFDID|FDS|FDNAMES)|FDSTORE|MAINPID|PIDFILE|SYSTEMD_EXEC_PID|MEMORY_PRESSURE_(?:WATCH|WRITE)|JOURNAL_STREAM)$/;
/** A program that writes more is stopped: reading it costs this process time and memory. */
const writtenMiBMax = 4;
/** How long its last output may take to arrive after its end. */
const lastOutputMs = 500;
/** A process may start others while the search runs, so it is repeated. */
const searchesMax = 5;

/** Never rejects. Resolves once the program itself has ended, also after `signal`. */
export function runProgram(program: Program): Promise<ProgramEnd> {
  const { command, env, mark, signal, clock, outputBytesMax, onOutput = () => {} } = program;
  const [file = '', ...args] = command;
  return new Promise((resolve) => {
    const output = new OutputEnd(outputBytesMax);
    const notStarted = (error: NodeJS.ErrnoException): void => {
      output.add(Buffer.from(`cannot start ${file}: ${error.code === 'ENOENT' ? 'not found' : error.message}`));
      resolve({ exitCode: error.code === 'ENOENT' ? 127 : 126, output: output.text, startError: error });
    };
    let child: ChildProcess;
    try {
      child = spawn(file, args, {
        // A group of its own.
        detached: true,
        cwd: '/',
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { ...inheritable(env), [markVariable]: mark, [ownerVariable]: ownProcess() },
      });
    } catch (error) {
      notStarted(error as NodeJS.ErrnoException);
      return;
    }
    child.on('error', (error) => {
      if (child.pid === undefined) notStarted(error);
    });
    if (child.pid === undefined) return;
    const streams = [child.stdout!, child.stderr!];
    const endMarked = (): void => {
      for (let search = 0; search < searchesMax; search++) {
        if (signalMarked({ name: markVariable, value: mark }, 'SIGKILL') === 0) return;
      }
    };
    const stop = (): void => {
      endGroup(child.pid);
      endMarked();
    };
    const finish = (exitCode: number): void => {
      signal.removeEventListener('abort', stop);
      for (const stream of streams) stream.destroy();
      const isFlood = output.written > writtenMiBMax * 1024 * 1024;
      const problem = isFlood ? { problem: `it wrote more than ${writtenMiBMax} MiB` } : {};
      resolve({ exitCode, output: output.text, ...problem });
    };
    for (const stream of streams) {
      stream.on('error', () => {});
      stream.on('data', (chunk: Buffer) => {
        output.add(chunk);
        if (output.written > writtenMiBMax * 1024 * 1024) stop();
      });
    }
    onOutput(() => output.text);
    child.on('exit', (code, killer) => {
      // What it leaves in its group would hold its output open, and add up with every run.
      endGroup(child.pid);
      const exitCode = killer === null ? (code ?? 1) : 128 + constants.signals[killer];
      const patience = clock.after(lastOutputMs, () => {
        // So would what has left its group. A proper daemon has closed the output.
        endMarked();
        finish(exitCode);
      });
      child.on('close', () => {
        patience.cancel();
        finish(exitCode);
      });
    });
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop, { once: true });
  });
}

function inheritable(env: Program['env']): Program['env'] {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !ownSetting.test(name) && !ofSystemd.test(name)));
}

function endGroup(leader: number | undefined): void {
  if (leader === undefined) return;
  // It may be empty.
  attempt(() => process.kill(-leader, 'SIGKILL'));
}

/** Keeps the last bytes of a stream. */
class OutputEnd {
  written = 0;
  readonly #bytesMax: number;
  #kept: Buffer = Buffer.alloc(0);

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(chunk: Buffer): void {
    this.written += chunk.length;
    const end = chunk.subarray(-this.#bytesMax);
    const room = this.#bytesMax - end.length;
    this.#kept = Buffer.concat([this.#kept.subarray(Math.max(0, this.#kept.length - room)), end]);
  }

  /** The first character may be incomplete. */
  get text(): string {
    const text = this.#kept.toString();
    return this.written > this.#bytesMax ? text.replace(/^\ufffd+/, '') : text;
  }
}

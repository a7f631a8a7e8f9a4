// Runs the product as its users do: `bin/rollcall` as a separate process with its own ports and
// directories. Everything that a test starts ends with the test.

import { type ChildProcess, type ChildProcessByStdio, execFile, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, statfsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { eventually, Hopeless } from './eventually.ts';
import { inTime } from './next-event.ts';

/** The executable, which runs the bundle. */
export const rollcallBin = join(import.meta.dirname, '../../bin/rollcall');
/** Maximum output kept for failure messages, in characters. */
const outputCharsMax = 1_000_000;
/** What a failed test shows of each of its processes. */
const lastLinesMax = 25;
const lastLineCharsMax = 400;

/** The owner of processes and directories, which end with it: a test, or a whole test file. */
export interface Scope {
  teardown(end: () => void | Promise<void>): void;
  /** A test that has failed gets the last output of its processes. */
  readonly passed?: boolean;
  log?(...lines: string[]): void;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Running {
  readonly child: ChildProcess;
  readonly pid: number;
  /** Output so far; only the newest part is kept. */
  readonly stdout: string;
  readonly stderr: string;
  /** The `ready…` lines so far. */
  readonly readyLines: readonly string[];
  /** stdout and stderr together. */
  output(): string;
  /** Waits for this text on stdout; fails at once when the process ends without it. */
  waitFor(text: string): Promise<void>;
  /** Waits for the ready line and returns the URL in it. */
  readyUrl(): Promise<string>;
  kill(signal: NodeJS.Signals): void;
  /** Sends the signal and resolves with how the process ended. */
  end(signal: NodeJS.Signals): Promise<Exit>;
  /** Resolves when the output is complete, too. */
  readonly ended: Promise<Exit>;
}

/** The environment of this process without settings that would reach a program under test. */
export function cleanEnvironment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(ROLLCALL|ETCD|ETCDCTL|NOTIFY)_/.test(name));
  return { ...Object.fromEntries(inherited), ...extra };
}

/**
 * Starts `rollcall ARGS` and resolves once it has printed as many lines that start with `ready` as
 * asked for.
 */
export async function startRollcall(
  t: Scope,
  args: readonly string[],
  {
    readyLines = 1,
    env = {},
    bin = rollcallBin,
  }: { readyLines?: number; env?: Record<string, string>; bin?: string } = {},
): Promise<Running> {
  const running = spawnProgram(t, [process.execPath, bin, ...args], env);
  await eventually(
    () => `rollcall ${args.join(' ')} is not ready:\n${running.output()}`,
    async () => {
      if (running.child.exitCode !== null) {
        await running.ended;
        throw new Hopeless(`rollcall ${args.join(' ')} ended:\n${running.output()}${portUsers(running.output())}`);
      }
      return running.readyLines.length >= readyLines;
    },
  );
  return running;
}

/** Who has the port that a program found in use, as `ss` says it. */
function portUsers(output: string): string {
  const port = /:(\d+): the port is in use/.exec(output)?.[1];
  return port === undefined ? '' : (spawnSync('ss', ['-anp', `sport = :${port}`], { encoding: 'utf8' }).stdout ?? '');
}

/** Starts `rollcall ARGS` without waiting for anything. */
export function spawnRollcall(t: Scope, args: readonly string[], env: Record<string, string> = {}): Running {
  return spawnProgram(t, [process.execPath, rollcallBin, ...args], env);
}

/**
 * Starts any program without waiting for anything. It inherits `descriptors` as 3, 4 and so on.
 */
export function spawnProgram(
  t: Scope,
  argv: readonly string[],
  env: Record<string, string> = {},
  descriptors: readonly number[] = [],
  stdin: 'ignore' | 'pipe' = 'ignore',
): Running {
  const child = spawn(argv[0]!, argv.slice(1), {
    stdio: [stdin, 'pipe', 'pipe', ...descriptors],
    // Hosts of different tests often have the same name.
    env: cleanEnvironment({ XDG_STATE_HOME: join(process.cwd(), `.state-${randomUUID()}`), ...env }),
  }) as ChildProcessByStdio<Writable | null, Readable, Readable>;
  const text = { stdout: '', stderr: '', both: '' };
  for (const stream of ['stdout', 'stderr'] as const)
    child[stream].setEncoding('utf8').on('data', (chunk: string) => {
      text[stream] = `${text[stream]}${chunk}`.slice(-outputCharsMax);
      text.both = `${text.both}${chunk}`.slice(-outputCharsMax);
    });
  const ended = new Promise<Exit>((resolve) => child.once('close', (code, signal) => resolve({ code, signal })));
  let exit: Exit | undefined;
  void ended.then((how) => {
    exit = how;
  });
  const awaited = <T>(what: string, find: () => T): Promise<Exclude<T, undefined | false>> =>
    eventually(
      () => `${what} of ${argv.join(' ')}:\n${text.both}`,
      () => {
        const found = find();
        if ((found === undefined || found === false) && exit !== undefined)
          throw new Hopeless(`${argv.join(' ')} ended with ${exit.code ?? exit.signal}:\n${text.both}`);
        return found;
      },
    );
  const end = (signal: NodeJS.Signals): Promise<Exit> => {
    child.kill(signal);
    return inTime(`the end of ${argv.join(' ')} after ${signal}`, ended);
  };
  const report = (): string => {
    const how = exit === undefined ? 'still running' : `ended with ${exit.code ?? exit.signal}`;
    return lastLines(`${argv.join(' ')} (pid ${child.pid}, ${how})`, text.both);
  };
  const forget = whenAborted(() => {
    console.error(report());
    child.kill('SIGKILL');
  });
  t.teardown(async () => {
    // Ava repeats this if a test ends after its timeout.
    if (!forget()) return;
    const last = report();
    if (exit === undefined) await end('SIGKILL');
    if (t.passed === false) t.log?.(last);
  });
  return {
    child,
    pid: child.pid!,
    get stdout() {
      return text.stdout;
    },
    get stderr() {
      return text.stderr;
    },
    get readyLines() {
      return text.stdout.match(/^ready.*(?=\n)/gm) ?? [];
    },
    output: () => text.both,
    waitFor: async (wanted) => void (await awaited(`"${wanted}"`, () => text.stdout.includes(wanted))),
    readyUrl: () => awaited('the ready line', () => /^ready: .*(http:\/\/\S+)\n/m.exec(text.stdout)?.[1]),
    kill: (signal) => void child.kill(signal),
    end,
    ended,
  };
}

const aborting = new Set<() => void>();

/**
 * Ava ends a test process by a signal when no test ends any more. Nothing that the tests have
 * started must stay then. Returns how to take it back, which is false after the first time.
 */
function whenAborted(act: () => void): () => boolean {
  if (aborting.size === 0) process.on('SIGTERM', abort).on('exit', endEverything);
  aborting.add(act);
  return () => {
    const isFirst = aborting.delete(act);
    if (aborting.size === 0) process.off('SIGTERM', abort).off('exit', endEverything);
    return isFirst;
  };
}

function abort(): void {
  process.exit(1);
}

function endEverything(): void {
  for (const act of aborting) act();
}

/** A title and the end of a process's output, for the report of a failed test. */
function lastLines(title: string, output: string): string {
  const lines = output.trimEnd().split('\n').slice(-lastLinesMax);
  return [title, ...lines.map((line) => `  ${line}`)].map((line) => line.slice(0, lastLineCharsMax)).join('\n');
}

/**
 * A core node with data in `directory` on the ports given; its client endpoint is
 * `http://127.0.0.1:<client>`.
 */
export function serverArgs(directory: string, ports: { client: number; peer: number }): string[] {
  const client = `http://127.0.0.1:${ports.client}`;
  const peer = `http://127.0.0.1:${ports.peer}`;
  return [
    'server',
    `--data-dir=${directory}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
}

export function temporaryDirectory(t: Scope, parent: string = tmpdir()): string {
  const directory = mkdtempSync(join(parent, `rollcall-test-${process.env.TEST_RUN ?? 0}-`));
  // What was closed a moment ago may still be finishing a write.
  t.teardown(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

const sharedMemory = '/dev/shm';
/** /dev/shm is used from this size on; containers may have a few megabytes of it. */
const sharedMemoryBytesMin = 2 * 1024 ** 3;

/**
 * A directory for data that must outlive processes but not the machine. It is in memory if there is
 * enough, so that a test does not depend on how fast the disk syncs.
 */
export function memoryDirectory(t: Scope): string {
  if (!existsSync(sharedMemory)) return temporaryDirectory(t);
  const { bavail, bsize } = statfsSync(sharedMemory);
  return temporaryDirectory(t, bavail * bsize >= sharedMemoryBytesMin ? sharedMemory : undefined);
}

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Clients of etcd give up after 2 and 5 s, which is too soon on a machine that also runs other
 * tests.
 */
const patience = { ETCDCTL_DIAL_TIMEOUT: '20s', ETCDCTL_COMMAND_TIMEOUT: '30s' };

/** Runs a command to its end, at most `timeoutMs`. A missing command has code 127. */
export function execute(
  command: string,
  args: readonly string[],
  { env = {}, timeoutMs = 60_000 }: { env?: Record<string, string>; timeoutMs?: number } = {},
): Promise<Output> {
  return new Promise((resolve) => {
    // etcdctl refuses a flag whose variable is set, too.
    const hasOwn = args.some((arg) => /^--(dial|command)-timeout/.test(arg));
    const whole = cleanEnvironment(hasOwn ? env : { ...patience, ...env });
    const options = { env: whole, timeout: timeoutMs, killSignal: 'SIGKILL' as const };
    execFile(command, [...args], options, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 127;
      resolve({ code, stdout, stderr });
    }).stdin?.end();
  });
}

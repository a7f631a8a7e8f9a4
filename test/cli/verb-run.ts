// Runs a client verb in this process with its input and output in memory. It behaves like `rollcall
// …`, without the cost of a process for each command. Verbs that only a signal ends run in a
// separate process.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { PassThrough } from 'node:stream';
import type { ExecutionContext } from 'ava';
import { fetchKeys } from '../../access/login/fetch-keys.ts';
import { openProvider } from '../../access/sign-on/provider.ts';
import { exchange } from '../../access/trust/join-exchange.ts';
import { remoteAccess } from '../../access/trust/remote-access.ts';
import { openLocalAgent } from '../../cli/local-agent.ts';
import { runVerb } from '../../cli/main.ts';
import type { SessionEnvironment } from '../../cli/session.ts';
import { hostSettingsPath } from '../../cli/settings/host-settings.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { readUserText } from '../../common/files/user-file.ts';
import { startWatchedJob } from '../../common/job/watched-job.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { testPort } from '../../registry/keeper/tcp-reach.ts';
import { restoreSnapshot } from '../../server/snapshot-file/restore-snapshot.ts';
import { loopbackReach, noNetwork } from '../harness/no-network.ts';
import { rollcallBin } from '../harness/rollcall.ts';

export interface VerbOptions {
  /** Standard input; at its end unless `keepInputOpen`. */
  readonly stdin?: string | Buffer;
  readonly keepInputOpen?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** Reads the environment file of the host; default: there is none. */
  readonly hostSettings?: () => string;
  readonly findMachine?: SessionEnvironment['findMachine'];
  /** Default: it tries only loopback. */
  readonly testPort?: SessionEnvironment['testPort'];
  /** Commands may ask the agent at this address. Default: they ask none. */
  readonly agent?: string;
}

export interface VerbResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A verb's surroundings, which record its output. */
export function recordedEnvironment(options: VerbOptions = {}, input = new PassThrough()) {
  const chunks: Buffer[] = [];
  const lines: string[] = [];
  const interrupts: (() => void)[] = [];
  const environment: SessionEnvironment = {
    clock: realClock,
    random: systemRandom,
    input,
    // Connecting takes longer on a machine that also runs other tests.
    env: {
      ...process.env,
      XDG_CONFIG_HOME: '/nonexistent',
      ETCDCTL_DIAL_TIMEOUT: '20s',
      ETCDCTL_COMMAND_TIMEOUT: '30s',
      ...options.env,
    },
    onInterrupt: (listener) => interrupts.push(listener),
    relaySignals: () => {},
    startJob: (job) => startWatchedJob(job, process.env),
    uptimeMs: () => realClock.monotonicMs(),
    out: {
      write: (chunk) => chunks.push(Buffer.from(chunk as string)),
      complain: (line) => lines.push(`${line}\n`),
      progress: () => {},
    },
    lookupSrv: () => Promise.reject(new Error('there is no DNS here')),
    lookUpHost: noNetwork.lookUpHost,
    reach: loopbackReach,
    testPort:
      options.testPort ??
      (async (address, ...rest) => (address.startsWith('127.') ? testPort(address, ...rest) : 'dead')),
    // These contact only the servers that the test names.
    openClient: networkClient,
    remoteAccess,
    openProvider,
    exchange,
    fetchKeys,
    readFile: (path) => {
      if (path !== hostSettingsPath) return readUserText(path);
      if (options.hostSettings !== undefined) return options.hostSettings();
      throw new Error(`there is no ${path}`);
    },
    fetchText: async (url) => (await fetch(url)).text(),
    restoreSnapshot: (request) => restoreSnapshot(request, { clock: realClock, log: silentLogger }),
    otherCommands: ['server'],
    findMachine: options.findMachine ?? (() => undefined),
    ...(options.agent && {
      openAgent: async (named) => openLocalAgent({ ...options.env, CONSUL_HTTP_ADDR: options.agent }, named),
    }),
  };
  return {
    environment,
    /** One character per byte. */
    written: () => Buffer.concat(chunks).toString('latin1'),
    complaints: () => lines.join(''),
    interrupt: () => {
      for (const listener of interrupts) listener();
    },
  };
}

export class RunningVerb {
  readonly input = new PassThrough();
  readonly #recorded: ReturnType<typeof recordedEnvironment>;
  readonly done: Promise<VerbResult>;

  constructor(argv: readonly string[], options: VerbOptions = {}) {
    if (options.stdin !== undefined) this.input.write(options.stdin);
    if (options.keepInputOpen !== true) this.input.end();
    this.#recorded = recordedEnvironment(options, this.input);
    this.done = runVerb(argv, this.#recorded.environment).then((exitCode) => ({
      exitCode,
      stdout: this.stdout,
      stderr: this.stderr,
    }));
  }

  get stdout(): string {
    return this.#recorded.written();
  }

  get stderr(): string {
    return this.#recorded.complaints();
  }

  interrupt(): void {
    this.#recorded.interrupt();
  }
}

/** `stdout` holds one character per byte. */
export function runToEnd(argv: readonly string[], options: VerbOptions = {}): Promise<VerbResult> {
  return new RunningVerb(argv, options).done;
}

/** `rollcall …` as a process; killed at the end of the test if it is still running. */
export class VerbProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #stdout: Buffer[] = [];
  readonly #stderr: Buffer[] = [];
  readonly done: Promise<VerbResult>;

  constructor(t: ExecutionContext, argv: readonly string[]) {
    this.#child = spawn(process.execPath, [rollcallBin, ...argv]);
    this.#child.stdout.on('data', (chunk: Buffer) => this.#stdout.push(chunk));
    this.#child.stderr.on('data', (chunk: Buffer) => this.#stderr.push(chunk));
    this.done = new Promise((resolve) => {
      this.#child.once('close', (code) => resolve({ exitCode: code ?? -1, stdout: this.stdout, stderr: this.stderr }));
    });
    t.teardown(async () => {
      this.#child.kill('SIGKILL');
      await this.done;
    });
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  get input(): NodeJS.WritableStream {
    return this.#child.stdin;
  }

  get stdout(): string {
    return Buffer.concat(this.#stdout).toString('latin1');
  }

  get stderr(): string {
    return Buffer.concat(this.#stderr).toString('latin1');
  }
}

// One server process. It is started on loopback ports with a data directory that survives restarts,
// and is signalled and stopped by process id. Also reads its memory and processor time from Linux.

import { type ChildProcess, spawn } from 'node:child_process';
import { cleanEnvironment } from '../harness/rollcall.ts';
import { processSeconds, residentBytes } from './processor-time.ts';
import type { Product } from './products.ts';

const healthyWithinMs = 120_000;
const endsWithinMs = 30_000;
const pollMs = 5;

export interface MemberOptions {
  readonly name: string;
  readonly product: Product;
  readonly args: readonly string[];
  /** `http://127.0.0.1:PORT` */
  readonly endpoint: string;
  /** `https://127.0.0.1:PORT`, if the member has a certificate. */
  readonly secureEndpoint?: string;
  /** A core node that founds or joins a cluster is healthy before others can join through it. */
  readonly awaitsReadyLine?: boolean;
}

export class Member {
  readonly name: string;
  readonly endpoint: string;
  readonly secureEndpoint: string;
  readonly #options: MemberOptions;
  #child: ChildProcess | undefined = undefined;
  #closed = false;

  constructor(options: MemberOptions) {
    this.name = options.name;
    this.endpoint = options.endpoint;
    this.secureEndpoint = options.secureEndpoint ?? '';
    this.#options = options;
  }

  /** `host:port` */
  get address(): string {
    return new URL(this.endpoint).host;
  }

  /**
   * Resolves with the time in milliseconds from the start of the process to its first healthy
   * response.
   */
  async start(): Promise<number> {
    const { args, awaitsReadyLine = false, product } = this.#options;
    if (this.#closed) throw new Error(`${product.name} ${this.name} is not started any more: the run has ended`);
    const begun = performance.now();
    const child = spawn(product.command, [...product.prefix, ...args], {
      stdio: ['ignore', awaitsReadyLine ? 'pipe' : 'ignore', 'ignore'],
      env: cleanEnvironment(),
    });
    let isReady = !awaitsReadyLine;
    child.stdout?.on('data', (chunk: Buffer) => {
      isReady ||= chunk.includes('ready');
    });
    // A command that cannot be run has no process id; the loop below reports that.
    child.once('error', () => {});
    this.#child = child;
    while (performance.now() < begun + healthyWithinMs) {
      if (child.pid === undefined || !this.running)
        throw new Error(`${product.name} ${this.name} ended at its start with ${child.exitCode ?? child.signalCode}`);
      if (isReady && (await this.#healthy())) return performance.now() - begun;
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
    throw new Error(`${product.name} ${this.name} is not healthy within ${healthyWithinMs} ms`);
  }

  get running(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /**
   * Sends the signal and resolves when the process has ended. If it does not end, it is killed, and
   * that is an error.
   */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.pid === undefined || !this.running) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      child.kill('SIGKILL');
    }, endsWithinMs);
    await ended;
    clearTimeout(timer);
    if (late) throw new Error(`${this.#options.product.name} did not end within ${endsWithinMs} ms of ${signal}`);
  }

  /**
   * Pauses the process and leaves its connections open: to the others, it looks like a machine that
   * has silently disappeared.
   */
  freeze(): void {
    this.#child!.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child!.kill('SIGCONT');
  }

  /** Ends it permanently. */
  close(): Promise<void> {
    this.#closed = true;
    return this.end(this.#options.product.closedBy ?? 'SIGKILL');
  }

  residentBytes(): number {
    return residentBytes(this.pid);
  }

  /** User and system time of all its threads since its start. */
  cpuSeconds(): number {
    return processSeconds(this.pid);
  }

  get pid(): number {
    if (!this.running) throw new Error(`${this.name} is not running`);
    return this.#child!.pid!;
  }

  #healthy(): Promise<boolean> {
    return fetch(`${this.endpoint}/health`, { signal: AbortSignal.timeout(healthyWithinMs) }).then(
      (response) => response.ok,
      () => false,
    );
  }
}

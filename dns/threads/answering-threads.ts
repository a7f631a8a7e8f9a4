// Decides how many threads answer UDP queries, and serves them: answers what they have not cached,
// and tells them what is outdated. The main thread alone has the catalog, so all threads give the
// same answers, and each costs little memory and the cluster nothing. A thread starts when the
// main one is busy, and ends when the load has gone. If one fails, the system sends its clients to the others.

import { Worker } from 'node:worker_threads';
import type { HostPort } from '../../common/config/host-port.ts';
import { assert } from '../../common/runtime/assert.ts';
import { moduleBeside } from '../../common/runtime/module-beside.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Freshness } from '../../registry/catalog/source.ts';
import { everywhere } from '../listen/listeners.ts';
import type { Client, KnownAnswer, Responder } from '../respond/responder.ts';
import { addStats, createStats, type DnsStats } from '../stats.ts';
import { encodedOf } from '../wire/content.ts';
import type { Ask, FromThread, SharedAnswer, ThreadData, ThreadReply, ToThread } from './messages.ts';
import { SharedVersions } from './shared-versions.ts';

const periodMs = 1_000;
/** Below this rate, more threads would not help: the main thread is busy with something else. */
const queriesPerPeriodMin = 5_000;
/** The other threads end when the rate has been below that for so many periods in a row. */
const quietPeriodsMin = 15;
/** After the failure of a thread, others must do for this time. */
const pauseMs = 10_000;

export interface AnsweringThreadsOptions extends RoleEnvironment {
  /** Including the main thread. */
  readonly threadsMax: number;
  /** With the ports that the main thread has bound. */
  readonly addresses: readonly HostPort[];
  readonly udpOctetsMax: number;
  readonly isRecursive: boolean;
  readonly responder: Responder;
  /** The counters of the main thread. */
  readonly stats: DnsStats;
  readonly freshness: () => Freshness;
  /** When its version changes, all answers are outdated. */
  readonly sites?: Versioned;
  /** Whether the main thread needs help. It is called once a period. */
  readonly isBusy: () => boolean;
  readonly startThread: (data: ThreadData) => Worker;
}

export function startThread(workerData: ThreadData): Worker {
  return new Worker(moduleBeside(import.meta.url, 'answering-thread.ts'), { workerData, name: 'dns', execArgv: [] });
}

interface Thread {
  readonly worker: Worker;
  stats: DnsStats;
  state: 'starting' | 'answering' | 'ending';
}

export class AnsweringThreads {
  readonly #options: AnsweringThreadsOptions;
  readonly #versions = new SharedVersions();
  readonly #threads = new Set<Thread>();
  /** The counters of the threads that have ended. */
  #past = createStats();
  #queries = 0;
  #quietPeriods = 0;
  #pausedUntilMs = 0;
  readonly #timer: { cancel(): void };

  constructor(options: AnsweringThreadsOptions) {
    this.#options = options;
    this.#timer = options.clock.every(periodMs, () => {
      // Host names and members change without a call of `update`.
      this.update();
      this.#followLoad();
    });
  }

  /** The number of threads besides the main one. */
  get size(): number {
    return this.#threads.size;
  }

  /** The counters of all threads. Those of other threads may be a second old. */
  get stats(): DnsStats {
    return addStats([this.#options.stats, this.#past, ...[...this.#threads].map(({ stats }) => stats)]);
  }

  /** Call this after each change of the catalog or its freshness. */
  update(): void {
    if (this.#threads.size > 0) this.#versions.update(this.#options.freshness(), this.#options.sites?.version);
  }

  async stop(): Promise<void> {
    this.#timer.cancel();
    await Promise.all([...this.#threads].map(({ worker }) => worker.terminate()));
  }

  #followLoad(): void {
    const { isBusy, threadsMax, clock, stats } = this.#options;
    let udpQueries = stats.udpQueries + this.#past.udpQueries;
    for (const thread of this.#threads) udpQueries += thread.stats.udpQueries;
    const isAsked = udpQueries - this.#queries >= queriesPerPeriodMin;
    this.#queries = udpQueries;
    const isPaused = clock.monotonicMs() < this.#pausedUntilMs;
    if (isBusy() && isAsked && !isPaused && 1 + this.#threads.size < threadsMax) this.#start();
    this.#quietPeriods = isAsked ? 0 : this.#quietPeriods + 1;
    if (this.#quietPeriods >= quietPeriodsMin) for (const thread of this.#threads) this.#end(thread);
  }

  #end(thread: Thread): void {
    if (thread.state !== 'answering') return;
    thread.state = 'ending';
    thread.worker.postMessage('end' satisfies ToThread);
    this.#options.log.info('a thread that answers queries is no longer needed, and ends');
  }

  #start(): void {
    const { udpOctetsMax, isRecursive, random, freshness, startThread } = this.#options;
    const addresses = this.#options.addresses.map(({ host, port }) => ({ host: host || everywhere, port }));
    const { memory } = this.#versions;
    this.#versions.update(freshness(), this.#options.sites?.version);
    const data: ThreadData = { addresses, udpOctetsMax, isRecursive, memory, seed: random.below(2 ** 31) };
    try {
      this.#watch(startThread(data));
    } catch (error) {
      // The system may refuse further threads.
      this.#pause(error as Error);
    }
  }

  #watch(worker: Worker): void {
    const thread: Thread = { worker, stats: createStats(), state: 'starting' };
    this.#threads.add(thread);
    worker.on('message', (message: FromThread) => this.#receive(thread, message));
    worker.on('error', (error: Error) => this.#pause(error));
    worker.on('exit', () => {
      this.#threads.delete(thread);
      this.#past = addStats([this.#past, thread.stats]);
    });
  }

  #pause(error: Error): void {
    const { clock, log } = this.#options;
    this.#pausedUntilMs = clock.monotonicMs() + pauseMs;
    log.warn('a thread that answers queries has failed; the others continue', { error: error.message });
  }

  #receive(thread: Thread, message: FromThread): void {
    switch (message.kind) {
      case 'ready':
        thread.state = 'answering';
        this.#options.log.info('another thread answers queries', { threads: 1 + this.#threads.size });
        return;
      case 'stats':
        thread.stats = message.stats;
        return;
      case 'ask':
        this.#answer(thread.worker, message.asks);
    }
  }

  #answer(worker: Worker, asks: readonly Ask[]): void {
    const post = (replies: ToThread): void => worker.postMessage(replies);
    const replies: ThreadReply[] = [];
    for (const [id, packet, address] of asks) {
      const client: Client = { transport: 'udp', address };
      const response = this.#options.responder.respond(Buffer.from(packet, 'latin1'), client);
      assert(response !== undefined, 'threads pass on only valid queries');
      if (response instanceof Promise) {
        void response.then((late) => post([[id, late.toString('latin1')]]));
        continue;
      }
      const known = this.#options.responder.lastAnswer(client);
      replies.push([id, response.toString('latin1'), known && this.#share(known)]);
    }
    if (replies.length > 0) post(replies);
  }

  #share({ key, hash, recipient, answer }: KnownAnswer): SharedAnswer {
    const { content, rcode, isNoData, isTruncated, isStale, isComplete, dependsOn, version } = answer;
    const ticket = this.#versions.issue(key, dependsOn, version);
    const encoded = encodedOf(content);
    return { key, hash, recipient, rcode, isNoData, isTruncated, isStale, isComplete, ticket, encoded };
  }
}

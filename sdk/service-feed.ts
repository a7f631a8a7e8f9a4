// Follows the instances of one name as a direct client of the agent, and tells the agent which calls are still open at
// those that have left, so that drains wait for them. The last list stays while the agent is away.

import { setTimeout as sleep } from 'node:timers/promises';
import { type AgentLink, AgentRefusal, awaited, patienceMs, retryMs } from './agent-link.ts';
import { InstanceChoice, type ListedInstance } from './instance-choice.ts';

/** How long the agent may hold a request: usually, and while a drain waits for the next report. */
const waitMs = { usual: 30_000, draining: 300 } as const;
const answerMs = 10_000;
const refusedRetryMs = 5_000;
/** A name that has not been used for so long is no longer followed. */
const idleMs = 3_600_000;
/** The head of a request has 16 KiB. */
const reportedMax = 40;

interface ResolvedList {
  readonly instances: readonly ListedInstance[];
  readonly fallbacks: readonly ListedInstance[];
  readonly isRegistered: boolean;
  readonly hash: string;
}

export interface FeedOptions {
  readonly name: string;
  readonly link: AgentLink;
  /** Names this program for drains. No other may have the same. */
  readonly client: string;
  readonly caller: () => string | undefined;
  readonly onIdle: () => void;
}

export class ServiceFeed {
  readonly choice = new InstanceChoice();
  /** The name has had an instance, so it is that of a service from now on. */
  wasRegistered = false;
  /** Why there has been no list yet. */
  problem: Error | undefined;
  /** A request has waited for the agent in vain. */
  hasWaited = false;
  /** Set at each call. */
  isUsed = true;
  readonly #options: FeedOptions;
  readonly #closing = new AbortController();
  readonly #answered = Promise.withResolvers<void>();
  #hash = '';
  #isFailing = false;

  constructor(options: FeedOptions) {
    this.#options = options;
    void this.#follow();
  }

  /** Whether the agent has given a list or a refusal. */
  get isAnswered(): boolean {
    return this.#hash !== '' || this.problem instanceof AgentRefusal;
  }

  /** The agent does not take it for the name of a service, for example because its host has another domain. */
  get isForeign(): boolean {
    return this.problem instanceof AgentRefusal && this.problem.status === 400;
  }

  /** Resolves when `isAnswered`, or when the agent has had its time. */
  async answered(): Promise<void> {
    await awaited(Promise.race([this.#answered.promise, sleep(patienceMs, undefined, { ref: false })]));
    if (!this.isAnswered && !this.hasWaited && this.problem) this.#options.link.complain(this.problem);
    this.hasWaited = true;
  }

  /** Drains no longer wait for this program. Never rejects. */
  async close(): Promise<void> {
    this.#closing.abort();
    // Otherwise the agent notices the end by itself.
    await this.#options.link.ask('GET', this.#target([['leave', '']]), { timeoutMs: 1_000 }).catch(() => {});
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    for (let usedMs = 0; !signal.aborted;) {
      if (this.isUsed || this.choice.isBusy) usedMs = performance.now();
      else if (performance.now() - usedMs > idleMs) return this.#options.onIdle();
      this.isUsed = false;
      await this.#poll().catch((error: unknown) => (signal.aborted ? undefined : this.#failed(error)));
    }
  }

  async #poll(): Promise<void> {
    const left = this.choice.leftOpen();
    const wait = this.#isFailing ? 1 : left.length === 0 ? waitMs.usual : waitMs.draining;
    const open = left.slice(0, reportedMax).map(([key, calls]) => `${calls},0,${key}`);
    const target = this.#target([
      ['hash', this.#hash],
      ['wait', `${wait}ms`],
      ...[...open, left.length > reportedMax ? 'more' : ''].map((text): [string, string] => ['open', text]),
    ]);
    const question = { timeoutMs: wait + answerMs, signal: this.#closing.signal };
    const list = (await this.#options.link.ask('GET', target, question)) as ResolvedList;
    if (list.hash !== this.#hash) this.choice.replace([...list.instances, ...list.fallbacks]);
    [this.#hash, this.#isFailing, this.problem] = [list.hash, false, undefined];
    this.wasRegistered ||= list.isRegistered;
    this.#answered.resolve();
  }

  async #failed(error: unknown): Promise<void> {
    const { link, name } = this.#options;
    const problem = link.explain(`cannot list the instances of ${name}`, error);
    if (this.#hash === '') this.problem = problem;
    if (this.isAnswered && !this.#isFailing) link.complain(problem);
    this.#isFailing = this.isAnswered;
    if (this.isAnswered) this.#answered.resolve();
    await sleep(error instanceof AgentRefusal ? refusedRetryMs : retryMs, undefined, { ref: false });
  }

  #target(more: readonly [string, string][]): string {
    const { caller, client, name } = this.#options;
    const query = new URLSearchParams([['client', client], ['caller', caller() ?? ''], ...more]);
    return `/v1/rollcall/resolve/${encodeURIComponent(name)}?${query}`;
  }
}

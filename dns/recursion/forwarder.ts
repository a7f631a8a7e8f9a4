// Answers questions about names that are not ours with the help of the recursors: from the cache,
// or with one query for all clients that ask the same at the same time. It never blocks the
// answers about our own names.

import type { Network } from '../../common/host/network.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { DescriptorAccount } from '../../common/runtime/limits/descriptor-pool.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { domainHolder } from '../query-holder.ts';
import type { DnsStats } from '../stats.ts';
import type { Name } from '../wire/name.ts';
import { isInNetworks } from './client-networks.ts';
import { type Asker, foreignAnswer } from './foreign-answer.ts';
import { RecursorCheck, type RecursorCheckOptions } from './recursor-check.ts';
import { type KeptReply, ReplyCache } from './reply-cache.ts';
import { Upstream } from './upstream.ts';
import type { ForeignQuestion, Reply } from './upstream-query.ts';
import { type Suspect, ZoneLoops } from './zone-loops.ts';

/**
 * Different questions that the recursors are asked at the same time; each needs a socket for each
 * recursor that it has reached.
 */
const questionsMax = 500;
/** Clients that wait for them. */
const waitingMax = 10_000;
/** RFC 9520: a failure is remembered for at least a second, so that retries do not add to it. */
const failureMs = 1_000;
const failuresMax = 10_000;
/**
 * If there is an old answer, clients get it after this time (RFC 8767 section 5), and at once for a
 * while after no recursor had a new one.
 */
const patienceMs = 1_800;
const staleFailureMs = 30_000;

export interface ForwarderOptions extends RecursorCheckOptions {
  readonly stats: DnsStats;
  readonly clients: readonly Network[];
  /** How long answers may be used after their TTL while no recursor has new ones. */
  readonly staleForMs: number;
  readonly limitList?: LimitList | undefined;
  readonly descriptors?: DescriptorAccount;
}

/** Undefined if there is no answer. */
export type ForeignResponse = Buffer | undefined;

interface Asking {
  readonly reply: Promise<Reply | undefined>;
  readonly suspect: Suspect;
}

export class Forwarder {
  readonly #clock: Clock;
  readonly #stats: DnsStats;
  readonly #clients: readonly Network[];
  readonly #descriptors: DescriptorAccount | undefined;
  readonly #upstream: Upstream;
  readonly #check: RecursorCheck;
  readonly #loops: ZoneLoops;
  readonly #cache: ReplyCache;
  readonly #asking = new Map<string, Asking>();
  /** When the last attempt to answer a question failed; the oldest come first. */
  readonly #failures = new Map<string, number>();
  readonly #questions = new FairShare({ name: 'questions to recursors', max: questionsMax });
  readonly #waiting = new FairShare({ name: 'queries that wait for recursors', max: waitingMax });

  constructor(options: ForwarderOptions) {
    this.#clock = options.clock;
    this.#stats = options.stats;
    this.#clients = options.clients;
    this.#descriptors = options.descriptors;
    this.#check = new RecursorCheck(options);
    this.#loops = new ZoneLoops(options);
    this.#upstream = new Upstream({ ...options, doubt: (recursor) => this.#check.probe(recursor) });
    this.#cache = new ReplyCache(options.clock, options.staleForMs);
    for (const limit of [this.#questions, this.#waiting]) options.limitList?.add(limit);
  }

  /** Starts to check the recursors, once we can receive what they may send back. */
  start(): void {
    this.#check.start();
  }

  close(): void {
    this.#check.close();
  }

  /** Whether clients at this address may use the recursors. */
  mayAsk(address: string): boolean {
    return isInNetworks(address, this.#clients);
  }

  /**
   * `key` identifies name and type. The response comes at once if it is in the cache. The promise
   * never rejects. `address` is that of the client.
   */
  answer(
    name: Name,
    key: string,
    question: ForeignQuestion,
    asker: Asker,
    address = '',
  ): ForeignResponse | Promise<ForeignResponse> {
    const fullKey = `${question.dnssecOk ? 'd' : ' '}${question.checkingDisabled ? 'c' : ' '}${key}`;
    const kept = this.#cache.get(fullKey);
    if (kept?.isStale === false) return this.#fromCache(kept, asker);
    const isOurs = this.#check.recognizes(name) || this.#loops.recognizes(name);
    if (isOurs || this.#hasFailed(fullKey, kept === undefined ? failureMs : staleFailureMs)) {
      return this.#fromCache(kept, asker);
    }
    const holder = domainHolder(address, name);
    const asking = this.#asking.get(fullKey) ?? this.#ask(fullKey, name, question, holder);
    const release = asking && this.#waiting.take(holder);
    if (asking === undefined || release === undefined) return this.#fromCache(kept, asker);
    asking.suspect.asked(address);
    return (kept === undefined ? asking.reply : this.#soon(asking.reply)).then((reply) => {
      release();
      // Over TCP there is no way to say that the reply is incomplete.
      if (reply === undefined || (reply.isTruncated && !asker.mayTruncate)) return this.#fromCache(kept, asker);
      return foreignAnswer(reply, asker, { ageSeconds: 0, isStale: false });
    });
  }

  /** For questions of this process, which keeps the answers itself. */
  askUncached(question: ForeignQuestion): Promise<Reply | undefined> {
    return this.#upstream.ask(question);
  }

  #fromCache(kept: KeptReply | undefined, asker: Asker): ForeignResponse {
    if (kept === undefined) return undefined;
    this.#stats.forwardedFromCache++;
    return foreignAnswer(kept.reply, asker, kept);
  }

  /** The reply, or undefined if it takes too long. */
  #soon(asking: Promise<Reply | undefined>): Promise<Reply | undefined> {
    return withDeadline(this.#clock, patienceMs, asking, () => undefined);
  }

  #ask(key: string, name: Name, question: ForeignQuestion, holder: Holder): Asking | undefined {
    const release = this.#descriptors ? this.#descriptors.take(holder, this.#questions) : this.#questions.take(holder);
    if (release === undefined) return undefined;
    this.#stats.forwarded++;
    let end = (_reply: Reply | undefined): void => {};
    const suspect = this.#loops.watch(name, () => end(undefined));
    const reply = new Promise<Reply | undefined>((resolve) => {
      end = resolve;
    });
    void this.#upstream.ask(question).then((found) => {
      this.#asking.delete(key);
      release();
      suspect.close();
      if (found === undefined) this.#fail(key);
      else this.#cache.add(key, { name, type: question.type }, found);
      end(found);
    });
    const asking = { reply, suspect };
    this.#asking.set(key, asking);
    return asking;
  }

  #hasFailed(key: string, withinMs: number): boolean {
    const failedMs = this.#failures.get(key);
    return failedMs !== undefined && this.#clock.monotonicMs() - failedMs < withinMs;
  }

  #fail(key: string): void {
    this.#stats.forwardFailures++;
    this.#failures.delete(key);
    this.#failures.set(key, this.#clock.monotonicMs());
    const [oldest] = this.#failures.keys();
    if (this.#failures.size > failuresMax) this.#failures.delete(oldest!);
  }
}

// Caches whole answers in wire format, so that a repeated question costs only a lookup and a copy.
// An entry is for one question, and is valid while its source is unchanged. An answer that fits
// completely is the same for all clients; a truncated one is for one client and one size limit. The
// OPT record, the id and the letter case of the question are not cached, but added when an answer
// is sent.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Versioned } from '../../registry/catalog/selection.ts';
import { clientMark, clientName } from '../../registry/resolve/client-mark.ts';
import { type Content, contentOf, DrawnMessages, octetsMaxOf } from '../wire/content.ts';
import { MessageWriter } from '../wire/message-writer.ts';
import { Rcode } from '../wire/protocol.ts';
import type { Answer, Question, Refusal } from '../zone/answer.ts';
import { fitAnswer } from './fit.ts';

/**
 * How many truncated answers are cached per question, for as many clients; the oldest are removed.
 */
const cutAnswersMax = 1024;

/**
 * Building an answer about thousands of instances takes a while, and these may change constantly.
 * Such an answer is still sent for a short time after a change, so that building it takes half a
 * percent of the time instead of all of it. Other answers follow every change at once.
 */
const costlyMs = 0.2;
const outdatedPerCost = 200;
export const outdatedMsMax = 100;
/**
 * On a busy machine, any answer can take that long. So nothing is outdated while building answers again
 * takes less than this share of the time, of which so much can be saved up.
 */
const spareShare = 0.01;
const spareMsMax = 20;

/** Outdated answers are looked for once the cache has doubled, and has this many more. */
const sweepSlack = 64;

export interface AnswerCacheBounds {
  readonly entriesMax: number;
  readonly octetsMax: number;
}

export const defaultAnswerCacheBounds: AnswerCacheBounds = { entriesMax: 20_000, octetsMax: 64 * 1024 * 1024 };

/** The properties of the client on which the answer depends. */
export interface Recipient {
  readonly octetsMax: number;
  /** False over TCP, where TC has no meaning. */
  readonly mayTruncate: boolean;
  readonly address: string;
}

export interface KeptAnswer {
  readonly content: Content;
  /** The length of its longest message. */
  readonly octets: number;
  readonly rcode: Rcode;
  /** NOERROR without an answer. */
  readonly isNoData: boolean;
  readonly isTruncated: boolean;
  /** See `Answer`. */
  readonly isStale: boolean;
  readonly use?: Answer['use'];
}

/** A cached answer and its source. */
export interface SourcedAnswer extends KeptAnswer {
  /** Whether every client gets it, unless its limit is lower. */
  readonly isComplete: boolean;
  readonly dependsOn: Versioned;
  /** The version of the source from which the answer was built. */
  readonly version: number;
}

export interface QuestionKey {
  readonly hash: number;
  /** The question as a string, which takes time to make. */
  readonly key: string;
}

/** A question as it arrives. `Query` is one. */
export interface Asked extends QuestionKey {
  asks(key: string): boolean;
}

interface Entry extends QuestionKey {
  readonly dependsOn: Versioned;
  readonly version: number;
  complete: KeptAnswer | undefined;
  /** By size limit and client; the oldest come first. */
  cut: Map<number, KeptAnswer> | undefined;
  octets: number;
  readonly madeAtMs: number;
  /** The time that it took to build all its answers. */
  costMs: number;
}

export class AnswerCache {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #bounds: AnswerCacheBounds;
  readonly #host: string;
  readonly #writer = new MessageWriter();
  /** In order of creation. The oldest are removed first when the limits are exceeded. */
  readonly #entries = new Map<string, Entry>();
  /**
   * Entries by the hash of their question, which is faster than a lookup by string. Of several with
   * the same hash, it has at most one.
   */
  readonly #byHash = new Map<number, Entry>();
  #octets = 0;
  #sweepAt = sweepSlack;
  /** The spare time is used up until then, on the monotonic clock. */
  #paidUntilMs = 0;

  constructor(clock: Clock, random: Random, bounds: AnswerCacheBounds = defaultAnswerCacheBounds, host = '') {
    this.#host = host;
    this.#clock = clock;
    this.#random = random;
    this.#bounds = bounds;
  }

  /**
   * The cached answer to the question for this recipient, or undefined if there is no valid
   * one.
   */
  get(question: Asked, recipient: Recipient): KeptAnswer | undefined {
    const entry = this.#entryFor(question);
    if (entry === undefined) return undefined;
    if (entry.dependsOn.version !== entry.version && !this.#isTooCostly(entry)) {
      this.#drop(entry);
      return undefined;
    }
    const { complete } = entry;
    if (complete !== undefined && complete.octets <= recipient.octetsMax) return complete;
    return entry.cut === undefined ? undefined : entry.cut.get(cutKey(recipient));
  }

  /**
   * Builds and encodes an answer, and caches it if it has `dependsOn`. A refusal is returned
   * unchanged.
   */
  add(key: QuestionKey, question: Question, recipient: Recipient, make: () => Answer | Refusal): KeptAnswer | Refusal {
    const startMs = this.#clock.monotonicMs();
    const answer = make();
    if (!('answers' in answer)) return answer;
    const { encoded, isTruncated, isComplete } = fitAnswer(question, answer, {
      writer: this.#writer,
      octetsMax: recipient.octetsMax,
      mayTruncate: recipient.mayTruncate,
      client: clientMark(clientName(recipient.address, this.#host)),
    });
    const kept = {
      content: contentOf(encoded, this.#random),
      octets: octetsMaxOf(encoded),
      rcode: answer.rcode,
      isNoData: answer.rcode === Rcode.NOERROR && answerCountOf(encoded[0]!.message) === 0 && !isTruncated,
      isTruncated,
      isStale: answer.isStale === true,
      use: answer.use,
    };
    if (answer.dependsOn === undefined) return kept;
    const nowMs = this.#clock.monotonicMs();
    const entry = this.#entryOf(key, answer.dependsOn, nowMs);
    entry.costMs += nowMs - startMs;
    this.#keep(entry, recipient, kept, isComplete);
    return kept;
  }

  /** The cached answer for this recipient, unless its source has changed. */
  find(question: Asked, recipient: Recipient): SourcedAnswer | undefined {
    const entry = this.#entryFor(question);
    if (entry === undefined || entry.dependsOn.version !== entry.version) return undefined;
    const kept = this.get(question, recipient);
    if (kept === undefined) return undefined;
    const { dependsOn, version, complete } = entry;
    return { ...kept, isComplete: kept === complete, dependsOn, version };
  }

  /** Caches an answer that was built elsewhere, unless its source has changed since. */
  put(key: QuestionKey, recipient: Recipient, { isComplete, dependsOn, version, ...kept }: SourcedAnswer): void {
    if (dependsOn.version !== version) return;
    this.#keep(this.#entryOf(key, dependsOn, this.#clock.monotonicMs()), recipient, kept, isComplete);
  }

  /** Removes all entries, because the validity of all answers has changed at once. */
  clear(): void {
    this.#entries.clear();
    this.#byHash.clear();
    this.#octets = 0;
  }

  #entryFor(question: Asked): Entry | undefined {
    const entry = this.#byHash.get(question.hash);
    if (entry !== undefined && question.asks(entry.key)) return entry;
    // Unless two hashes are equal, there is no other entry to find.
    return this.#byHash.size === this.#entries.size ? undefined : this.#entries.get(question.key);
  }

  #keep(entry: Entry, recipient: Recipient, kept: KeptAnswer, isComplete: boolean): void {
    if (isComplete) {
      this.#count(entry, memoryOf(kept) - (entry.complete ? memoryOf(entry.complete) : 0));
      entry.complete = kept;
    } else {
      this.#addCut(entry, cutKey(recipient), kept);
    }
    if (this.#isOverfull()) this.#evict();
  }

  #isTooCostly({ madeAtMs, costMs }: Entry): boolean {
    if (costMs < costlyMs) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - madeAtMs >= Math.min(outdatedPerCost * costMs, outdatedMsMax)) return false;
    const paidUntilMs = Math.max(this.#paidUntilMs, nowMs) + costMs / spareShare;
    if (paidUntilMs > nowMs + spareMsMax / spareShare) return true;
    this.#paidUntilMs = paidUntilMs;
    return false;
  }

  #entryOf({ key, hash }: QuestionKey, dependsOn: Versioned, madeAtMs: number): Entry {
    const { version } = dependsOn;
    const known = this.#entries.get(key);
    // The entry is still valid, but had no answer for this recipient.
    if (known !== undefined && known.dependsOn.version === known.version) return known;
    if (known !== undefined) this.#drop(known);
    if (this.#entries.size >= this.#sweepAt) this.#dropOutdated();
    const entry: Entry = {
      key,
      hash,
      dependsOn,
      version,
      complete: undefined,
      cut: undefined,
      octets: 0,
      madeAtMs,
      costMs: 0,
    };
    this.#entries.set(key, entry);
    this.#byHash.set(hash, entry);
    return entry;
  }

  /** Nobody asks again for a tag or an instance that has gone, and its answer would keep it in memory. */
  #dropOutdated(): void {
    for (const entry of this.#entries.values()) if (entry.dependsOn.version !== entry.version) this.#drop(entry);
    this.#sweepAt = 2 * this.#entries.size + sweepSlack;
  }

  #addCut(entry: Entry, key: number, kept: KeptAnswer): void {
    entry.cut ??= new Map();
    entry.cut.set(key, kept);
    this.#count(entry, memoryOf(kept));
    if (entry.cut.size <= cutAnswersMax) return;
    const [oldest] = entry.cut.keys();
    this.#count(entry, -memoryOf(entry.cut.get(oldest!)!));
    entry.cut.delete(oldest!);
  }

  #count(entry: Entry, octets: number): void {
    entry.octets += octets;
    this.#octets += octets;
  }

  #drop(entry: Entry): void {
    this.#entries.delete(entry.key);
    if (this.#byHash.get(entry.hash) === entry) this.#byHash.delete(entry.hash);
    this.#octets -= entry.octets;
  }

  #isOverfull(): boolean {
    return this.#entries.size > this.#bounds.entriesMax || this.#octets > this.#bounds.octetsMax;
  }

  #evict(): void {
    for (const entry of this.#entries.values()) {
      this.#drop(entry);
      if (!this.#isOverfull()) return;
    }
  }
}

function memoryOf({ content, octets }: KeptAnswer): number {
  return content instanceof DrawnMessages ? content.messages.reduce((sum, { length }) => sum + length, 0) : octets;
}

function answerCountOf(message: string): number {
  return (message.charCodeAt(6) << 8) | message.charCodeAt(7);
}

/** Combines both in one number; size limits have 16 bits. */
function cutKey({ octetsMax, address }: Recipient): number {
  return (clientMark(address) >>> 0) * 0x10000 + octetsMax;
}

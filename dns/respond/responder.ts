// Turns one message into one response, in the same turn: parses the query, gets the answer from the
// cache or the resolver, and adds the parts that depend on the query: id, RD and CD bits, the
// letter case of the name, and an OPT record if the query has one. Names that are not ours go to
// the forwarder, if there is one. The listeners handle the sockets.

import { Buffer } from 'node:buffer';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Freshness } from '../../registry/catalog/source.ts';
import { waitsMax } from '../../registry/resolve/resolution.ts';
import { domainHolder, nameHolder } from '../query-holder.ts';
import { recursionAvailableBit } from '../recursion/foreign-answer.ts';
import type { Forwarder } from '../recursion/forwarder.ts';
import { countResponse, type DnsStats } from '../stats.ts';
import { DrawnMessages } from '../wire/content.ts';
import { optRecord } from '../wire/edns.ts';
import {
  datagramOctetsMax,
  ExtendedError,
  headerOctets,
  plainUdpOctetsMax,
  Rcode,
  tcpOctetsMax,
} from '../wire/protocol.ts';
import { Query, type Verdict } from '../wire/query-reader.ts';
import type { Refusal } from '../zone/answer.ts';
import { resolve, type ZoneView } from '../zone/resolver.ts';
import {
  AnswerCache,
  type AnswerCacheBounds,
  type KeptAnswer,
  type QuestionKey,
  type Recipient,
  type SourcedAnswer,
} from './answer-cache.ts';

export type Transport = 'udp' | 'tcp';

/** One client, whichever port it uses. */
export interface Client {
  readonly transport: Transport;
  readonly address: string;
}

/** Provides the memory for a response of this length. */
export type Allocate = (octets: number) => Buffer;

/** Another thread that has the catalog, and answers whatever this one has not cached. */
export interface MainThread {
  readonly freshness: Freshness;
  readonly isRecursive: boolean;
  /** The main thread outdates the answers that it has handed out. */
  readonly resolver?: undefined;
  /** The response. The promise never rejects. `packet` may change after the call. */
  ask(packet: Buffer, client: Client): Promise<Buffer>;
}

/** A cached answer for use in another thread. */
export interface KnownAnswer extends QuestionKey {
  readonly recipient: Recipient;
  readonly answer: SourcedAnswer;
}

export interface ResponderOptions {
  readonly view: ZoneView | MainThread;
  readonly clock: Clock;
  readonly random: Random;
  readonly stats: DnsStats;
  /** Size limit for UDP responses to other machines, even if a client announces more. */
  readonly udpOctetsMax: number;
  /**
   * Whether packets to this address stay on this machine, where they are not fragmented and lost.
   */
  readonly isLocal: (address: string) => boolean;
  /** What distinguishes this machine from others, for the selections of its own clients. */
  readonly host?: string;
  /** Without it, names that are not ours are refused. */
  readonly forwarder?: Forwarder | undefined;
  readonly cacheBounds?: AnswerCacheBounds;
}

const verdictRcodes: Readonly<Record<Exclude<Verdict, 'ok' | 'drop'>, Rcode>> = {
  formerr: Rcode.FORMERR,
  notimp: Rcode.NOTIMP,
  refused: Rcode.REFUSED,
  badvers: Rcode.BADVERS,
};

/** Queries that wait for the first read of a service. */
const waitingMax = 4_096;
/** Queries that wait for the main thread. Each counts as at least `askedOctetsMin`, which allows 10,000. */
const askedOctetsMax = 8_000_000;
const askedOctetsMin = 800;

const noOpt = Buffer.alloc(0);

const noRecursor: Refusal = { rcode: Rcode.SERVFAIL, extendedError: ExtendedError.NO_REACHABLE_AUTHORITY };

const overloaded: Refusal = { rcode: Rcode.SERVFAIL, extendedError: undefined };

/** The parts of a query that a refusal repeats. */
type Refused = Pick<Query, 'packet' | 'questionEnd' | 'hasEdns' | 'dnssecOk'>;

export class Responder {
  readonly firstLookups: FairShare = new FairShare({ name: 'first lookups', max: waitingMax });
  readonly #asked = new FairShare({ name: 'queries for the main thread', max: askedOctetsMax });
  readonly #view: ZoneView | MainThread;
  readonly #stats: DnsStats;
  readonly #udpOctetsMax: number;
  readonly #isLocal: (address: string) => boolean;
  readonly #forwarder: Forwarder | undefined;
  /** RA, if names that are not ours are answered. */
  readonly #recursionBit: number;
  readonly #cache: AnswerCache;
  readonly #query = new Query();
  readonly #opts = new Map<number, Buffer>();
  #cachedFreshness: Freshness;
  #cachedVersion: number | undefined;

  constructor({ view, clock, random, stats, udpOctetsMax, isLocal, host, forwarder, cacheBounds }: ResponderOptions) {
    this.#view = view;
    this.#stats = stats;
    this.#udpOctetsMax = udpOctetsMax;
    this.#isLocal = isLocal;
    this.#forwarder = forwarder;
    const isRecursive = 'isRecursive' in view ? view.isRecursive : forwarder !== undefined;
    this.#recursionBit = isRecursive ? recursionAvailableBit : 0;
    this.#cache = new AnswerCache(clock, random, cacheBounds, host);
    this.#cachedFreshness = view.freshness;
  }

  /**
   * The response to `packet`, or undefined if there must be none. Only foreign names and first
   * uses take time; their promise never rejects. The caller owns the returned buffer.
   * `allocate` is used only for a response that is returned at once.
   */
  respond(
    packet: Buffer,
    client: Client,
    allocate: Allocate = Buffer.allocUnsafe,
  ): Buffer | Promise<Buffer> | undefined {
    const stats = this.#stats;
    if (client.transport === 'udp') stats.udpQueries++;
    else stats.tcpQueries++;
    const query = this.#query;
    const verdict = query.read(packet);
    if (verdict === 'ok') return this.#answer(query, client, allocate);
    if (verdict === 'drop') {
      stats.dropped++;
      return undefined;
    }
    return this.#refuse(query, { rcode: verdictRcodes[verdict], extendedError: undefined });
  }

  /** The answer to the last query, if it is cached. `client` sent that query. */
  lastAnswer(client: Client): KnownAnswer | undefined {
    const query = this.#query;
    const opt = query.hasEdns ? this.#opt(query, this.#view.freshness) : noOpt;
    const recipient = this.#recipient(query, client, opt);
    const answer = this.#cache.find(query, recipient);
    return answer === undefined ? undefined : { key: query.key, hash: query.hash, recipient, answer };
  }

  /** Caches an answer of the main thread. */
  learn(known: KnownAnswer): void {
    this.#cache.put(known, known.recipient, known.answer);
  }

  #recipient(query: Query, client: Client, opt: Buffer): Recipient {
    return {
      octetsMax: this.#limit(query, client) - opt.length,
      mayTruncate: client.transport === 'udp',
      address: client.address,
    };
  }

  /** `waits`: how often this query has waited for the catalog. */
  #answer(query: Query, client: Client, allocate: Allocate, waits = 0): Buffer | Promise<Buffer> {
    const view = this.#view;
    const { freshness } = view;
    const version = view.resolver?.version;
    if (freshness !== this.#cachedFreshness || version !== this.#cachedVersion) {
      // Cached answers may have expired, or the catalog has been loaded, or a policy has changed.
      this.#cache.clear();
      this.#cachedFreshness = freshness;
      this.#cachedVersion = version;
    }
    const opt = query.hasEdns ? this.#opt(query, freshness) : noOpt;
    const recipient = this.#recipient(query, client, opt);
    let kept = this.#cache.get(query, recipient);
    if (kept === undefined) {
      if ('isRecursive' in view) return this.#ask(view, query, client);
      this.#stats.cacheMisses++;
      const question = { name: query.name, type: query.type, client: client.address };
      const lookups = this.firstLookups;
      const mayWait =
        waits < waitsMax && (lookups.used < waitingMax || lookups.admits(nameHolder(client.address, question.name)));
      const made = this.#cache.add(query, question, recipient, () => resolve(view, question, mayWait));
      if (!('content' in made)) {
        made.use?.set(client.address);
        return made.until === undefined
          ? this.#decline(query, client, made)
          : this.#wait(query, client, made.until, waits);
      }
      kept = made;
    } else {
      this.#stats.cacheHits++;
    }
    kept.use?.set(client.address);
    this.#count(kept, kept.isStale ? 'stale' : freshness);
    return this.#personalize(
      query,
      kept,
      kept.isStale ? this.#staleOpt(query, opt, recipient.octetsMax - kept.octets) : opt,
      allocate,
    );
  }

  /** The extended error is left out if the response has no room for it (RFC 8914 section 3). */
  #staleOpt(query: Query, opt: Buffer, roomOctets: number): Buffer {
    const stale = query.hasEdns ? this.#opt(query, 'stale') : opt;
    return stale.length - opt.length <= roomOctets ? stale : opt;
  }

  #decline(query: Query, client: Client, refusal: Refusal): Buffer | Promise<Buffer> {
    return this.#forward(query, client, refusal) ?? this.#refuse(query, refusal);
  }

  #wait({ name, packet }: Query, client: Client, until: Promise<boolean>, waits: number): Promise<Buffer> {
    // A copy, because the query and its packet are reused.
    const kept = Buffer.from(packet);
    const holder = nameHolder(client.address, name);
    this.firstLookups.add(holder);
    return until.then((wasInTime) => {
      this.firstLookups.remove(holder);
      const query = this.#query;
      query.read(kept);
      return this.#answer(query, client, Buffer.allocUnsafe, wasInTime ? waits + 1 : waitsMax);
    });
  }

  #ask(main: MainThread, query: Query, client: Client): Buffer | Promise<Buffer> {
    // Every name that does not exist comes this way, so clients are named only once many queries wait.
    const isQuiet = this.#asked.used < askedOctetsMax / 16;
    const holder: Holder = isQuiet ? [''] : domainHolder(client.address, query.name);
    const release = this.#asked.take(holder, Math.max(askedOctetsMin, query.packet.length));
    if (release === undefined) return this.#refuse(query, overloaded);
    // The main thread counts this query.
    this.#stats.udpQueries--;
    const response = main.ask(query.packet, client);
    void response.then(release);
    return response;
  }

  /** Returns undefined if the name is ours, or the client may not use the recursors. */
  #forward(query: Query, client: Client, { extendedError }: Refusal): Buffer | Promise<Buffer> | undefined {
    const forwarder = this.#forwarder;
    if (forwarder === undefined || extendedError !== ExtendedError.NOT_AUTHORITATIVE) return undefined;
    const { packet, questionEnd, hasEdns, dnssecOk, type, key } = query;
    if ((packet[2]! & recursionDesiredBit) === 0) return undefined;
    if (!forwarder.mayAsk(client.address) && !this.#isLocal(client.address)) return undefined;
    // Copies, because `query` is reused and `packet` may be.
    const start = Buffer.from(packet.subarray(0, questionEnd));
    const checkingDisabled = (start[3]! & checkingDisabledBit) !== 0;
    const question = { octets: start.subarray(headerOctets), type, dnssecOk, checkingDisabled };
    const opt = hasEdns ? this.#optOf(dnssecOk, Rcode.NOERROR, undefined) : noOpt;
    const staleOpt = hasEdns ? this.#optOf(dnssecOk, Rcode.NOERROR, ExtendedError.STALE_ANSWER) : noOpt;
    const octetsMax = this.#limit(query, client);
    const asker = { start, opt, staleOpt, dnssecOk, octetsMax, mayTruncate: client.transport === 'udp' };
    const finish = (response: Buffer | undefined): Buffer => {
      if (response === undefined) return this.#refuse({ packet: start, questionEnd, hasEdns, dnssecOk }, noRecursor);
      countResponse(this.#stats, response[3]! & 0x0f);
      return response;
    };
    const response = forwarder.answer(query.name, key, question, asker, client.address);
    return response instanceof Promise ? response.then(finish) : finish(response);
  }

  #limit({ hasEdns, udpOctets }: Query, { transport, address }: Client): number {
    if (transport === 'tcp') return tcpOctetsMax;
    if (!hasEdns) return plainUdpOctetsMax;
    if (udpOctets <= this.#udpOctetsMax) return Math.min(udpOctets, datagramOctetsMax);
    return Math.min(udpOctets, this.#isLocal(address) ? datagramOctetsMax : this.#udpOctetsMax);
  }

  #opt({ dnssecOk }: Query, freshness: Freshness): Buffer {
    const extendedError = freshness === 'stale' ? ExtendedError.STALE_ANSWER : undefined;
    return this.#optOf(dnssecOk, Rcode.NOERROR, extendedError);
  }

  #optOf(dnssecOk: boolean, rcode: Rcode, extendedError: ExtendedError | undefined): Buffer {
    const key = (dnssecOk ? 1 : 0) | (rcode << 1) | ((extendedError ?? 0xff) << 8);
    return this.#opts.getOrInsertComputed(key, () => optRecord({ dnssecOk, rcode, extendedError }));
  }

  #refuse({ packet, questionEnd, hasEdns, dnssecOk }: Refused, { rcode, extendedError }: Refusal): Buffer {
    const opt = hasEdns ? this.#optOf(dnssecOk, rcode, extendedError) : noOpt;
    const message = Buffer.alloc(questionEnd + opt.length);
    // Repeat the question if it could be parsed; otherwise send only the header.
    packet.copy(message, 0, 0, Math.min(packet.length, questionEnd));
    message[2] = 0x80 | ((packet[2] ?? 0) & 0x79);
    message[3] = this.#recursionBit | ((packet[3] ?? 0) & checkingDisabledBit) | (rcode & 0x0f);
    message.fill(0, 4, headerOctets);
    if (questionEnd > headerOctets) message[5] = 1;
    if (opt.length > 0) {
      opt.copy(message, questionEnd);
      message[11] = 1;
    }
    countResponse(this.#stats, rcode);
    return message;
  }

  /** A copy of a cached answer with the fields that depend on the query. */
  #personalize({ packet, questionEnd }: Query, kept: KeptAnswer, opt: Buffer, allocate: Allocate): Buffer {
    const content = kept.content instanceof DrawnMessages ? kept.content.draw() : kept.content;
    const octets = content.length;
    const message = allocate(octets + opt.length);
    if (typeof content === 'string') {
      for (let at = 2; at < headerOctets; at++) message[at] = content.charCodeAt(at);
      for (let at = questionEnd; at < octets; at++) message[at] = content.charCodeAt(at);
    } else {
      content.copyTo(message);
    }
    message[0] = packet[0]!;
    message[1] = packet[1]!;
    message[2]! |= packet[2]! & recursionDesiredBit;
    message[3]! |= this.#recursionBit | (packet[3]! & checkingDisabledBit);
    // Repeat the exact letter case of the question, because resolvers check it
    // (draft-vixie-dnsext-dns0x20).
    // For so few octets, a loop is faster than `copy`.
    for (let at = headerOctets; at < questionEnd; at++) message[at] = packet[at]!;
    if (opt.length > 0) {
      message.set(opt, octets);
      message.writeUInt16BE(message.readUInt16BE(10) + 1, 10);
    }
    return message;
  }

  #count({ rcode, isNoData, isTruncated }: KeptAnswer, freshness: Freshness): void {
    const stats = this.#stats;
    countResponse(stats, rcode);
    if (isTruncated) stats.truncated++;
    if (freshness === 'stale') stats.stale++;
    if (isNoData) stats.nodata++;
  }
}

const recursionDesiredBit = 0x01;
const checkingDisabledBit = 0x10;

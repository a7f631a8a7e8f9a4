// Answers that many clients ask for again and again, ready to be sent without the router: load
// balancers and libraries poll `health/service` many times a second. They are valid until the
// catalog changes in a way that may concern them. Requests that wait go the usual way.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FilteredRead } from '../../access/acl/rights-indexes.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { lastContactText } from '../requests/read-age.ts';
import type { ReadUse } from '../requests/read-uses.ts';
import { type CachedAnswer, cachedOctetsMax, compressedOctetsMin } from './answer-cache.ts';

/** Further URLs are not kept. */
const urlsMax = 1000;
const urlLengthMax = 512;
/** Parameters that need a decision for each request. */
const isParticular = /[?&](?:index|pretty|token|consistent)\b/;
/** The age is rounded up to this, so that few requests need new headers. */
const ageStepMs = 100;
/** Clients that accept gzip and have no preferences, which is nearly all. */
const acceptsGzip = /^(?:(?:deflate|br|zstd), ?)*gzip(?:, ?(?:deflate|br|zstd))*$/;

/** What decides which answer a request gets. */
export type AskedFor = Pick<IncomingMessage, 'headers' | 'method' | 'url'>;

type Headers = Readonly<Record<string, string>>;

export class HotAnswer {
  /** The names of all services in it; undefined if it may have any. */
  readonly services: readonly string[] | undefined;
  readonly use: ReadUse | undefined;
  /** Its index is that in the headers. */
  readonly read: FilteredRead | undefined;
  readonly #ageMs: Sent['ageMs'];
  readonly #body: Buffer;
  #headers: Headers;
  /** The age that the headers state. */
  #statedMs = -1;

  constructor(headers: Headers, body: Buffer, { ageMs, read, services, use }: Omit<Sent, 'answer' | 'headers'>) {
    this.#ageMs = ageMs;
    this.read = read;
    this.services = services;
    this.use = use;
    this.#headers = { ...headers, 'Content-Length': String(body.length) };
    this.#body = body;
  }

  /** `index`: that for the rights of this client. */
  send(response: ServerResponse, index = this.read?.index): void {
    const ageMs = Math.ceil(this.#ageMs() / ageStepMs) * ageStepMs;
    if (ageMs !== this.#statedMs) this.#headers = { ...this.#headers, 'X-Consul-LastContact': lastContactText(ageMs) };
    this.#statedMs = ageMs;
    const isUsual = index === this.read?.index;
    const headers = isUsual ? this.#headers : { ...this.#headers, 'X-Consul-Index': String(index) };
    // The policy for browsers may have set it.
    const varies = response.getHeader('Vary');
    response.writeHead(200, varies === undefined ? headers : { ...headers, Vary: `${varies}, ${headers.Vary}` });
    response.end(this.#body);
  }
}

interface Variants {
  readonly source: CachedAnswer;
  readonly plain: HotAnswer;
  /** For clients that accept gzip; undefined until it has been compressed. */
  gzip: HotAnswer | undefined;
  readonly isUnchanged: (() => boolean) | undefined;
  /** The latest version of the catalog for which it is known to be valid. */
  version: number;
}

interface Sent {
  readonly answer: CachedAnswer;
  /** All that depend on the catalog or the URL. */
  readonly headers: Headers;
  readonly ageMs: () => number;
  readonly services?: readonly string[] | undefined;
  readonly use?: ReadUse | undefined;
  readonly read?: FilteredRead | undefined;
  /** Makes the test for later versions of the catalog. Without one, any change ends the answer. */
  readonly unchangedTest?: () => (() => boolean) | undefined;
}

export class HotAnswers {
  readonly #isLive: () => boolean;
  readonly #answers = new Map<string, Variants>();
  #catalog: Catalog | undefined;
  /** The version of the catalog at which the answers were last dropped to make room. */
  #version = -1;
  #octets = 0;

  /** `isLive`: whether the catalog is in sync with the cluster, and no change is on its way. */
  constructor(isLive: () => boolean) {
    this.#isLive = isLive;
  }

  /** Keeps what is being sent. */
  add(url: string, catalog: Catalog, { answer, headers, unchangedTest, ...about }: Sent): void {
    if (isParticular.test(url) || url.length > urlLengthMax) return;
    const known = this.#catalog === catalog ? this.#valid(url) : undefined;
    if (known !== undefined) {
      // Only the answer of the current version is ever compressed.
      if (known.gzip !== undefined || known.source === answer) return;
      this.#drop(url, known);
    }
    // Large ones may be in memory for these URLs only.
    const isFull = (): boolean => this.#answers.size >= urlsMax || this.#octets + answer.plain.length > cachedOctetsMax;
    if (this.#catalog !== catalog || (isFull() && this.#version !== catalog.version)) {
      this.#answers.clear();
      this.#octets = 0;
      this.#catalog = catalog;
      this.#version = catalog.version;
    }
    if (isFull()) return;
    this.#octets += answer.plain.length;
    const plain = new HotAnswer(headers, answer.plain, about);
    const variants: Variants = {
      source: answer,
      plain,
      gzip: undefined,
      isUnchanged: unchangedTest?.(),
      version: catalog.version,
    };
    this.#answers.set(url, variants);
    if (answer.plain.length < compressedOctetsMin) {
      variants.gzip = plain;
      return;
    }
    void answer.whenCompressed.then((octets) => {
      variants.gzip = new HotAnswer({ ...headers, 'Content-Encoding': 'gzip' }, octets, about);
    });
  }

  /** The caller checks first whether the request is allowed. */
  find({ headers, method, url = '' }: AskedFor): HotAnswer | undefined {
    const variants = method === 'GET' ? this.#valid(url) : undefined;
    if (variants === undefined || !this.#isLive()) return undefined;
    const accepted = headers['accept-encoding'];
    if (accepted === undefined) return variants.plain;
    return typeof accepted === 'string' && acceptsGzip.test(accepted) ? variants.gzip : undefined;
  }

  /** Drops the answer if it is outdated. */
  #valid(url: string): Variants | undefined {
    const variants = this.#answers.get(url);
    if (variants === undefined) return undefined;
    const { version } = this.#catalog!;
    if (variants.version === version || variants.isUnchanged?.()) {
      variants.version = version;
      return variants;
    }
    this.#drop(url, variants);
    return undefined;
  }

  #drop(url: string, { source }: Variants): void {
    this.#answers.delete(url);
    this.#octets -= source.plain.length;
  }
}

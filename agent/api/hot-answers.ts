// Answers that many clients ask for again and again, ready to be sent without the router: load
// balancers and libraries poll `health/service` many times a second. They are valid until the
// catalog changes. Requests that wait go the usual way.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { type CachedAnswer, cachedOctetsMax, compressedOctetsMin } from './answer-cache.ts';

/** Further URLs are not kept. */
const urlsMax = 1000;
const urlLengthMax = 512;
/** Parameters that need a decision for each request. */
const isParticular = /[?&](?:index|pretty|token|consistent)\b/;
/** Clients that accept gzip and have no preferences, which is nearly all. */
const acceptsGzip = /^(?:(?:deflate|br|zstd), ?)*gzip(?:, ?(?:deflate|br|zstd))*$/;

/** What decides which answer a request gets. */
export type AskedFor = Pick<IncomingMessage, 'headers' | 'method' | 'url'>;

type Headers = Readonly<Record<string, string>>;

export class HotAnswer {
  readonly #headers: Headers;
  readonly #body: Buffer;

  constructor(headers: Headers, body: Buffer) {
    this.#headers = { ...headers, 'Content-Length': String(body.length) };
    this.#body = body;
  }

  send(response: ServerResponse): void {
    response.writeHead(200, this.#headers);
    response.end(this.#body);
  }
}

interface Variants {
  readonly plain: HotAnswer;
  /** For clients that accept gzip; undefined until it has been compressed. */
  gzip: HotAnswer | undefined;
}

export class HotAnswers {
  readonly #isLive: () => boolean;
  readonly #answers = new Map<string, Variants>();
  #catalog: Catalog | undefined;
  #version = -1;
  #octets = 0;

  /** `isLive`: whether the catalog is in sync with the cluster, and no change is on its way. */
  constructor(isLive: () => boolean) {
    this.#isLive = isLive;
  }

  /** Keeps what is being sent. `headers` are all that depend on the catalog or the URL. */
  add(url: string, catalog: Catalog, { answer, headers }: { answer: CachedAnswer; headers: Headers }): void {
    if (isParticular.test(url) || url.length > urlLengthMax) return;
    if (this.#catalog !== catalog || this.#version !== catalog.version) {
      this.#answers.clear();
      this.#octets = 0;
      this.#catalog = catalog;
      this.#version = catalog.version;
    }
    if (this.#answers.size >= urlsMax || this.#answers.has(url)) return;
    // Large ones may be in memory for these URLs only.
    if (this.#octets + answer.plain.length > cachedOctetsMax) return;
    this.#octets += answer.plain.length;
    const plain = new HotAnswer(headers, answer.plain);
    const variants: Variants = { plain, gzip: undefined };
    this.#answers.set(url, variants);
    if (answer.plain.length < compressedOctetsMin) {
      variants.gzip = plain;
      return;
    }
    void answer.whenCompressed.then((octets) => {
      variants.gzip = new HotAnswer({ ...headers, 'Content-Encoding': 'gzip' }, octets);
    });
  }

  /** The caller checks first whether the request is allowed. */
  find({ headers, method, url = '' }: AskedFor): HotAnswer | undefined {
    const variants = method === 'GET' ? this.#answers.get(url) : undefined;
    if (variants === undefined || this.#catalog?.version !== this.#version || !this.#isLive()) return undefined;
    const accepted = headers['accept-encoding'];
    if (accepted === undefined) return variants.plain;
    return typeof accepted === 'string' && acceptsGzip.test(accepted) ? variants.gzip : undefined;
  }
}

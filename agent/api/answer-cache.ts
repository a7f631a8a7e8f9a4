// Answers as text, and compressed, until the catalog changes: a thousand clients that wake together
// want the same one.

import { promisify } from 'node:util';
import { gzip, gzipSync } from 'node:zlib';

const compress = promisify(gzip);

/** Larger answers are built for each client. */
export const cachedOctetsMax = 16 * 1024 * 1024;

/** Smaller answers fit into one packet anyway. */
export const compressedOctetsMin = 1400;

/** Up to this size, compressing takes less time than handing it to another thread. */
const compressedAtOnceOctetsMax = 16 * 1024;

export class CachedAnswer {
  readonly plain: Buffer;
  /** Resolves once a client has asked for the compressed answer. */
  readonly whenCompressed: Promise<Buffer>;
  #compressed: Promise<Buffer> | undefined;
  #done: (compressed: Promise<Buffer>) => void = () => {};

  constructor(plain: Buffer) {
    this.plain = plain;
    this.whenCompressed = new Promise((resolve) => {
      this.#done = resolve;
    });
  }

  compressed(): Promise<Buffer> {
    // The fastest level, because most clients are on this host.
    if (this.#compressed === undefined) {
      const isShort = this.plain.length <= compressedAtOnceOctetsMax;
      // The copy does not keep zlib's larger buffer in memory.
      this.#compressed = isShort
        ? Promise.resolve(Buffer.from(gzipSync(this.plain, { level: 1 })))
        : compress(this.plain, { level: 1 });
      this.#done(this.#compressed);
    }
    return this.#compressed;
  }
}

export class AnswerCache {
  readonly #answers = new Map<string, CachedAnswer>();
  #version = -1;
  #octets = 0;

  has(version: number, key: string): boolean {
    return version === this.#version && this.#answers.has(key);
  }

  /**
   * `key` says everything that the text depends on, except the catalog with this `version`. `build`
   * returns the text.
   */
  get(version: number, key: string, build: () => Buffer): CachedAnswer {
    if (version !== this.#version) this.#clear(version);
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const answer = new CachedAnswer(build());
    const octets = answer.plain.length + key.length;
    if (this.#octets + octets > cachedOctetsMax) this.#clear(version);
    if (octets > cachedOctetsMax) return answer;
    this.#octets += octets;
    this.#answers.set(key, answer);
    return answer;
  }

  #clear(version: number): void {
    this.#answers.clear();
    this.#version = version;
    this.#octets = 0;
  }
}

// A stream of bytes in which a lost or repeated one shows, and the two sides that write and check it.

import type { Readable, Writable } from 'node:stream';
import { seededRandom } from '../../../common/runtime/random.ts';
import { eventually } from '../../harness/eventually.ts';

/** A prime, so that no usual size of a chunk is a multiple of it. */
const periodBytes = 1_000_003;
const random = seededRandom(56);
const period = Buffer.from(Array.from({ length: periodBytes }, () => random.below(256)));
const twice = Buffer.concat([period, period]);

/** At most a period. */
export function bytesAt(position: number, length: number): Buffer {
  return twice.subarray(position % periodBytes, (position % periodBytes) + length);
}

/** Writes as fast as the stream takes it, until `end`. */
export class Source {
  bytes = 0;
  readonly #stream: Writable;

  constructor(stream: Writable) {
    this.#stream = stream;
    const fill = (): void => {
      // A response of node:http stays `writable` after its end.
      if (stream.writableEnded || stream.destroyed) return;
      const chunk = bytesAt(this.bytes, 1 + random.below(100_000));
      this.bytes += chunk.length;
      if (stream.write(chunk)) setImmediate(fill);
    };
    stream.on('drain', () => setImmediate(fill));
    fill();
  }

  end(): void {
    this.#stream.end();
  }
}

export class Checker {
  bytes = 0;
  /** Resolves with `end` if all bytes were right and the stream has ended in order. */
  readonly outcome: Promise<string>;

  constructor(stream: Readable) {
    this.outcome = new Promise((resolve) => {
      stream.on('data', (chunk: Buffer) => {
        if (!chunk.equals(bytesAt(this.bytes, chunk.length))) resolve(`wrong bytes after ${this.bytes}`);
        this.bytes += chunk.length;
      });
      stream.on('end', () => resolve('end')).on('error', ({ message }) => resolve(message));
    });
  }
}

/** Resolves when none of the sources can write any more, because all buffers on their way are full. */
export async function untilStalled(sources: readonly Source[]): Promise<void> {
  let [before, sinceMs] = ['', 0];
  await eventually('full buffers', () => {
    const now = sources.map(({ bytes }) => bytes).join();
    if (now !== before) [before, sinceMs] = [now, performance.now()];
    return performance.now() - sinceMs > 300;
  });
}

// The bytes that one side of a conversation sends. The other side computes them too, so it can check
// any prefix.

import { createHash } from 'node:crypto';
import type { Side } from './conversation.ts';

/** A prime, so that a lost or repeated buffer of a usual size changes what follows. */
const poolBytes = 1_000_003;
const pool = createHash('shake128', { outputLength: poolBytes }).digest();

export class Payload {
  #offset: number;

  constructor(seed: number, sender: Side) {
    this.#offset = ((seed * 2 + Number(sender === 'server')) * 7_919) % poolBytes;
  }

  next(bytes: number): Buffer {
    const parts: Buffer[] = [];
    for (let left = bytes; left > 0; left -= parts.at(-1)!.length) {
      parts.push(pool.subarray(this.#offset, this.#offset + left));
      this.#offset = (this.#offset + parts.at(-1)!.length) % poolBytes;
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }
}

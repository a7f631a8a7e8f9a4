// An encoded answer that is sent many times, each time with a different record first, because most
// clients use the first one. The weight of a record determines how often it comes first. The
// message is encoded only once: its ANSWER section is split at a record, and the two parts are
// swapped. That costs two copies and the adjustment of the pointers into them.

import { type Random, shuffle } from '../../common/runtime/random.ts';
import { goldenRatio } from '../../registry/resolve/shares.ts';

/** The records of ANSWER that may come first: those with the best priority. */
export interface Movable {
  /** The start of each record, and the end of the last one. */
  readonly starts: readonly number[];
  /** One weight per record. */
  readonly weights: readonly number[];
  /** The positions of the pointers into ANSWER. */
  readonly pointers: readonly number[];
}

/** RFC 2782: weight 0 means a very small chance compared with others. */
export function shareOf(weight: number): number {
  return weight === 0 ? 0.01 : weight;
}

/**
 * After this many uses (or one per record), the records get a new order, because the clients of a
 * dead first record go to the second one.
 */
const usesPerShuffle = 64;

/** Chooses indexes in proportion to their weights, evenly spread over any run of turns. */
export class WeightedTurns {
  readonly #weightSum: number;
  readonly #isEven: boolean;
  #turn: number;

  constructor(weights: readonly number[], random: Random) {
    this.#weightSum = weights.reduce((sum, weight) => sum + weight, 0);
    this.#isEven = weights.every((weight) => weight === weights[0]);
    this.#turn = random.next();
  }

  /** `weights`: those of the constructor, in any order. */
  next(weights: readonly number[]): number {
    this.#turn = (this.#turn + goldenRatio) % 1;
    if (this.#isEven) return Math.floor(this.#turn * weights.length);
    let left = this.#turn * this.#weightSum;
    const last = weights.length - 1;
    let index = 0;
    while (index < last && left >= weights[index]!) left -= weights[index++]!;
    return index;
  }
}

/** For two or more movable records. */
export class RotatingMessage {
  readonly length: number;
  #message: Buffer;
  #starts: readonly number[];
  #weights: readonly number[];
  readonly #pointers: readonly number[];
  readonly #random: Random;
  readonly #turns: WeightedTurns;
  #usesLeft = 0;

  constructor(message: Buffer, { starts, weights, pointers }: Movable, random: Random) {
    this.#message = message;
    this.#starts = starts;
    this.#weights = weights;
    this.#pointers = pointers;
    this.#random = random;
    this.#turns = new WeightedTurns(weights, random);
    this.length = message.length;
  }

  /** The message in its current order. */
  get message(): Buffer {
    return this.#message;
  }

  /** The records of the message in its current order. */
  get movable(): Movable {
    return { starts: this.#starts, weights: this.#weights, pointers: this.#pointers };
  }

  /** Writes the message to the start of `target`, with the next record in turn first. */
  copyTo(target: Buffer): void {
    if (this.#usesLeft === 0) this.#shuffle();
    this.#usesLeft--;
    const message = this.#message;
    const start = this.#starts[0]!;
    const end = this.#starts.at(-1)!;
    const cut = this.#starts[this.#turns.next(this.#weights)]!;
    message.copy(target);
    if (cut === start) return;
    message.copy(target, start, cut, end);
    message.copy(target, start + end - cut, start, cut);
    for (const at of this.#pointers) {
      const offset = message.readUInt16BE(at) & 0x3fff;
      if (offset >= end) continue;
      target.writeUInt16BE(0xc000 | (offset >= cut ? offset - cut + start : offset + end - cut), at);
    }
  }

  #shuffle(): void {
    const count = this.#weights.length;
    this.#usesLeft = Math.max(usesPerShuffle, count);
    const message = Buffer.from(this.#message);
    const order = Array.from({ length: count }, (_, index) => index);
    shuffle(order, this.#random);
    const starts = [this.#starts[0]!];
    /** How far each record has moved, by its old index. */
    const moved = new Map<number, number>();
    for (const index of order) {
      const [from, to] = [this.#starts[index]!, this.#starts[index + 1]!];
      const start = starts.at(-1)!;
      this.#message.copy(message, start, from, to);
      moved.set(index, start - from);
      starts.push(start + to - from);
    }
    for (const at of this.#pointers) {
      const offset = message.readUInt16BE(at) & 0x3fff;
      const by = moved.get(indexAt(this.#starts, offset)) ?? 0;
      message.writeUInt16BE(0xc000 | (offset + by), at);
    }
    this.#message = message;
    this.#starts = starts;
    this.#weights = order.map((index) => this.#weights[index]!);
  }
}

/**
 * The index of the record at `offset`; for an offset after the last record, the number of records.
 */
function indexAt(starts: readonly number[], offset: number): number {
  let low = 0;
  let high = starts.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (starts[middle]! <= offset) low = middle;
    else high = middle - 1;
  }
  return low;
}

// Generates an input from a seed and a number: a valid one with a few changes, or pure noise. The
// same pair always gives the same bytes.

import { type Random, seededRandom } from '../../common/runtime/random.ts';

const noiseBytesMax = 300;
const mutationsMax = 5;
const inputBytesMax = 256 * 1024;
const stretchOneIn = 50;
/** Values at which lengths, counts and signs change. */
const edges: readonly number[] = [0, 1, 2, 0x0f, 0x10, 0x7f, 0x80, 0x81, 0xf0, 0xfe, 0xff];

export function fuzzInput(seeds: readonly Buffer[], seed: number, index: number): Buffer {
  // Adjacent seeds and numbers must not give overlapping sequences.
  const random = seededRandom(Math.imul(seed, 0x9e3779b1) ^ Math.imul(index + 1, 0x85ebca6b));
  if (seeds.length === 0 || random.below(10) === 0) return noise(random, random.below(noiseBytesMax));
  let bytes: Buffer = Buffer.from(pick(random, seeds));
  // Time that grows faster than the input shows only in long ones.
  if (random.below(stretchOneIn) === 0) bytes = stretched(bytes, random);
  for (let left = random.below(mutationsMax + 1); left > 0; left--) bytes = mutated(bytes, random, seeds);
  return bytes.subarray(0, inputBytesMax);
}

function pick<T>(random: Random, from: readonly T[]): T {
  return from[random.below(from.length)]!;
}

function noise(random: Random, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let i = 0; i < length; i++) bytes[i] = random.below(256);
  return bytes;
}

/** Repeats a few bytes until the input has half of the largest size. */
function stretched(bytes: Buffer, random: Random): Buffer {
  const at = random.below(bytes.length);
  const piece = bytes.subarray(at, at + 1 + random.below(2) * random.below(8));
  if (piece.length === 0) return bytes;
  const filling = Buffer.alloc(Math.floor(inputBytesMax / 2 / piece.length) * piece.length, piece);
  return Buffer.concat([bytes.subarray(0, at), filling, bytes.subarray(at)]);
}

function mutated(bytes: Buffer, random: Random, seeds: readonly Buffer[]): Buffer {
  const at = random.below(bytes.length + 1);
  const end = Math.min(bytes.length, at + 1 + random.below(16));
  switch (random.below(9)) {
    case 0:
      if (at < bytes.length) bytes[at] = random.below(256);
      return bytes;
    case 1:
      if (at < bytes.length) bytes[at]! ^= 1 << random.below(8);
      return bytes;
    case 2:
      if (at < bytes.length) bytes[at] = pick(random, edges);
      return bytes;
    case 3:
      return bytes.subarray(0, at);
    case 4:
      return Buffer.concat([bytes.subarray(0, at), bytes.subarray(end)]);
    case 5:
      return Buffer.concat([bytes.subarray(0, at), noise(random, random.below(12)), bytes.subarray(at)]);
    case 6:
      return Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)]);
    case 7: {
      const other = pick(random, seeds);
      return Buffer.concat([bytes.subarray(0, at), other.subarray(random.below(other.length + 1))]);
    }
    default:
      return edgeNumber(bytes, at, random);
  }
}

/** A number of 2, 4 or 8 bytes at a limit of its range, like lengths and offsets. */
function edgeNumber(bytes: Buffer, at: number, random: Random): Buffer {
  const width = 2 << random.below(3);
  if (at + width > bytes.length) return bytes;
  const value = pick(random, [0, 1, 0x7f, 0x80, 0xff, bytes.length, bytes.length - at, at]);
  bytes.fill(random.below(3) === 0 ? 0xff : 0, at, at + width);
  bytes[random.below(2) === 0 ? at : at + width - 1] = value & 0xff;
  return bytes;
}

// Randomness from the operating system, which also seeds `Math.random`. Only composition roots may import it.

import { randomBytes, randomInt } from 'node:crypto';
import type { Random } from './random.ts';

export const systemRandom: Random = {
  next: Math.random,
  below: (bound) => (bound <= 1 ? 0 : randomInt(bound)),
  bits64: () => randomBytes(8).readBigUInt64BE(0),
};

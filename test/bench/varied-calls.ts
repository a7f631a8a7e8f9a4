// Calls with everything varied: distinct keys with values from 16 bytes to 64 KiB, written once,
// then read and written in random order. Keys, sizes and order come from a seed, so every target
// gets the same ones. Every read is checked, and finally the number of writes. The suites decide
// when calls are made, and what is measured.

import { seededRandom } from '../../common/runtime/random.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { GrpcClient } from '../../common/wire/grpc/client.ts';
import { callTimeoutMs, expectCount, fill } from './filling.ts';
import { numberedKey, numberedValue } from './numbered.ts';

export const readPercent = 80;
const prefix = 'mixed/';
const seed = 5;

/**
 * How many of a thousand values have each size. The average is 234 bytes, because a million keys,
 * of which a twentieth is written twice, must stay below etcd's default quota of 2 GiB.
 */
const sizes: readonly (readonly [perThousand: number, bytes: number])[] = [
  [500, 16],
  [300, 64],
  [150, 256],
  [40, 1_024],
  [7, 4_096],
  [2, 16_384],
  [1, 65_536],
];
/**
 * Distributes the sizes over the keys: coprime to a thousand, so each thousand keys have exactly
 * the share of each size.
 */
const stride = 617;

export class VariedCalls {
  readonly #client: GrpcClient;
  readonly #keys: number;
  readonly #random = seededRandom(seed);
  #revision = 0;
  #writes = 0;

  constructor(client: GrpcClient, keys: number) {
    this.#client = client;
    this.#keys = keys;
  }

  async fill(): Promise<void> {
    await fill(this.#client, { prefix, to: this.#keys, value: valueFor });
    this.#revision = await this.#readRevision();
  }

  /** Makes the next call immediately. */
  next(): { kind: 'range' | 'put'; answered: Promise<void> } {
    const number = this.#random.below(this.#keys);
    if (this.#random.below(100) < readPercent) return { kind: 'range', answered: this.#read(number) };
    this.#writes++;
    return { kind: 'put', answered: this.#write(number) };
  }

  /** Throws unless every write was executed exactly once and every key exists. */
  async check(): Promise<void> {
    const moved = (await this.#readRevision()) - this.#revision;
    if (moved !== this.#writes) throw new Error(`${this.#writes} puts made ${moved} revisions`);
    await expectCount(this.#client, prefix, this.#keys);
  }

  async #read(number: number): Promise<void> {
    const request = RangeRequest.create({ key: numberedKey(prefix, number) });
    const { kvs } = await this.#client.unary(methods.range, request, { timeoutMs: callTimeoutMs });
    if (!kvs[0]?.value.equals(valueFor(number))) throw new Error(`${request.key} does not have its value`);
  }

  async #write(number: number): Promise<void> {
    const request = PutRequest.create({ key: numberedKey(prefix, number), value: valueFor(number) });
    await this.#client.unary(methods.put, request, { timeoutMs: callTimeoutMs });
  }

  async #readRevision(): Promise<number> {
    const request = RangeRequest.create({ key: numberedKey(prefix, 0) });
    return (await this.#client.unary(methods.range, request, { timeoutMs: callTimeoutMs })).header!.revision;
  }
}

/** Each key has its own size, which is the same for each write. */
function valueFor(number: number): Buffer {
  let place = (number * stride) % 1_000;
  for (const [perThousand, bytes] of sizes) {
    if (place < perThousand) return numberedValue(number, bytes);
    place -= perThousand;
  }
  throw new Error('the shares of the sizes do not add up to a thousand');
}

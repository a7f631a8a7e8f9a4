// Splits the bytes of one direction of a call into messages (gRPC over HTTP/2,
// "Length-Prefixed-Message"). A message within one frame is passed on in place. A message that
// spans frames is collected in a buffer that grows with the bytes that have actually arrived, and
// whose size counts against a budget shared by the calls of a connection.

import { constants, gunzipSync } from 'node:zlib';
import { ApiError, Status } from '../api/status.ts';
import type { ByteBudget } from '../byte-budget.ts';
import { readUint32 } from '../http2/frame.ts';
import { type HeaderField, makeField } from '../http2/header-field.ts';

/** The encodings that both sides accept (grpc-accept-encoding). */
export const acceptedEncodings: HeaderField = makeField('grpc-accept-encoding', 'identity,gzip');

/** Size of the prefix: a flag byte and a length. */
export const prefixBytes = 5;

const gatherBytesMin = 16 * 1024;

export interface MessageSink {
  /** Receives one message, decompressed: `source[start, end)`. Returns false to stop reading. */
  messageBytes(source: Buffer, start: number, end: number): boolean;
}

export interface MessageLimits {
  readonly messageBytesMax: number;
  /** Limits the total size of incomplete messages. */
  readonly budget: ByteBudget;
  /** The grpc-encoding of this direction; undefined means identity. */
  readonly encoding: string | undefined;
}

export class MessageReader {
  readonly #limits: MessageLimits;
  readonly #prefix = Buffer.alloc(prefixBytes);
  #prefixHave = 0;
  #gathered: Buffer | undefined = undefined;
  #gatheredHave = 0;

  constructor(limits: MessageLimits) {
    this.#limits = limits;
  }

  /** Processes the payload of a DATA frame; throws ApiError if it is not an acceptable message. */
  push(source: Buffer, start: number, end: number, sink: MessageSink): void {
    let at = start;
    while (at < end) {
      if (this.#prefixHave === 0 && end - at >= prefixBytes) {
        const length = this.#checkedLength(source, at);
        const body = at + prefixBytes;
        if (end - body >= length) {
          at = body + length;
          if (!this.#deliver(source[body - prefixBytes]!, source, body, at, sink)) return;
          continue;
        }
      }
      at = this.#gather(source, at, end);
      if (!this.#isGathered()) continue;
      const whole = this.#gathered ?? Buffer.alloc(0);
      this.discard();
      if (!this.#deliver(this.#prefix[0]!, whole, 0, whole.length, sink)) return;
    }
  }

  /** True if the bytes so far end inside a message. */
  get midMessage(): boolean {
    return this.#prefixHave > 0;
  }

  /** Frees the memory of an incomplete message. */
  discard(): void {
    this.#limits.budget.give(this.#gathered?.length ?? 0);
    this.#gathered = undefined;
    this.#gatheredHave = 0;
    this.#prefixHave = 0;
  }

  #checkedLength(source: Buffer, at: number): number {
    const length = readUint32(source, at + 1);
    const max = this.#limits.messageBytesMax;
    if (length <= max) return length;
    throw new ApiError(Status.RESOURCE_EXHAUSTED, `grpc: received message larger than max (${length} vs. ${max})`);
  }

  #isGathered(): boolean {
    return this.#prefixHave === prefixBytes && this.#gatheredHave === readUint32(this.#prefix, 1);
  }

  #gather(source: Buffer, start: number, end: number): number {
    let at = start;
    while (this.#prefixHave < prefixBytes && at < end) this.#prefix[this.#prefixHave++] = source[at++]!;
    if (this.#prefixHave < prefixBytes) return at;
    const length = this.#checkedLength(this.#prefix, 0);
    const take = Math.min(length - this.#gatheredHave, end - at);
    if (take > 0) source.copy(this.#roomFor(length, this.#gatheredHave + take), this.#gatheredHave, at, at + take);
    this.#gatheredHave += take;
    return at + take;
  }

  /**
   * Doubles the buffer as bytes arrive, so a peer that announces a lot and sends little costs
   * little.
   */
  #roomFor(length: number, needed: number): Buffer {
    const before = this.#gathered;
    if (before !== undefined && before.length >= needed) return before;
    const size = Math.min(length, Math.max(gatherBytesMin, needed * 2));
    if (!this.#limits.budget.take(size - (before?.length ?? 0))) {
      throw new ApiError(Status.RESOURCE_EXHAUSTED, 'grpc: too many bytes in half-received messages');
    }
    const buffer = Buffer.allocUnsafeSlow(size);
    before?.copy(buffer, 0, 0, this.#gatheredHave);
    this.#gathered = buffer;
    return buffer;
  }

  #deliver(flag: number, source: Buffer, start: number, end: number, sink: MessageSink): boolean {
    if (flag === 0) return sink.messageBytes(source, start, end);
    const { encoding } = this.#limits;
    if (flag !== 1) throw new ApiError(Status.INTERNAL, `grpc: received unexpected payload format ${flag}`);
    if (encoding === undefined || encoding === 'identity') {
      throw new ApiError(Status.INTERNAL, 'grpc: compressed flag set with identity or empty encoding');
    }
    const plain = this.#decompress(source.subarray(start, end));
    return sink.messageBytes(plain, 0, plain.length);
  }

  #decompress(source: Buffer): Buffer {
    const max = this.#limits.messageBytesMax;
    try {
      return gunzipSync(source, { maxOutputLength: max, finishFlush: constants.Z_FINISH });
    } catch (error) {
      if (error instanceof RangeError) {
        const text = `grpc: received message after decompression larger than max ${max}`;
        throw new ApiError(Status.RESOURCE_EXHAUSTED, text);
      }
      throw new ApiError(Status.INTERNAL, `grpc: failed to decompress the received message: ${String(error)}`);
    }
  }
}

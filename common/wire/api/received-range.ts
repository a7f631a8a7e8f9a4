// A large answer to a range, as a client receives it. Its keys become objects only if somebody looks at them, so
// the proxy passes its bytes on.

import { decode } from '../protobuf/codec.ts';
import type { MessageType } from '../protobuf/message-type.ts';
import { SelfEncoded } from '../protobuf/self-encoded.ts';
import * as wire from '../protobuf/wire.ts';
import { type KeyValue, RangeResponse, type ResponseHeader } from './generated/messages.ts';

const bytesMin = 256 * 1024;
/** The field number and the wire type of `kvs`. */
const kvsTag = 0x12;

export const receivedRange: MessageType<RangeResponse> = {
  ...RangeResponse,
  read: (source, start, end) =>
    end - start < bytesMin ? RangeResponse.read(source, start, end) : new ReceivedRange(source.subarray(start, end)),
};

class ReceivedRange extends SelfEncoded implements RangeResponse {
  readonly header: ResponseHeader | undefined;
  readonly more: boolean;
  readonly count: number;
  declare readonly kvs: KeyValue[];
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    super();
    this.#bytes = bytes;
    ({ count: this.count, header: this.header, more: this.more } = decode(RangeResponse, withoutKvs(bytes)));
    let kvs: KeyValue[] | undefined;
    // An own property, so that a copy made by spreading has it.
    Object.defineProperty(this, 'kvs', { enumerable: true, get: () => (kvs ??= decode(RangeResponse, bytes).kvs) });
  }

  get encodedBytes(): number {
    return this.#bytes.length;
  }

  encodeTo(target: Buffer, offset: number): number {
    return offset + this.#bytes.copy(target, offset);
  }
}

function withoutKvs(bytes: Buffer): Buffer {
  const fields: Buffer[] = [];
  for (let start = 0; start < bytes.length;) {
    const tag = wire.readLength(bytes, start, bytes.length, RangeResponse.name);
    const end = wire.skip(bytes, wire.position, bytes.length, tag, RangeResponse.name);
    if (tag !== kvsTag) fields.push(bytes.subarray(start, end));
    start = end;
  }
  return Buffer.concat(fields);
}

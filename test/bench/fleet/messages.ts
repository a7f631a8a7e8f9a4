// Cuts the DATA frames of one gRPC stream into messages, and reads the revision of a response
// without decoding the rest. The relay and the light clients share this.

import { ResponseHeader } from '../../../common/wire/api/generated/messages.ts';

const headBytes = 5;
/** Field 1 with a length: the header of every response of etcd's API. */
const headerTag = 0x0a;

export class MessageCutter {
  /** The beginning of an incomplete message. */
  #parts: Buffer[] = [];
  #missingBytes = 0;

  /** A message is valid only during the call of `take`. */
  push(data: Buffer, take: (message: Buffer) => void): void {
    if (data.length < this.#missingBytes) {
      this.#parts.push(Buffer.from(data));
      this.#missingBytes -= data.length;
      return;
    }
    const source = this.#parts.length === 0 ? data : Buffer.concat([...this.#parts.splice(0), data]);
    this.#missingBytes = 0;
    for (let at = 0; at < source.length;) {
      const end = at + headBytes + (source.length - at < headBytes ? 0 : source.readUInt32BE(at + 1));
      if (end > source.length) {
        this.#parts.push(Buffer.from(source.subarray(at)));
        this.#missingBytes = end - source.length;
        return;
      }
      take(source.subarray(at + headBytes, end));
      at = end;
    }
  }
}

export function framed(message: Buffer): Buffer {
  const body = Buffer.allocUnsafe(headBytes + message.length);
  body[0] = 0;
  body.writeUInt32BE(message.length, 1);
  message.copy(body, headBytes);
  return body;
}

/** 0 without a header. A header has four numbers, so its length fits into one byte. */
export function revisionOf(response: Buffer): number {
  return response[0] === headerTag ? ResponseHeader.read(response, 2, 2 + response[1]!).revision : 0;
}

// Writes messages to a stream: directly into the connection's output if the windows allow it,
// otherwise into a separate buffer that waits. http2/sender.ts implements the flow control.

import { assert } from '../../runtime/assert.ts';
import { writeUint32 } from '../http2/frame.ts';
import type { Http2Stream } from '../http2/stream.ts';
import type { Codec } from '../protobuf/codec.ts';
import { prefixBytes } from './message-reader.ts';

/**
 * Sends one message of `size` bytes, as returned by `codec.size`. Since the caller computes the
 * size first, it can still fail the call if the message cannot be encoded. `endStream` ends our
 * side (for requests; responses end with trailers).
 */
export function sendMessage<T>(
  stream: Http2Stream,
  codec: Codec<T>,
  { message, size, endStream }: { message: T; size: number; endStream: boolean },
): void {
  const offset = stream.reserveData(prefixBytes + size, endStream, codec.mayWait?.(message));
  if (offset >= 0) {
    writeMessage(codec, message, size, stream.host.sender.output.chunk, offset);
    return;
  }
  const pieces = codec.pieces?.(message);
  if (pieces === undefined) {
    stream.sendData(frameMessage(codec, message, size), endStream);
    return;
  }
  const prefix = Buffer.alloc(prefixBytes);
  writeUint32(prefix, 1, size);
  for (const piece of [prefix, ...pieces]) stream.sendData(piece, endStream && piece === pieces.at(-1));
}

/** Encodes a message with its prefix into a buffer of its own. */
export function frameMessage<T>(codec: Codec<T>, message: T, size: number): Buffer {
  const target = Buffer.allocUnsafe(prefixBytes + size);
  writeMessage(codec, message, size, target, 0);
  return target;
}

function writeMessage<T>(codec: Codec<T>, message: T, size: number, target: Buffer, offset: number): void {
  target[offset] = 0;
  const start = writeUint32(target, offset + 1, size);
  const end = codec.write(message, target, start);
  assert(end === start + size, 'a codec must write exactly as many bytes as its size');
}

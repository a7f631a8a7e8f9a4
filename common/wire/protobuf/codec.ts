// The interface of message codecs. Codecs are generated from our .proto files (generate.ts);
// protocol engines and adapters use only this interface, so they know neither messages nor field
// numbers.

/**
 * Encodes and decodes one message type; proto3 wire format
 * (protobuf.dev/programming-guides/encoding).
 */
export interface Codec<T> {
  /** Full name, for instance `etcdserverpb.RangeRequest`. */
  readonly name: string;
  /** Number of bytes that `write` will produce for this message. */
  size(message: T): number;
  /**
   * Writes the message at `offset` and returns the offset after it; the caller has reserved `size`
   * bytes.
   */
  write(message: T, target: Buffer, offset: number): number;
  /** In the place of `write`: the bytes in pieces, if a long one exists already. Nobody may modify them. */
  pieces?(message: T): readonly Buffer[] | undefined;
  /** Whether the message answers no request, so that a busy server may send it together with the next ones. */
  mayWait?(message: T): boolean;
  /**
   * Reads the message in `source[start, end)`. Byte fields are views of `source`, not copies, so a
   * caller that keeps one must copy it. Unknown fields are skipped. Throws `WireError` on malformed
   * input.
   */
  read(source: Buffer, start: number, end: number): T;
}

/**
 * Malformed protobuf input. The message names the type, and the position within the outermost
 * message.
 */
export class WireError extends Error {
  override readonly name = 'WireError';
}

export function encode<T>(codec: Codec<T>, message: T): Buffer {
  const target = Buffer.allocUnsafe(codec.size(message));
  codec.write(message, target, 0);
  return target;
}

export function decode<T>(codec: Codec<T>, source: Buffer): T {
  return codec.read(source, 0, source.length);
}

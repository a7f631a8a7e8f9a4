// A small buffer is usually a view of a larger one: of a received message, or of one of Node's pools,
// which have up to 64 KiB. Keeping the view keeps all of that in memory.

/** The same bytes in memory that is at most twice their size. Copies them only if that is needed. */
export function ownBytes(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength <= 2 * bytes.length) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

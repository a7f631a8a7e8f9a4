// Groups keys into transactions that fit the default limits of Rollcall and etcd: 128 operations and
// 1.5 MiB. Batches stay far below that size, so that other clients never wait long for one.

const itemsMax = 128;
const bytesMax = 256 * 1024;

/** Keeps the order. An item above the size limit gets a batch of its own. */
export async function* batches<T>(
  items: AsyncIterable<T> | Iterable<T>,
  bytesOf: (item: T) => number,
): AsyncGenerator<readonly T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for await (const item of items) {
    const size = bytesOf(item);
    if (batch.length === itemsMax || (batch.length > 0 && bytes + size > bytesMax)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

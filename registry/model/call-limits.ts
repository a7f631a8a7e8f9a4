/** etcd's default --max-txn-ops is 128. */
const writesPerCall = 50;
/** etcd's default --max-request-bytes is 1.5 MiB. A larger write gets a call of its own. */
const bytesPerCall = 256 * 1024;

/** The items of each call. */
export function* callsOf<T>(items: Iterable<T>, bytesOf: (item: T) => number = () => 0): Generator<readonly T[]> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (part.length === writesPerCall || (part.length > 0 && bytes + size > bytesPerCall)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += size;
  }
  if (part.length > 0) yield part;
}

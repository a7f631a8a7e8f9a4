/** etcd's default --max-txn-ops is 128. */
const writesPerCall = 50;
/** etcd's default --max-request-bytes is 1.5 MiB. A larger write gets a call of its own. */
const bytesPerCall = 256 * 1024;

/** The items of each call, in their order. An item above the size limit gets a call of its own. */
export function* callsOf<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number = () => 0,
  { itemsMax, bytesMax } = { itemsMax: writesPerCall, bytesMax: bytesPerCall },
): Generator<readonly T[]> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (part.length === itemsMax || (part.length > 0 && bytes + size > bytesMax)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += size;
  }
  if (part.length > 0) yield part;
}

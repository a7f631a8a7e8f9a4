// Makes a value when it is first needed, as `Map.prototype.getOrInsertComputed` does in versions of
// Node that have it. Pure, so the dashboard's page may import it too.

interface Cache<K, V> {
  get(key: K): V | undefined;
  set(key: K, value: V): unknown;
}

/** The value of `key` in a `Map` or `WeakMap`. A missing one is made and stored. */
export function cached<K, V>(cache: Cache<K, V>, key: K, make: (key: K) => NoInfer<V>): V {
  const known = cache.get(key);
  if (known !== undefined) return known;
  const value = make(key);
  cache.set(key, value);
  return value;
}

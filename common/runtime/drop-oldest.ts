// Bounds a map or a set that is in the order of age.

/**
 * Past `sizeMax`, it drops a few more than it must. V8 finds the first entry only by passing the places of all that
 * were deleted, so dropping one at a time would cost as much as the whole map for each.
 */
export function dropOldest<Key>(
  entries: Map<Key, unknown> | Set<Key>,
  sizeMax: number,
  drop: (key: Key) => void = (key) => entries.delete(key),
): void {
  if (entries.size <= sizeMax) return;
  const count = entries.size - sizeMax + Math.floor(sizeMax / 1_024) * 16;
  for (const key of entries.keys().take(count)) drop(key);
}

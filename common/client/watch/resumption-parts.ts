// The order in which a stream creates its watches again. When a member is lost, thousands of hosts resume at once,
// and the next member serves them in turn. If each sent all its watches together, its changes and keepalives would
// wait until all hosts before it were done. So it sends a part, and the next when that one is confirmed. Pure.
//
// Worked example: 10 urgent watches and 71 others -> 10, 18, 18, 18, 17.

/** Fewer watches are not worth another round trip. */
const partWatchesMin = 16;
const laterPartsMax = 4;

export function resumptionParts<Watch extends { readonly isUrgent: boolean }>(watches: readonly Watch[]): Watch[][] {
  if (watches.length <= partWatchesMin) return [[...watches]];
  const urgent = watches.filter(({ isUrgent }) => isUrgent);
  const others = watches.filter(({ isUrgent }) => !isUrgent);
  const length = Math.max(partWatchesMin, Math.ceil(others.length / laterPartsMax));
  const parts = urgent.length > 0 ? [urgent] : [];
  for (let start = 0; start < others.length; start += length) parts.push(others.slice(start, start + length));
  return parts;
}

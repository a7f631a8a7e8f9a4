// Over which time hosts spread a report that all of them may want to write at once. The keeper derives it from
// the number of leases, so the whole fleet writes at most 250 reports of a kind in a second. Pure.
//
// Worked example: 10,000 leases -> "65536". It stays until there are more than 16,384, or fewer than 4,096.

const msPerLease = 4;
/** A smaller fleet has no such key. */
const leasesMin = 512;
const jitterMsMax = 600_000;

/** `toldMs`: what the key says. Every host gets each change of it, so it changes rarely. */
export function jitterMsFor(leases: number, toldMs: number | undefined): number {
  const neededMs = leases < leasesMin ? 0 : leases * msPerLease;
  if (toldMs !== undefined && neededMs <= toldMs && leases * msPerLease >= toldMs / 4) return toldMs;
  return neededMs && Math.min(jitterMsMax, 2 ** Math.ceil(Math.log2(neededMs)));
}

/** 0 for a value that is no number. */
export function parseJitterMs(value: Buffer | undefined): number {
  return Math.min(jitterMsMax, Math.max(0, Number(value?.toString()) || 0));
}

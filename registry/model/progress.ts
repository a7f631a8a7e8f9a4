// The value of the progress key: the revision up to which the keeper has dealt with all changes.
// Beside it is the number of leases at that revision, by which a new reader can tell whether one has expired since.

export function formatProgress(revision: number): string {
  return String(revision);
}

/** NaN if it is not a revision. */
export function progressOf(value: Buffer): number {
  const text = value.toString();
  return /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
}

export function formatLeaseCount(revision: number, count: number): string {
  return `${revision} ${count}`;
}

/** Undefined unless it was written together with this progress. Keepers before 0.4 do not write it. */
export function leaseCountOf(value: Buffer | undefined, decided: number): number | undefined {
  const [, revision, count] = /^(\d{1,15}) (\d{1,9})$/.exec(value?.toString() ?? '') ?? [];
  return Number(revision) === decided ? Number(count) : undefined;
}

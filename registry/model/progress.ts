// The value of the progress key: the revision up to which the keeper has dealt with all changes.

export function formatProgress(revision: number): string {
  return String(revision);
}

/** NaN if it is not a revision. */
export function progressOf(value: Buffer): number {
  const text = value.toString();
  return /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
}

// The order of texts in sorted answers.

/** By code units, which is the same in every language environment. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

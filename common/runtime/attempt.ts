// For work whose failure is to be expected and needs no reason: text from outside may be invalid, a
// file may be missing or closed to this user, and a process in /proc may end at any time.

/** Undefined if `work` throws. */
export function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

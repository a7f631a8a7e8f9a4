// What a caught value says, in one place: JavaScript can throw anything.

/** The message of `error`, or its text if it is not an `Error`. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The `code` of an error or of its cause, which is one of a fixed set: `ENOSPC`, `UNAVAILABLE`. Else `OTHER`. */
export function codeOf(error: unknown): string {
  const codes = [error, Object(error).cause].map((each) => Object(each).code as unknown);
  return codes.find((code): code is string => typeof code === 'string' && /^\w{1,60}$/.test(code)) ?? 'OTHER';
}

/** The pause for which a server has asked with this error; 0 for none. */
export function retryAfterMsOf(error: unknown): number {
  return Number(Object(error).retryAfterMs ?? Object(Object(error).cause).retryAfterMs) || 0;
}

const shortages: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'EAGAIN']);

/** Whether this process has lacked descriptors or memory. That says nothing about the other side. */
export function isShortage(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(isShortage);
  return shortages.has(codeOf(error));
}

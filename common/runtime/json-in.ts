// Reads JSON that comes from outside, where anything else is to be expected.

/** Undefined if the text is not JSON. */
export function jsonIn(text: string | Buffer | undefined): unknown {
  try {
    return JSON.parse(String(text));
  } catch {
    return undefined;
  }
}

/** Undefined unless the text is a JSON object or list. */
export function objectIn(text: string | Buffer | undefined): object | undefined {
  const value = jsonIn(text);
  return typeof value === 'object' && value !== null ? value : undefined;
}

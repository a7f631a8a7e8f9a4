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

/** Whether a parsed value has fields: it is neither a list nor null. */
export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Checks of values that were parsed from JSON. Pure, so the dashboard's page may import it too. Whether a parsed value
 * is a whole number within these bounds.
 */
export function isWholeIn(value: unknown, min: number, max: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
}

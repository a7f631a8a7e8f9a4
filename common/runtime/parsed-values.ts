// Checks of values that were parsed from JSON. It needs nothing of Node.js, so the dashboard's page may import it.

/** Whether a parsed value has fields: it is neither a list nor null. */
export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether a parsed value is a whole number within these bounds. */
export function isWholeIn(value: unknown, min: number, max: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
}

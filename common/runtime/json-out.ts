// Values as JSON for clients. Pure.

/** V8 writes JSON twice as fast if it gets no argument but the value, not even an indentation of 0. */
export function jsonText(value: unknown, isPretty = false): string {
  return isPretty ? JSON.stringify(value, undefined, 4) : JSON.stringify(value);
}

const rowsPerPart = 500;

export function jsonBytes(value: unknown, isPretty = false): Buffer {
  const isLong = Array.isArray(value) && value.length > rowsPerPart;
  return isLong ? new JsonList(isPretty).add(value).bytes() : Buffer.from(jsonText(value, isPretty));
}

/**
 * A long list, written in parts, so that neither its objects nor its text are ever on the heap as a whole. What
 * outlives two collections of the young generation costs one of the whole heap, which takes longer than the answer.
 */
export class JsonList {
  readonly #isPretty: boolean;
  /** Each has rows with the commas between them. A function stands for rows that are not known yet. */
  readonly #parts: (Buffer | (() => readonly unknown[]))[] = [];

  constructor(isPretty = false) {
    this.#isPretty = isPretty;
  }

  add(rows: readonly unknown[]): this {
    for (let start = 0; start < rows.length; start += rowsPerPart)
      this.#parts.push(this.#partOf(rows.slice(start, start + rowsPerPart)));
    return this;
  }

  /** Keeps the place for rows that `bytes` asks for. */
  addLater(rows: () => readonly unknown[]): void {
    this.#parts.push(rows);
  }

  bytes(): Buffer {
    const parts = this.#parts.map((part) => (typeof part === 'function' ? this.#partOf(part()) : part));
    const [first, ...others] = parts.filter(({ length }) => length > 0);
    if (first === undefined) return Buffer.from('[]');
    const [open, comma, close] = ['[', ',', this.#isPretty ? '\n]' : ']'].map((text) => Buffer.from(text));
    return Buffer.concat([open!, first, ...others.flatMap((part) => [comma!, part]), close!]);
  }

  #partOf(rows: readonly unknown[]): Buffer {
    return Buffer.from(jsonText(rows, this.#isPretty).slice(1, this.#isPretty ? -2 : -1));
  }
}

// Reads the fields of an object of Consul's API as Go does: names ignore case, and null counts as absent.
// A field that nobody has read is refused if it says something, because it would have no effect.

const textCharsMax = 1024;
const itemsMax = 256;

/** The message begins with the name of the field. */
export class FieldProblem extends Error {
  override readonly name = 'FieldProblem';
}

/** Which of these fields names a scope that only Consul's Enterprise edition has. `field` gets names in lower case. */
export function otherScope(field: (name: string) => unknown): 'namespace' | 'partition' | undefined {
  return (['namespace', 'partition'] as const).find((name) => (field(name) || 'default') !== 'default');
}

/** All methods throw a FieldProblem. */
export class JsonFields {
  readonly #unread = new Map<string, readonly [name: string, value: unknown]>();
  readonly #path: string;

  private constructor(value: unknown, path: string) {
    this.#path = path;
    if (typeof value !== 'object' || Array.isArray(value)) throw new FieldProblem(`${path}expected an object`);
    for (const entry of Object.entries(value ?? {})) this.#unread.set(entry[0].toLowerCase(), entry);
  }

  static read<T>(value: unknown, read: (fields: JsonFields) => T, path = ''): T {
    const fields = new JsonFields(value ?? {}, path);
    const result = read(fields);
    for (const name of ['Namespace', 'Partition']) {
      if (!['', 'default'].includes(fields.text(name))) throw fields.problem(name, 'there is only "default"');
    }
    for (const [name, unread] of fields.#unread.values()) {
      if (!isEmpty(unread)) throw fields.problem(JSON.stringify(name.slice(0, 80)), 'this field is not supported');
    }
    return result;
  }

  problem(name: string, text: string): FieldProblem {
    return new FieldProblem(`${this.#path}${name}: ${text}`);
  }

  /** For what clients send back from an earlier answer. */
  ignore(...names: readonly string[]): void {
    for (const name of names) this.any(name);
  }

  /** Each field can be read once. */
  any(name: string): unknown {
    const value = this.#unread.get(name.toLowerCase())?.[1];
    this.#unread.delete(name.toLowerCase());
    return value ?? undefined;
  }

  text(name: string, charsMax = textCharsMax): string {
    return this.#text(name, this.any(name) ?? '', charsMax);
  }

  texts(name: string): readonly string[] {
    return this.#items(name).map((item) => this.#text(name, item));
  }

  pairs(name: string): Readonly<Record<string, string>> {
    const value = this.any(name) ?? {};
    const entries = typeof value === 'object' && !Array.isArray(value) ? Object.entries(value) : undefined;
    if (entries === undefined || entries.length > itemsMax) {
      throw this.problem(name, `expected an object with at most ${itemsMax} fields`);
    }
    return Object.fromEntries(entries.map(([key, each]) => [this.#text(name, key), this.#text(name, each)]));
  }

  flag(name: string): boolean {
    const value = this.any(name) ?? false;
    if (typeof value !== 'boolean') throw this.problem(name, 'expected true or false');
    return value;
  }

  count(name: string): number {
    const value = this.any(name) ?? 0;
    if (!Number.isSafeInteger(value) || Number(value) < 0) throw this.problem(name, 'expected a number from 0 up');
    return Number(value);
  }

  object<T>(name: string, read: (fields: JsonFields) => T): T {
    return JsonFields.read(this.any(name), read, `${this.#path}${name}: `);
  }

  objects<T>(name: string, read: (fields: JsonFields) => T): readonly T[] {
    return this.#items(name).map((item) => JsonFields.read(item, read, `${this.#path}${name}: `));
  }

  #items(name: string): readonly unknown[] {
    const value = this.any(name) ?? [];
    if (Array.isArray(value) && value.length <= itemsMax) return value;
    throw this.problem(name, `expected a list of at most ${itemsMax} items`);
  }

  #text(name: string, value: unknown, charsMax = textCharsMax): string {
    if (typeof value === 'string' && value.length <= charsMax) return value;
    throw this.problem(name, `expected text of at most ${charsMax} characters`);
  }
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' ? Object.values(value ?? {}).every(isEmpty) : !value;
}

// Scans JSON text (RFC 8259) token by token, and reports positions in its errors. It knows JSON but
// not messages (json-reader.ts does). We do not use JSON.parse because it loses 64-bit precision
// (lease ids are larger than 2^53), silently keeps the last of two equal keys, and has different
// error messages in every version of V8.

/**
 * The input is not JSON, or not the JSON of the expected message. The message says where and why.
 */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

/** Objects and arrays that are nested more deeply are refused, as in the protobuf codec. */
export const jsonDepthMax = 100;

const quote = 0x22;
const numberPattern = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const wordPattern = /[A-Za-z0-9_$.+-]{1,20}/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: RFC 8259 section 7 forbids them
const controlCharacter = /[\u0000-\u001f]/;
const loneSurrogate = /\p{Surrogate}/u;
const simpleEscapes: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};

export class JsonScanner {
  /** Index of the next character to read. */
  at = 0;
  readonly text: string;
  #depth = 0;
  /** Index of the first backslash at or after `at`, or the text's length; most bodies have none. */
  #nextBackslash = -1;

  constructor(text: string) {
    this.text = text;
  }

  /** Skips white space and returns the code of the next character; NaN at the end. */
  peek(): number {
    for (;;) {
      const code = this.text.charCodeAt(this.at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return code;
      this.at++;
    }
  }

  /** Consumes `{` or `[`. */
  open(code: number, expected: string): void {
    if (this.peek() !== code) throw this.unexpected(expected);
    this.at++;
    if (++this.#depth > jsonDepthMax) throw this.error(`nested deeper than ${jsonDepthMax}`);
  }

  /**
   * In an object or array that `close` ends: returns true if there is another member, after
   * consuming the comma before it; returns false after consuming the end.
   */
  more(close: number, first: boolean): boolean {
    const code = this.peek();
    if (code === close) {
      this.at++;
      this.#depth--;
      return false;
    }
    if (first) return true;
    if (code !== 0x2c) throw this.unexpected(`"," or "${String.fromCharCode(close)}"`);
    this.at++;
    if (this.peek() === close) throw this.unexpected('another member after ","');
    return true;
  }

  /** Consumes a member name and the colon after it. */
  name(): string {
    if (this.peek() !== quote) throw this.unexpected('a field name in double quotes');
    const name = this.string();
    if (this.peek() !== 0x3a) throw this.unexpected(`":" after field name ${JSON.stringify(name)}`);
    this.at++;
    return name;
  }

  /** Consumes a string; the next character must be its opening quote. */
  string(): string {
    const start = this.at;
    const raw = this.plainString();
    if (raw === undefined) return this.#escapedString(start);
    if (controlCharacter.test(raw)) {
      this.at = start + 1 + raw.search(controlCharacter);
      throw this.error('control character in a string (write it as an escape)');
    }
    return raw;
  }

  /**
   * Consumes a string without escapes. Does not check for control characters: a reader with a
   * smaller alphabet (base64) rejects them itself. If the string has an escape, consumes nothing
   * and returns undefined.
   */
  plainString(): string | undefined {
    const start = this.at + 1;
    const end = this.text.indexOf('"', start);
    if (this.#nextBackslash < start) {
      const found = this.text.indexOf('\\', start);
      this.#nextBackslash = found < 0 ? this.text.length : found;
    }
    if (end >= 0 && end < this.#nextBackslash) {
      this.at = end + 1;
      return this.text.slice(start, end);
    }
    if (this.#nextBackslash < this.text.length && (end < 0 || this.#nextBackslash < end)) return undefined;
    this.at = this.text.length;
    throw this.error(`string that starts at ${this.#place(start - 1)} is never closed`);
  }

  /**
   * JSON.parse is many times as fast over a long string; what it refuses is read again, for words
   * that say where.
   */
  #escapedString(start: number): string {
    const end = this.#closingQuote(start);
    if (end < 0) return this.#slowString(start);
    let out: string;
    try {
      out = JSON.parse(this.text.slice(start, end + 1)) as string;
    } catch {
      return this.#slowString(start);
    }
    if (loneSurrogate.test(out)) return this.#slowString(start);
    this.at = end + 1;
    return out;
  }

  /**
   * The first quote that is not escaped, which means that an even number of backslashes precedes
   * it.
   */
  #closingQuote(start: number): number {
    for (let end = this.text.indexOf('"', start + 1); end >= 0; end = this.text.indexOf('"', end + 1)) {
      let at = end;
      while (this.text.charCodeAt(at - 1) === 0x5c) at--;
      if ((end - at) % 2 === 0) return end;
    }
    return -1;
  }

  #slowString(start: number): string {
    let out = '';
    let at = start + 1;
    for (;;) {
      const code = this.text.charCodeAt(at);
      this.at = at;
      if (Number.isNaN(code)) throw this.error(`string that starts at ${this.#place(start)} is never closed`);
      if (code < 0x20) throw this.error('control character in a string (write it as an escape)');
      if (code === quote) break;
      if (code !== 0x5c) {
        out += this.text[at++];
        continue;
      }
      const letter = this.text[at + 1] ?? '';
      if (letter === 'u') {
        const digits = this.text.slice(at + 2, at + 6);
        if (!/^[0-9a-fA-F]{4}$/.test(digits)) throw this.error('"\\u" without four hexadecimal digits');
        out += String.fromCharCode(Number.parseInt(digits, 16));
        at += 6;
        continue;
      }
      const character = simpleEscapes[letter];
      if (character === undefined) throw this.error(`unknown escape ${JSON.stringify(`\\${letter}`)} in a string`);
      out += character;
      at += 2;
    }
    if (loneSurrogate.test(out)) {
      this.at = start;
      throw this.error('string with half a surrogate pair');
    }
    this.at++;
    return out;
  }

  /** Consumes a number and returns its text exactly as written. */
  number(): string {
    numberPattern.lastIndex = this.at;
    const match = numberPattern.exec(this.text);
    if (match === null) throw this.unexpected('a value');
    const next = this.text.charCodeAt(this.at + match[0].length);
    // 01, 1.x, 0x10: the pattern stops early, and the next character must not continue a number.
    if (isWordCode(next) || next === 0x2e) throw this.error('malformed number');
    this.at += match[0].length;
    return match[0];
  }

  /** Consumes `true`, `false` or `null` if it comes next. */
  word(word: 'true' | 'false' | 'null'): boolean {
    this.peek();
    if (!this.text.startsWith(word, this.at)) return false;
    if (isWordCode(this.text.charCodeAt(this.at + word.length))) return false;
    this.at += word.length;
    return true;
  }

  /** Consumes any value. Whole numbers of 64 bits beyond the safe range are a bigint. */
  value(): unknown {
    const code = this.peek();
    if (code === quote) return this.string();
    if (code === 0x7b) {
      const fields: [string, unknown][] = [];
      this.open(0x7b, 'an object');
      for (let first = true; this.more(0x7d, first); first = false) fields.push([this.name(), this.value()]);
      return Object.fromEntries(fields);
    }
    if (code === 0x5b) {
      const list: unknown[] = [];
      this.open(0x5b, 'a list');
      for (let first = true; this.more(0x5d, first); first = false) list.push(this.value());
      return list;
    }
    if (this.word('true')) return true;
    if (this.word('false')) return false;
    if (this.word('null')) return null;
    const number = this.number();
    return /^-?\d{16,20}$/.test(number) && !Number.isSafeInteger(Number(number)) ? BigInt(number) : Number(number);
  }

  /** Only white space may follow the document's value. */
  finish(): void {
    if (!Number.isNaN(this.peek())) throw this.unexpected('the end of the input');
  }

  unexpected(expected: string): JsonError {
    return this.error(`expected ${expected}, found ${this.found()}`);
  }

  /** Describes the next token, for error messages. */
  found(): string {
    const code = this.peek();
    if (Number.isNaN(code)) return 'the end of the input';
    if (code === quote) return 'a string';
    if (code === 0x7b) return 'an object';
    if (code === 0x5b) return 'a list';
    wordPattern.lastIndex = this.at;
    const word = wordPattern.exec(this.text);
    return word === null ? JSON.stringify(String.fromCodePoint(this.text.codePointAt(this.at) ?? 0xfffd)) : word[0];
  }

  error(what: string): JsonError {
    return new JsonError(`json: ${this.#place(this.at)}: ${what}`);
  }

  #place(at: number): string {
    const before = this.text.slice(0, at);
    const lineStart = before.lastIndexOf('\n') + 1;
    let line = 1;
    for (let i = before.indexOf('\n'); i >= 0; i = before.indexOf('\n', i + 1)) line++;
    return `line ${line} column ${at - lineStart + 1}`;
  }
}

/** Like JSON.parse, but exact for 64-bit numbers. Throws a JsonError. */
export function parseExactJson(text: string): unknown {
  const scanner = new JsonScanner(text);
  const value = scanner.value();
  scanner.finish();
  return value;
}

function isWordCode(code: number): boolean {
  return (
    (code >= 0x30 && code <= 0x39) || (code >= 0x41 && code <= 0x5a) || (code >= 0x61 && code <= 0x7a) || code === 0x5f
  );
}

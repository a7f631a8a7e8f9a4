// The fields of a head as one text, in the form in which the proxy writes them. Most senders use that
// form too, and the proxy acts on few fields. So the others pass as parts of the text that arrived, and
// are neither taken apart nor joined again. header-fields.ts has the rules for single fields. Pure.

import { assert } from '../../common/runtime/assert.ts';
import { connectionFields, fieldsWhere, type RawHeaders } from './header-fields.ts';

/** `Accept: text/html\r\nVia: \r\n`. A name is a token. A value has no CR, LF or NUL, and no blank at either end. */
export type FieldLines = string;

/** The fields that mean something to the proxy. */
const knownNames = [
  ...connectionFields,
  ...'authorization cdn-loop content-length cookie expect host max-forwards via'.split(' '),
];
const otherLines = new RegExp(`(?:(?!(?:${knownNames.join('|')}):)[^\\n]*\\n)*`, 'iy');
const regularLines = /(?:[!#$%&'*+\-.^_`|~0-9A-Za-z]+: (?![ \t])[^\0\r\n]*(?<![ \t])\r\n)*/y;

/** The known names by their length and first letter. A `Map` would have to hash each name. */
const namesByShape: string[] = new Array(1024).fill('');
const shapeOf = (length: number, firstCode: number): number => (length << 5) | (firstCode & 31);
for (const name of knownNames) {
  const shape = shapeOf(name.length, name.charCodeAt(0));
  assert(namesByShape[shape] === '', 'known names differ in their length or their first letter');
  namesByShape[shape] = name;
}

/** The end of the lines from `start` on that are `FieldLines` as they stand. It stops at an empty value too. */
export function regularEnd(text: string, start: number): number {
  regularLines.lastIndex = start;
  regularLines.test(text);
  return regularLines.lastIndex;
}

export function linesOf(fields: RawHeaders): FieldLines {
  let text = '';
  for (let index = 0; index + 1 < fields.length; index += 2) text += `${fields[index]}: ${fields[index + 1]}\r\n`;
  return text;
}

export function splitLines(lines: FieldLines): RawHeaders {
  const fields: string[] = [];
  for (let start = 0; start < lines.length;) {
    const colon = lines.indexOf(':', start);
    const end = lines.indexOf('\r', colon);
    fields.push(lines.slice(start, colon), lines.slice(colon + 2, end));
    start = end + 2;
  }
  return fields;
}

/** The fields whose name in lower case passes the test. */
export function linesWhere(lines: FieldLines, test: (lowerName: string) => boolean): FieldLines {
  return linesOf(fieldsWhere(splitLines(lines), test));
}

/** The value of the first field with this name, which must be a token. */
export function fieldValue(lines: FieldLines, lowerName: string): string | undefined {
  for (let start = 0; start < lines.length;) {
    const colon = start + lowerName.length;
    const end = lines.indexOf('\r', start);
    const isNamed = colon < end && lines[colon] === ':' && lines.slice(start, colon).toLowerCase() === lowerName;
    if (isNamed) return lines.slice(colon + 2, end);
    start = end + 2;
  }
  return undefined;
}

/**
 * Visits the fields that mean something to the proxy. In `A: 1\r\nTE: gzip\r\nB: 2\r\n`, `next` stops once, at
 * the name `te`. After a `drop` there, `kept` is `A: 1\r\nB: 2\r\n`.
 */
export class KnownFields {
  /** In lower case. */
  name = '';
  value = '';
  readonly #lines: FieldLines;
  /** Where the line of the current field begins, and where the next one does. */
  #start = 0;
  #end = 0;
  /** What is kept of the text before `#editedEnd`. */
  #edited = '';
  #editedEnd = 0;

  constructor(lines: FieldLines) {
    this.#lines = lines;
  }

  /** All fields that were not dropped. */
  get kept(): FieldLines {
    return this.#edited + this.#lines.slice(this.#editedEnd);
  }

  /** Returns false if no such field is left. */
  next(): boolean {
    const lines = this.#lines;
    if (this.#end === lines.length) return false;
    otherLines.lastIndex = this.#end;
    otherLines.test(lines);
    const start = otherLines.lastIndex;
    if (start === lines.length) return false;
    const colon = lines.indexOf(':', start);
    this.#start = start;
    this.#end = lines.indexOf('\n', colon) + 1;
    this.name = namesByShape[shapeOf(colon - start, lines.charCodeAt(start))]!;
    this.value = lines.slice(colon + 2, this.#end - 2);
    return true;
  }

  drop(): void {
    this.#edited += this.#lines.slice(this.#editedEnd, this.#start);
    this.#editedEnd = this.#end;
  }

  /** Gives the current field another value. */
  replace(value: string): void {
    this.drop();
    this.#edited += linesOf([this.#lines.slice(this.#start, this.#start + this.name.length), value]);
  }
}

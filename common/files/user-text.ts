// Turns the bytes of a file that a person wrote into text, however an editor saved it: UTF-8 or
// UTF-16, with or without a byte order mark, with any line ends. Other encodings are refused,
// because nothing says which one it is.

import { isUtf8 } from 'node:buffer';
import { FileProblem } from './file-problem.ts';
import { invisibleNotes } from './invisible-characters.ts';

/**
 * Returns text whose lines end with LF. Throws a FileProblem. In formats with `#` comments, a
 * comment may have any encoding.
 */
export function decodeText(bytes: Buffer, { hasComments = true } = {}): string {
  const text = withPlainLines(fromUtf16(bytes) ?? fromUtf8(bytes, hasComments));
  const nul = text.indexOf('\0');
  if (nul >= 0) throw new FileProblem('has a NUL character, so it is not text in UTF-8 or UTF-16', lineAt(text, nul));
  return text;
}

/** Files that were joined have a byte order mark at the start of each part. */
export function withPlainLines(text: string): string {
  return text.replace(/\r\n?/g, '\n').replace(/^\ufeff/gm, '');
}

export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

/**
 * PEM as OpenSSL reads it. The text between the blocks may have any encoding, and other formats
 * (DER) stay as they are. Throws a FileProblem.
 */
export function decodePem(bytes: Buffer): Buffer {
  const isWide = bytes.includes(Buffer.from('--BEGIN ', 'utf16le'));
  const text = (isWide ? fromUtf16(bytes) : undefined) ?? bytes.toString('latin1').replaceAll('\xef\xbb\xbf', '');
  if (text.includes('-----BEGIN')) refuseInvisible(isWide ? text : Buffer.from(text, 'latin1').toString());
  if (!text.includes('-----BEGIN ')) return bytes;
  const lines = withPlainLines(text).replaceAll('----------BEGIN ', '-----\n-----BEGIN ').split('\n');
  return Buffer.from(`${lines.flatMap((line) => line.trim() || []).join('\n')}\n`, 'latin1');
}

/** Within a block, OpenSSL skips such characters only at the end of a line, and does not name them. */
function refuseInvisible(text: string): void {
  const lines = withPlainLines(text).split('\n');
  const notes = invisibleNotes(lines.map((line) => line.trimEnd()).join('\n'));
  let isInBlock = false;
  for (const [index, line] of notes.size === 0 ? [] : lines.entries()) {
    isInBlock ||= line.includes('-----BEGIN');
    const note = notes.get(index + 1);
    if (isInBlock && note !== undefined && /[^ -~\t][ -~]/.test(line.trimEnd()))
      throw new FileProblem(`is not valid PEM: ${note}`);
    if (line.lastIndexOf('-----END') > line.lastIndexOf('-----BEGIN')) isInBlock = false;
  }
}

/** The bytes with which `text` can be appended to a file that has the bytes `present`. */
export function encodedLike(present: Buffer, text: string): Buffer {
  const order = utf16Order(present);
  const bytes = Buffer.from(text, order === undefined ? 'utf8' : 'utf16le');
  return order === 'big' ? bytes.swap16() : bytes;
}

/** Without a byte order mark, UTF-16 shows in its first character, which is ASCII in our files. */
function utf16Order([first, second]: Buffer): 'little' | 'big' | undefined {
  if (second === undefined) return undefined;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'little';
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'big' : undefined;
}

function fromUtf16(bytes: Buffer): string | undefined {
  const order = utf16Order(bytes);
  if (order === undefined) return undefined;
  try {
    const units = order === 'big' ? Buffer.from(bytes).swap16() : bytes;
    return new TextDecoder('utf-16le', { fatal: true }).decode(units);
  } catch {
    throw new FileProblem('begins as UTF-16, but does not go on like that; save it as UTF-8');
  }
}

function fromUtf8(bytes: Buffer, hasComments: boolean): string {
  if (isUtf8(bytes)) return bytes.toString();
  const lines = withPlainLines(bytes.toString('latin1')).split('\n');
  const wrong = lines.findIndex((line) => !isUtf8(Buffer.from(hasComments ? withoutComment(line) : line, 'latin1')));
  if (wrong < 0) return bytes.toString();
  throw new FileProblem('is not UTF-8 (perhaps Latin-1 or Windows-1252); save it as UTF-8', wrong + 1);
}

/** After a quote or `=`, a `#` may be part of a value. */
function withoutComment(line: string): string {
  const start = line.search(/["'=]|(?:^|\s)#/);
  return start < 0 || /["'=]/.test(line[start]!) ? line : line.slice(0, start);
}

// Adapter: the one way in for files that people write. It reads no more than the limit, also from a pipe or a
// device, and takes UTF-8, or UTF-16 with a byte order mark. Errors are the system's, or a FileProblem.

import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { attempt } from '../runtime/attempt.ts';
import { formatSize } from '../runtime/units.ts';
import { FileProblem } from './file-problem.ts';
import { refuseInvisible } from './invisible-characters.ts';

export const userFileBytesMax = 1024 * 1024;
const chunkBytes = 64 * 1024;

export function readUserBytes(path: string, bytesMax = userFileBytesMax): Buffer {
  using stack = new DisposableStack();
  const file = stack.adopt(openSync(path, 'r'), closeSync);
  const chunks: Buffer[] = [];
  const chunk = Buffer.allocUnsafe(chunkBytes);
  for (let total = 0; total <= bytesMax;) {
    const count = readSync(file, chunk);
    if (count === 0) break;
    chunks.push(Buffer.from(chunk.subarray(0, count)));
    total += count;
  }
  return joined(chunks, bytesMax);
}

export async function readUserBytesLater(path: string, bytesMax = userFileBytesMax): Promise<Buffer> {
  return joined(await Array.fromAsync<Buffer>(createReadStream(path, { end: bytesMax })), bytesMax);
}

export function readUserText(path: string): string {
  return decodeSettings(readUserBytes(path));
}

export async function readUserTextLater(path: string): Promise<string> {
  return decodeSettings(await readUserBytesLater(path));
}

/** A password or another secret: the first line, with its blanks. */
export function readSecretLine(path: string): string {
  return decodeText(readUserBytes(path)).split('\n', 1)[0]!;
}

/** Its lines end with LF. */
export function decodeText(bytes: Buffer): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  const text = attempt(() => new TextDecoder(encoding, { fatal: true }).decode(bytes));
  if (text === undefined && encoding !== 'utf-8') throw new FileProblem('is damaged UTF-16; save it as UTF-8');
  if (text === undefined) {
    const line = bytes.toString().split('\ufffd', 1)[0]!.split('\n').length;
    throw new FileProblem('is not UTF-8 (perhaps Latin-1 or Windows-1252); save it as UTF-8', line);
  }
  if (text.includes('\0')) {
    throw new FileProblem(
      'has a NUL character (perhaps UTF-32, or UTF-16 without a byte order mark); save it as UTF-8',
    );
  }
  // Files that were joined have a byte order mark at the start of each part.
  return text.replace(/\r\n?/g, '\n').replace(/^\ufeff/gm, '');
}

/** For definitions and settings, in which a character that nobody sees would change the meaning. */
export function decodeSettings(bytes: Buffer): string {
  const text = decodeText(bytes);
  refuseInvisible(text);
  return text;
}

/** OpenSSL takes bytes, also DER, and skips what stands between the blocks. It does not know UTF-16. */
export function decodePem(bytes: Buffer): Buffer {
  return hasByteOrderMark(bytes) ? Buffer.from(decodeText(bytes)) : bytes;
}

export function hasByteOrderMark(bytes: Buffer): boolean {
  return getBOMEncoding(bytes) !== null;
}

function joined(chunks: readonly Buffer[], bytesMax: number): Buffer {
  const bytes = Buffer.concat(chunks);
  if (bytes.length > bytesMax) throw new FileProblem(`is larger than ${bytesMax} bytes (${formatSize(bytesMax)})`);
  return bytes;
}

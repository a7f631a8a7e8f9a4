// Adapter: the one way in for files that people write. It reads no more than the limit, also from a
// pipe or a device, whose size is not known. Errors are the system's, or a FileProblem.

import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import { formatSize } from '../runtime/units.ts';
import { FileProblem } from './file-problem.ts';
import { decodeText } from './user-text.ts';

export const userFileBytesMax = 1024 * 1024;
const chunkBytes = 64 * 1024;

export function readUserBytes(path: string, bytesMax = userFileBytesMax): Buffer {
  const file = openSync(path, 'r');
  try {
    const chunks: Buffer[] = [];
    const chunk = Buffer.allocUnsafe(chunkBytes);
    for (let total = 0; total <= bytesMax;) {
      const count = readSync(file, chunk);
      if (count === 0) break;
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      total += count;
    }
    return joined(chunks, bytesMax);
  } finally {
    closeSync(file);
  }
}

export async function readUserBytesLater(path: string, bytesMax = userFileBytesMax): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of createReadStream(path, { end: bytesMax })) chunks.push(chunk as Buffer);
  return joined(chunks, bytesMax);
}

export function readUserText(path: string): string {
  return decodeText(readUserBytes(path));
}

export async function readUserTextLater(path: string): Promise<string> {
  return decodeText(await readUserBytesLater(path));
}

/** A password or another secret: the first line, with its blanks. */
export function readSecretLine(path: string): string {
  return decodeText(readUserBytes(path), { hasComments: false }).split('\n', 1)[0]!;
}

function joined(chunks: readonly Buffer[], bytesMax: number): Buffer {
  const bytes = Buffer.concat(chunks);
  if (bytes.length > bytesMax) throw new FileProblem(`is larger than ${bytesMax} bytes (${formatSize(bytesMax)})`);
  return bytes;
}

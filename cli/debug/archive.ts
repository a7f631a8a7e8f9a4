// Adapter: writes text files into a new tar.gz (POSIX ustar) that only its owner can read. Short ASCII names
// in one folder need no more than these few fields, so the program carries no library for it.

import { open, rm } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';

const blockBytes = 512;

/** Names have at most 100 bytes. Rejects with the system's error, which is EEXIST if anything is at `path`. */
export async function writeArchive(path: string, files: ReadonlyMap<string, string>, nowMs: number): Promise<void> {
  const blocks = [...files].flatMap(([name, text]) => {
    const content = Buffer.from(text);
    return [headerOf(name, content.length, nowMs), content, Buffer.alloc(-content.length & (blockBytes - 1))];
  });
  const file = await open(path, 'wx', 0o600);
  try {
    await file.writeFile(gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)])));
  } catch (error) {
    await rm(path);
    throw error;
  } finally {
    await file.close();
  }
}

function headerOf(name: string, bytes: number, nowMs: number): Buffer {
  const octal = (value: number, width: number): string => `${value.toString(8).padStart(width - 1, '0')}\0`;
  const header = Buffer.alloc(blockBytes);
  header.write(name, 0, 100);
  // Mode, owner, group, size, time, blanks in the place of the checksum, and the type of a regular file.
  const numbers = [octal(0o600, 8), octal(0, 8), octal(0, 8), octal(bytes, 12), octal(Math.floor(nowMs / 1000), 12)];
  header.write(`${numbers.join('')}${' '.repeat(8)}0`, 100);
  header.write('ustar\x0000', 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 7), 148);
  return header;
}

// Adapter: writes text files into a new tar.gz that only its owner can read.

import { open, rm } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';

/** Rejects with the system's error, which is EEXIST if anything is at `path`. */
export async function writeArchive(path: string, files: ReadonlyMap<string, string>, nowMs: number): Promise<void> {
  const tar = (await import('tar-stream')).default.pack();
  for (const [name, text] of files) tar.entry({ name, mode: 0o600, mtime: new Date(nowMs) }, text);
  tar.finalize();
  const bytes = gzipSync(await buffer(tar));
  await using file = await open(path, 'wx', 0o600);
  try {
    await file.writeFile(bytes);
  } catch (error) {
    await rm(path);
    throw error;
  }
}

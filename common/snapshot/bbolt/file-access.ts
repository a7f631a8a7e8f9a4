// RandomAccess for a file on disk.

import { open } from 'node:fs/promises';
import type { RandomAccess } from './random-access.ts';

/** Opens the file for reading. Rejects with the system's error, which names the file. */
export async function openFileAccess(path: string): Promise<RandomAccess & AsyncDisposable> {
  const handle = await open(path, 'r').catch((error: NodeJS.ErrnoException) => {
    // The message that Go prints, and so etcd's tools.
    throw error.code === 'ENOENT' ? new Error(`open ${path}: no such file or directory`, { cause: error }) : error;
  });
  try {
    const stat = await handle.stat();
    if (!stat.isFile()) throw new Error(`${path} is not a file`);
    return {
      name: path,
      size: stat.size,
      async read(position, length) {
        const bytes = Buffer.allocUnsafe(length);
        let done = 0;
        while (done < length) {
          const { bytesRead } = await handle.read(bytes, done, length - done, position + done);
          if (bytesRead === 0) throw new Error(`${path} ended unexpectedly at byte ${position + done}`);
          done += bytesRead;
        }
        return bytes;
      },
      [Symbol.asyncDispose]: () => handle.close(),
    };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

// A spool on disk. The file is unlinked as soon as it is open, so that the system frees the space
// however the process ends. If a crash comes between the two steps, the next start removes the
// file.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { Spool } from './spool.ts';

let opened = 0;

/** Whether the name is that of a leftover spool file, which may be removed at start. */
export function isSpoolFile(name: string): boolean {
  return /^spool-\d+\.tmp$/.test(name);
}

/** Opens a spool in a directory that no other process uses. */
export async function openSpoolFile(directory: string): Promise<Spool> {
  const file = path.join(directory, `spool-${opened++}.tmp`);
  const handle = await fs.open(file, 'w+', 0o600);
  try {
    await fs.rm(file, { force: true });
  } catch (error) {
    await handle.close();
    throw error;
  }
  return {
    async write(position, bytes) {
      for (let done = 0; done < bytes.length;) {
        const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, position + done);
        done += bytesWritten;
      }
    },
    async read(position, length) {
      const bytes = Buffer.allocUnsafeSlow(length);
      for (let done = 0; done < length;) {
        const { bytesRead } = await handle.read(bytes, done, length - done, position + done);
        if (bytesRead === 0) throw new Error(`${file} ends at byte ${position + done}`);
        done += bytesRead;
      }
      return bytes;
    },
    close: () => handle.close(),
  };
}

// A file that is being downloaded. It has a temporary name until it is complete and on disk, as
// with etcdctl.

import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDirectory } from '../../common/runtime/disk/durable-files.ts';

export interface Download {
  /** Appends to what was written before. */
  write(bytes: Buffer): Promise<void>;
  /** Moves the file to its final name, durably. */
  complete(): Promise<void>;
  discard(): Promise<void>;
}

/** Creates `<path>.part`, replacing any existing file. */
export async function beginDownload(path: string): Promise<Download> {
  const part = `${path}.part`;
  const handle = await open(part, 'w', 0o600).catch((error: Error) => {
    throw new Error(`could not open ${part} (${error.message})`, { cause: error });
  });
  let position = 0;
  return {
    async write(bytes) {
      for (let done = 0; done < bytes.length;) {
        const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, position);
        done += bytesWritten;
        position += bytesWritten;
      }
    },
    async complete() {
      await handle.sync();
      await handle.close();
      await rename(part, path);
      await syncDirectory(dirname(path));
    },
    async discard() {
      await handle.close();
      await rm(part, { force: true });
    },
  };
}

/** False after any error, which creating the file then reports. */
export async function isDirectory(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isDirectory() === true;
}

// Adapter: the file system as a Disk.

import { constants } from 'node:fs';
import { open, readdir, readFile, stat } from 'node:fs/promises';
import { dataHome } from './data-home.ts';
import type { Disk } from './disk.ts';
import { makeDirectory, removeFile, replaceFile } from './durable-files.ts';

export const realDisk: Disk = {
  read: (path) => readFile(path),
  replace: replaceFile,
  remove: removeFile,
  makeDirectory,
  list: (directory) => readdir(directory),
  inode: async (path) => (await stat(path)).ino,
  async open(path) {
    const file = await open(path, constants.O_RDWR | (constants.O_DSYNC ?? constants.O_SYNC));
    return {
      inode: (await file.stat()).ino,
      read: async (target, position) => void (await file.read(target, 0, target.length, position)),
      write: async (bytes, position) => (await file.write(bytes, 0, bytes.length, position)).bytesWritten,
      close: () => file.close(),
    };
  },
  home: dataHome,
};

// The files of a host's data directory, as agent and catalog use them. `real-disk.ts` is the file
// system; the simulator has one that fills up, breaks and loses power. Methods reject with Node's
// errors, which have a `code`.

import type { DataHome } from './data-home.ts';

export interface Disk {
  read(path: string): Promise<Buffer>;
  /** Atomic and durable. */
  replace(path: string, content: string | Uint8Array): Promise<void>;
  /** Durable; does nothing if there is no such file. */
  remove(path: string): Promise<void>;
  /** Like mkdir -p; durable. */
  makeDirectory(path: string): Promise<void>;
  list(directory: string): Promise<readonly string[]>;
  /** Another number after the file was replaced. */
  inode(path: string): Promise<number>;
  /** Opens an existing file for changes in place. */
  open(path: string): Promise<DiskFile>;
  home(directory: string): Promise<DataHome>;
}

export interface DiskFile {
  readonly inode: number;
  /** Fills `target` as far as the file reaches. */
  read(target: Buffer, position: number): Promise<void>;
  /** Resolves, when they are durable, with the number of bytes written: on a full disk, not all. */
  write(bytes: Buffer, position: number): Promise<number>;
  close(): Promise<void>;
}

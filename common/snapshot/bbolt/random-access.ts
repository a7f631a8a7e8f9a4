// Reads a file at any position. The page reader asks for one page at a time; most files are read
// nearly in order, so this reads larger windows: most of the time would otherwise be spent on a
// read per page.

import { dropOldest } from '../../runtime/drop-oldest.ts';

export interface RandomAccess {
  /** The file's name, for errors. */
  readonly name: string;
  /** The file's size in bytes. */
  readonly size: number;
  /**
   * Returns exactly `length` bytes; rejects if there are fewer. The caller must not modify the
   * buffer.
   */
  read(position: number, length: number): Promise<Buffer>;
}

const windowBytes = 64 * 1024;
/** 4 MiB in total. */
const windowsMax = 64;

/** Keeps the most recently used windows in memory. */
export function windowed(source: RandomAccess): RandomAccess {
  const windows = new Map<number, Buffer>();
  const windowAt = async (index: number): Promise<Buffer> => {
    let window = windows.get(index);
    if (window === undefined) {
      const from = index * windowBytes;
      window = await source.read(from, Math.min(windowBytes, source.size - from));
      dropOldest(windows, windowsMax - 1);
    } else {
      windows.delete(index);
    }
    windows.set(index, window);
    return window;
  };
  return {
    name: source.name,
    size: source.size,
    async read(position, length) {
      const index = Math.floor(position / windowBytes);
      const offset = position - index * windowBytes;
      if (offset + length > windowBytes || position + length > source.size) return source.read(position, length);
      return (await windowAt(index)).subarray(offset, offset + length);
    },
  };
}

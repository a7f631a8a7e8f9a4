// Adapter: the memory of this process, for free-memory.ts. Only glibc has malloc_trim(3), so with any other
// C library, and without koffi, nothing is returned.

import { loadCLibrary } from './c-library.ts';
import type { ProcessMemory } from './free-memory.ts';

type Trim = (keptBytes: number) => number;

let trim: Promise<Trim | undefined> | undefined;

export const processMemory: ProcessMemory = {
  residentBytes: () => process.memoryUsage.rss(),
  busyMs: () => performance.eventLoopUtilization().active,
  async returnFree() {
    trim ??= loadCLibrary()
      .then((library) => library?.call<Trim>('int malloc_trim(size_t)'))
      .catch(() => undefined); // the library lacks the function
    (await trim)?.(0);
  },
};

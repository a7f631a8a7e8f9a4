// Adapter: the memory of this process, for free-memory.ts. Only glibc has malloc_trim(3).
//
// From JavaScript, Node.js can only collect a heap in one pause, of a tenth of a second or more. So this uses
// `v8::Isolate::MemoryPressureNotification` (v8-isolate.h), which Node.js exports for addons. The level
// kModerate begins an incremental collection that also returns pages to the system.

import { performance } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { attempt } from '../runtime/attempt.ts';
import type { ProcessMemory } from '../runtime/process/free-memory.ts';
import { type CLibrary, loadCLibrary } from './c-library.ts';

/** The names that C++ compilers give these functions. */
const currentIsolate = 'void *_ZN2v87Isolate10GetCurrentEv()';
const notifyOfPressure = 'void _ZN2v87Isolate26MemoryPressureNotificationENS_19MemoryPressureLevelE(void *, int)';
const moderate = 1;

type Notify = { async(isolate: unknown, level: number, done: (error: Error | null) => void): void };

let calls: Promise<ReturnType<typeof callsOf> | undefined> | undefined;

/** Each is undefined if the process lacks the function. */
function callsOf({ call }: CLibrary) {
  const trim = attempt(() => call<(keptBytes: number) => number>('int malloc_trim(size_t)'));
  const beginCollection = attempt(() => {
    const [isolate, notify] = [call<() => unknown>(currentIsolate)(), call<Notify>(notifyOfPressure)];
    // From another thread, which V8 allows. In this one, it would begin on the stack of koffi.
    return () => promisify(notify.async)(isolate, moderate);
  });
  return { trim, beginCollection };
}

function loadCalls(): NonNullable<typeof calls> {
  calls ??= loadCLibrary().then((library) => library && callsOf(library));
  return calls;
}

export const processMemory: ProcessMemory = {
  residentBytes: () => process.memoryUsage.rss(),
  heapBytes: () => process.memoryUsage().heapTotal,
  busyMs: () => performance.eventLoopUtilization().active,
  beginCollection: async () => (await loadCalls())?.beginCollection?.(),
  trim: async () => void (await loadCalls())?.trim?.(0),
};

// Frees the memory that is left over from starting: source text, files that were read, and the
// young generation at its largest. V8 would free it only after minutes of inactivity, or when it
// needs the space. Blocks the process (a tenth of a second for a heap of 50 MB), so call it before
// the process reports that it is ready.

import { Session } from 'node:inspector';

/**
 * Does nothing if Node was built without the inspector, which is the only way to do this without a
 * flag.
 */
export async function collectGarbage(): Promise<void> {
  if (!process.features.inspector) return;
  const session = new Session();
  session.connect();
  await new Promise<void>((resolve, reject) => {
    session.post('HeapProfiler.collectGarbage', (error) => (error === null ? resolve() : reject(error)));
  });
  session.disconnect();
}

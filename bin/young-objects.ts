// Adapter: keeps V8 from allocating the objects of requests in the old generation, and from collecting that too often.
//
// V8 does the first for good at a place in the code whose objects have survived a few collections
// ("pretenuring"), which happens by chance while a busy process warms up. From then on, dead old
// objects keep parts of each request alive: on the HTTP port, a collection took 6 ms instead of 1.5.
// NODE_OPTIONS does not accept this flag. It only switches a heuristic off, so it may be set late.

import { setFlagsFromString } from 'node:v8';

/** Call it when the role's modules are loaded: other flags make Node compile its own ones again. */
export function allocateYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * For a core node. Node.js 24 collects the whole heap whenever it has grown by a tenth, which takes a quarter of
 * the time in a burst. V8 reads this flag after each collection.
 */
export function growHeapSteadily(): void {
  if (Number.parseInt(process.versions.node, 10) >= 24) setFlagsFromString('--heap-growing-percent=40');
}

// Adapter: keeps V8 from allocating the objects of requests in the old generation.
//
// V8 does that for good at a place in the code whose objects have survived a few collections
// ("pretenuring"), which happens by chance while a busy process warms up. From then on, dead old
// objects keep parts of each request alive: on the HTTP port, a collection took 6 ms instead of 1.5.
// NODE_OPTIONS does not accept this flag. It only switches a heuristic off, so it may be set late.

import { setFlagsFromString } from 'node:v8';

/** Call it when the role's modules are loaded: other flags make Node compile its own ones again. */
export function allocateYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

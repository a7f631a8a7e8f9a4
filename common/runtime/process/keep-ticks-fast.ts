// Keeps `process.nextTick` fast, which Node's streams call for every read and write.
//
// A full garbage collection frees V8's hidden classes of the objects that stand for ticks, because none is alive
// then. After that has happened twice, V8 builds each of them in its slowest way: a tick takes up to half as long
// again. One object that stays alive prevents it. If Node or V8 change, this only has no effect.

import { createHook } from 'node:async_hooks';

const kept: object[] = [];

/** Call this early, and once. */
export function keepTicksFast(): void {
  const hook = createHook({ init: (_id, _type, _trigger, resource) => void kept.push(resource) }).enable();
  process.nextTick(() => {});
  hook.disable();
}

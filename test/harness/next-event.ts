// Waiting for an event, with a deadline. Without one, a lost event stalls its file until ava gives up
// on all files that are running. test/waits.test.ts forbids the bare forms.

import { type EventEmitter, once } from 'node:events';
import { deadlineMs } from './eventually.ts';

// Some tests replace the global timers with Node's mocks.
const { setTimeout, clearTimeout } = globalThis;

/**
 * Listens at once, and resolves with the arguments of the next such event. Rejects at an `error`
 * event and at the deadline. An event can pass during any `await`, so call this before the action
 * that causes the event, or in the same turn.
 */
export function nextEvent(emitter: EventEmitter, name: string, withinMs?: number): ReturnType<typeof once> {
  return inTime(`the event "${name}" of a ${emitter.constructor.name}`, once(emitter, name), withinMs);
}

/** Settles like `promise`, or rejects at the deadline with `what` and the caller's stack. */
export function inTime<T>(what: string, promise: Promise<T>, withinMs: number = deadlineMs): Promise<T> {
  const late = new Error(`not within ${withinMs} ms: ${what}`);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, withinMs, late).unref();
    void promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

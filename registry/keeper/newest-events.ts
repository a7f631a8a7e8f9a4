// The newest event of each key that the keeper's watch has delivered, for as long as a task still
// works on older ones. The store cannot compare a key that is deleted, so only this shows a task
// that the change before it has been overtaken.

import type { Event } from '../../common/wire/api/generated/messages.ts';

export class NewestEvents {
  /** In the order of their revisions. */
  readonly #events = new Map<string, Event>();

  add(event: Event): void {
    const key = event.kv?.key.toString() ?? '';
    this.#events.delete(key);
    this.#events.set(key, event);
  }

  /** Undefined if the key has not changed after `revision`. */
  after(key: string, revision: number): Event | undefined {
    const event = this.#events.get(key);
    return event !== undefined && revisionOf(event) > revision ? event : undefined;
  }

  forgetUpTo(revision: number): void {
    for (const [key, event] of this.#events) {
      if (revisionOf(event) > revision) return;
      this.#events.delete(key);
    }
  }
}

export function revisionOf({ kv }: Event): number {
  return kv?.modRevision ?? 0;
}

// Every change of the store, in its true order. It watches all members from inside, so no fault
// delays it, and it knows each revision before any client does.

import * as m from '../../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../../common/wire/api/generated/service.ts';
import { callFrom } from '../../caller.ts';

const call = callFrom('observer');

export interface StoreChange {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
}

export class StoreLog {
  readonly listeners: ((revision: number, changes: readonly StoreChange[]) => void)[] = [];
  #revision = 0;

  /** Follows a member until its process ends. */
  follow(service: Service): void {
    const from = (startRevision: number): void => {
      const createRequest = m.WatchCreateRequest.create({ key: Buffer.of(0), rangeEnd: Buffer.of(0), startRevision });
      watch.message(m.WatchRequest.create({ createRequest }));
    };
    const watch = service.watch(call, {
      writable: true,
      send: ({ compactRevision, events }) => {
        this.#take(events);
        // What is compacted has been applied, so the log has seen it.
        if (compactRevision > 0) queueMicrotask(() => from(compactRevision));
        return true;
      },
      onDrain: () => {},
      end: () => {},
      fail: () => {},
    });
    from(this.#revision + 1);
  }

  #take(events: readonly m.Event[]): void {
    for (const event of events) {
      const revision = event.kv!.modRevision;
      if (revision <= this.#revision) continue;
      this.#revision = revision;
      const changes = events
        .filter(({ kv }) => kv!.modRevision === revision)
        .map(({ type, kv }) => ({
          key: kv!.key.toString(),
          value: type === m.EventEventType.PUT ? kv!.value.toString() : undefined,
        }));
      for (const listener of this.listeners) listener(revision, changes);
    }
  }
}

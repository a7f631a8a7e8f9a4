// The registry as the core has it at this instant, for the invariants. It watches every member from
// inside, so no fault delays it, and it knows each revision before any reader or keeper does. Only after a
// revision with many events must its watch catch up like any other, and a reader may be faster.

import { copyOfEvent } from '../../../common/client/watch/event-copy.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { changesOf, type RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { keeperRecord, progressOf, progressRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { registryRange } from '../../../registry/records/layouts/key-layout.ts';
import { callFrom } from '../caller.ts';

const call = callFrom('observer');

export class StoreView {
  readonly keys = new Map<string, m.KeyValue>();
  /** The latest revision that has changed the registry. */
  revision = 0;
  /** The name of the keeper's process. */
  keeper: string | undefined;
  /** The revision up to which the keeper says that it has decided. */
  progress = 0;
  /** Called after each such revision, with its events and what they mean for instances and nodes. */
  onRevision: (changes: readonly RegistryChange[], events: readonly m.Event[]) => void = () => {};
  #isRead = true;

  /** Follows a member until its process ends. */
  follow(service: Service): void {
    if (!this.#isRead) void this.#read(service);
    const from = (startRevision: number): void => {
      const createRequest = m.WatchCreateRequest.create({ ...registryRange(), startRevision, prevKv: true });
      watch.message(m.WatchRequest.create({ createRequest }));
    };
    const watch = service.watch(call, {
      writable: true,
      send: ({ compactRevision, events }) => {
        this.#take(events);
        // What is compacted has been applied, so the view has seen it.
        if (compactRevision > 0) queueMicrotask(() => from(compactRevision));
        return true;
      },
      onDrain: () => {},
      end: () => {},
      fail: () => {},
    });
    from(this.revision + 1);
  }

  /** The core starts again from a backup. Its keys are read from the first member that opens. */
  restore(revision: number): void {
    this.keys.clear();
    this.revision = revision;
    this.#isRead = false;
    this.#readKeeper();
  }

  async #read(service: Service): Promise<void> {
    this.#isRead = true;
    const request = m.RangeRequest.create({ ...registryRange(), serializable: true });
    for (const kv of (await service.range(request, call)).kvs) {
      this.keys.set(kv.key.toString(), copyOfEvent(m.Event.create({ kv })).kv!);
    }
    this.#readKeeper();
  }

  #readKeeper(): void {
    const [keeper, progress] = [this.keys.get(keeperRecord.key()), this.keys.get(progressRecord.key())];
    this.keeper = keeper && (JSON.parse(keeper.value.toString()) as { name: string }).name;
    this.progress = progress === undefined ? 0 : progressOf(progress.value);
  }

  #take(all: readonly m.Event[]): void {
    for (const { kv } of all) {
      const revision = kv!.modRevision;
      if (revision <= this.revision) continue;
      this.revision = revision;
      const events = all.filter((event) => event.kv!.modRevision === revision).map(copyOfEvent);
      for (const { type, kv } of events) {
        if (type === m.EventEventType.PUT) this.keys.set(kv!.key.toString(), kv!);
        else this.keys.delete(kv!.key.toString());
      }
      this.#readKeeper();
      this.onRevision(changesOf(events), events);
    }
  }
}

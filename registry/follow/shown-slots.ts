// What the catalog has of one followed service, and the events that take it there. followed-service.ts and
// slot-doubts.ts decide when a slot changes.

import * as m from '../../common/wire/api/generated/messages.ts';
import { deletion } from '../catalog/silent-instances.ts';
import { drainedPrefix } from '../records/drains/drained-instances.ts';
import { servicePrefix } from '../records/layouts/key-layout.ts';
import { heldPrefix } from '../records/leases/held-record.ts';

/** The end of a key, as bytes in latin1. */
export type Slot = string;

export class ShownSlots {
  readonly prefixes: Readonly<Record<'instances' | 'held' | 'marks', Buffer>>;
  readonly #records = new Map<Slot, m.KeyValue>();
  readonly #marks = new Map<Slot, m.KeyValue>();
  /** The record of an instance, or its held record. */
  readonly records: ReadonlyMap<Slot, m.KeyValue> = this.#records;
  readonly marks: ReadonlyMap<Slot, m.KeyValue> = this.#marks;
  readonly #events: m.Event[] = [];

  constructor({ name, prefix }: { readonly name: string; readonly prefix: string }) {
    const of = (kind: typeof servicePrefix): Buffer => Buffer.from(kind(name, prefix));
    this.prefixes = { instances: of(servicePrefix), held: of(heldPrefix), marks: of(drainedPrefix) };
  }

  /** A mark comes before its instance and goes after it, so a drained one is never returned. */
  set(slot: Slot, kv: m.KeyValue | undefined, mark: m.KeyValue | undefined, revision = 0): void {
    const { instances, marks } = this.prefixes;
    const change = (all: Map<Slot, m.KeyValue>, prefix: Buffer, next: m.KeyValue | undefined): void => {
      if (next === undefined) {
        if (all.delete(slot)) this.#events.push(deletion(keyOf(prefix, slot), revision));
      } else if (!isSame(all.get(slot), next)) {
        all.set(slot, next);
        this.#events.push(m.Event.create({ type: m.EventEventType.PUT, kv: next }));
      }
    };
    if (mark !== undefined) change(this.#marks, marks, mark);
    change(this.#records, instances, kv);
    if (mark === undefined) change(this.#marks, marks, mark);
  }

  /** Passes on other events, in order with those of the slots. */
  announce(events: readonly m.Event[]): void {
    this.#events.push(...events);
  }

  /** Returns the events since the last call. */
  takeEvents(): readonly m.Event[] {
    return this.#events.splice(0);
  }
}

export function keyOf(prefix: Buffer, slot: Slot): Buffer {
  return Buffer.concat([prefix, Buffer.from(slot, 'latin1')]);
}

/** After a restore, a revision may stand for another value. */
function isSame(known: m.KeyValue | undefined, kv: m.KeyValue): boolean {
  return known?.modRevision === kv.modRevision && known.key.equals(kv.key) && known.value.equals(kv.value);
}

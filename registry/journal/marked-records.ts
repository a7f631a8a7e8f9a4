// Reads the instances whose drains begin or end. A mark is a key of its own, so its event does not say
// how the instance is doing, and the journal keeps no copy of the registry.

import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { type Event, EventEventType, type KeyValue, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import { keyOfDrained } from '../records/drains/drained-instances.ts';

/** By the event of a mark: the record of its instance just before. Absent if there was none. */
export type MarkedRecords = ReadonlyMap<Event, KeyValue>;

/** The key of the instance whose drain the event begins or ends. */
export function markedKey({ kv, prevKv, type }: Event, prefix?: string): string | undefined {
  return type === EventEventType.PUT && prevKv !== undefined ? undefined : keyOfDrained(String(kv?.key), prefix);
}

export async function readMarkedRecords(
  { call, service }: { readonly service: Pick<Service, 'txn'>; call(): Call },
  events: readonly Event[],
  prefix?: string,
): Promise<MarkedRecords> {
  const records = new Map<Event, KeyValue>();
  for (const part of callsOf(events.filter((event) => markedKey(event, prefix) !== undefined))) {
    const read = (revisionOf: (event: Event) => number) => {
      const success = part.map((it) => get({ key: Buffer.from(markedKey(it, prefix)!), revision: revisionOf(it) }));
      return service.txn(TxnRequest.create({ success }), call());
    };
    // After a compaction, the present is the closest that is known.
    const { responses } =
      (await unless(['compacted'], () => read(({ kv }) => kv!.modRevision - 1))) ?? (await read(() => 0));
    for (const [at, { responseRange }] of responses.entries()) {
      if (responseRange?.kvs[0] !== undefined) records.set(part[at]!, responseRange.kvs[0]);
    }
  }
  return records;
}

// Writes an event, and deletes the oldest ones beyond the limit. Each writer deletes only what is too old in
// its own view, so writers need not wait for each other, and the next one finishes what another has left.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import { eventsPrefix } from '../../registry/model/key-kinds.ts';
import { eventKey, type FiredEvent, parseEvent, type UserEvent } from './event-record.ts';

/** As many as an agent of Consul keeps. */
export const eventsMax = 256;
const timeoutMs = 5_000;
/** Within etcd's limit for the operations of a transaction. */
const removalsMax = 100;

/** `bits` are random. Rejects with the error of the cluster; the event may then have been written. */
export async function fireEvent(service: Service, event: UserEvent, bits: bigint): Promise<FiredEvent> {
  const [key, value] = [eventKey(bits), JSON.stringify(event)];
  const all = get({ ...prefixRange(eventsPrefix), keysOnly: true });
  const request = TxnRequest.create({ success: [put(key, value), all] });
  const { header, responses } = await service.txn(request, outgoingCall({ timeoutMs }));
  const newestFirst = responses[1]!.responseRange!.kvs.toSorted((a, b) => b.modRevision - a.modRevision);
  const success = newestFirst
    .slice(eventsMax)
    .slice(-removalsMax)
    .map((kv) => remove(kv.key));
  if (success.length > 0) {
    // The event is written, and the next one deletes what stays.
    await Promise.resolve(service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }))).catch(() => {});
  }
  return parseEvent(key, value, header!.revision)!;
}

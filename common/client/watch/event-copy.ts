// Copies of keys and events with bytes of their own. In a message from the network, the bytes are
// views of the receive buffer: to keep one key would keep the whole buffer in memory.

import { Event, type KeyValue } from '../../wire/api/generated/messages.ts';

export function copyOfKeyValue(kv: KeyValue): KeyValue {
  return { ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) };
}

export function copyOfEvent(event: Event): Event {
  return Event.create({
    type: event.type,
    ...(event.kv === undefined ? {} : { kv: copyOfKeyValue(event.kv) }),
    ...(event.prevKv === undefined ? {} : { prevKv: copyOfKeyValue(event.prevKv) }),
  });
}

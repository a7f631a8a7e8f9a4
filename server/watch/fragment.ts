// Splits the events of one response so that no part exceeds the request limit
// (WatchCreateRequest.fragment).

import { Event } from '../../common/wire/api/generated/messages.ts';
import { delimitedSize } from '../../common/wire/protobuf/wire.ts';

/** Largest size of a response without its events: header (four numbers), watch id, flags. */
const answerOverheadBytes = 64;

/** Returns at least one part. Each has at least one event, so a single huge event is not split. */
export function splitEvents(events: readonly Event[], bytesMax: number): Event[][] {
  const parts: Event[][] = [];
  let part: Event[] = [];
  let bytes = answerOverheadBytes;
  for (const event of events) {
    // The size in the response, including its one-byte tag and its length.
    const size = 1 + delimitedSize(Event.size(event));
    if (part.length > 0 && bytes + size > bytesMax) {
      parts.push(part);
      part = [];
      bytes = answerOverheadBytes;
    }
    part.push(event);
    bytes += size;
  }
  parts.push(part);
  return parts;
}

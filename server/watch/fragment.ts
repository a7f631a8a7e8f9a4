// Splits the events of one response so that no part exceeds the request limit
// (WatchCreateRequest.fragment).

import { Event } from '../../common/wire/api/generated/messages.ts';
import { delimitedSize } from '../../common/wire/protobuf/wire.ts';

/** Largest size of a response without its events: header (four numbers), watch id, flags. */
const answerOverheadBytes = 64;

export class Fragments {
  /** Each has at least one event, so a single huge event is not split. */
  readonly parts: Event[][] = [];
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(event: Event): void {
    // The size in the response, including its one-byte tag and its length.
    const size = 1 + delimitedSize(Event.size(event));
    if (this.parts.length === 0 || this.#bytes + size > this.#bytesMax) {
      this.parts.push([]);
      this.#bytes = answerOverheadBytes;
    }
    this.parts.at(-1)!.push(event);
    this.#bytes += size;
  }
}

/** Returns at least one part. If one is enough, it is the same array, which the codec recognizes. */
export function splitEvents(events: readonly Event[], bytesMax: number): readonly (readonly Event[])[] {
  const fragments = new Fragments(bytesMax);
  for (const event of events) fragments.add(event);
  return fragments.parts.length > 1 ? fragments.parts : [events];
}

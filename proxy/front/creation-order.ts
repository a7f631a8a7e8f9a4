// Keeps the first responses of a stream's watches in the order of their create requests, as a server
// does. Clients rely on it: a refusal has no id, and neither has a request that leaves the id to the
// server. Without it, a watch that joins an open shared watch would overtake one that waits for the
// cluster.

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import type { WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { sizeOf } from './recent-events.ts';

const heldBytesMax = 64 * 1024 * 1024;
/** Approximate memory of a response apart from its events. */
const responseBytes = 300;

export class CreationOrder {
  /** By create request, the oldest first. The first one has no response yet. */
  readonly #held = new Map<object, WatchResponse[]>();
  #heldBytes = 0;

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Too much waits for one response of the cluster: the stream has to end. */
  get isOverfull(): boolean {
    return this.#heldBytes > heldBytesMax;
  }

  /** `creation` is any object that stands for the request. */
  expect(creation: object): void {
    this.#held.set(creation, []);
  }

  /** Returns the responses that may be sent now. */
  pass(creation: object, response: WatchResponse): readonly WatchResponse[] {
    const own = this.#held.get(creation);
    if (own === undefined) return [response];
    // The events may be views of a receive buffer.
    own.push({ ...response, events: response.events.map(copyOfEvent) });
    this.#heldBytes += bytesOf(response);
    const free: WatchResponse[] = [];
    for (const [oldest, responses] of this.#held) {
      if (responses.length === 0) break;
      this.#held.delete(oldest);
      for (const each of responses) {
        this.#heldBytes -= bytesOf(each);
        free.push(each);
      }
    }
    return free;
  }
}

function bytesOf({ events }: WatchResponse): number {
  return events.reduce((sum, event) => sum + sizeOf(event), responseBytes);
}

// Tracks one watch of a client across several upstream streams: what to request from the next one,
// and which of its events the client already has. Pure state; watch-relay.ts handles streams and
// ids.
//
// Worked example (also used by the test): revision 7 has events a, b, c. The stream fails after a
// fragment with a and b. The watch resumes *at* 7, drops the first two events of revision 7, and
// passes on c. If the response had not been a fragment, revision 7 would be complete, and the watch
// would resume at 8.

import {
  type Event,
  type ResponseHeader,
  WatchCreateRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { revisionOf } from './recent-events.ts';

export class RelayedWatch {
  /** The id of the watch for the client. */
  readonly clientId: number;
  /**
   * The id of the watch on upstream streams; unique in its relay, and never 0, which would let the
   * server choose.
   */
  readonly upstreamId: number;
  readonly request: WatchCreateRequest;
  /** The client knows that the watch exists, so from now on it must never notice a loss. */
  announced = false;
  /** The current upstream stream has confirmed the watch. */
  confirmed = false;
  /** The client has cancelled the watch, and the server's response is pending. */
  cancelling = false;
  /** Where the next stream must start; 0 if that is not known yet, which means "now". */
  nextRevision: number;
  /** Events before this revision have been passed on or were not requested. */
  #floor: number;
  /** Events of `nextRevision` that were passed on in fragments of an incomplete response. */
  #passed = 0;
  /** Events of `nextRevision` that the current stream will repeat. */
  #repeated = 0;
  /** The client has received a fragment and waits for the rest. */
  #midResponse = false;

  constructor(ids: { readonly clientId: number; readonly upstreamId: number }, request: WatchCreateRequest) {
    this.clientId = ids.clientId;
    this.upstreamId = ids.upstreamId;
    this.request = request;
    this.nextRevision = request.startRevision;
    this.#floor = request.startRevision;
  }

  /**
   * The request for a new stream. It always asks for progress notifications, which keep the point
   * from which the watch resumes ahead of compaction.
   */
  open(): WatchCreateRequest {
    this.confirmed = false;
    this.#repeated = this.#passed;
    if (this.announced) this.#floor = this.nextRevision;
    return WatchCreateRequest.create({
      ...this.request,
      watchId: this.upstreamId,
      startRevision: this.nextRevision,
      progressNotify: true,
    });
  }

  /**
   * The stream has confirmed the watch. A watch from "now" is pinned to the revision at which it
   * was created.
   */
  confirm(header: ResponseHeader): void {
    this.confirmed = true;
    if (this.nextRevision === 0) this.nextRevision = header.revision + 1;
  }

  /**
   * The response to pass on to the client for a response with events or a progress notification;
   * undefined for none.
   */
  pass(response: WatchResponse): WatchResponse | undefined {
    if (response.events.length === 0) return this.#passProgress(response);
    const events = this.#fresh(response.events);
    // The last part of a fragmented response must reach the client even if all its events are
    // repetitions.
    const endsFragments = this.#midResponse && !response.fragment;
    this.#advance(events.at(-1), { count: countOfLastRevision(events), fragment: response.fragment });
    if (events.length === 0 && !endsFragments) return undefined;
    return { ...response, watchId: this.clientId, events };
  }

  #passProgress(response: WatchResponse): WatchResponse | undefined {
    const revision = response.header?.revision ?? 0;
    // A lagging member must not take the client back in time (etcd-io/etcd#15271), and between
    // fragments, a notification would look like the last of them.
    if (this.#midResponse || revision + 1 < this.nextRevision) return undefined;
    this.nextRevision = revision + 1;
    return this.request.progressNotify ? { ...response, watchId: this.clientId } : undefined;
  }

  #fresh(events: Event[]): Event[] {
    if (this.#repeated === 0 && revisionOf(events[0]) >= this.#floor) return events;
    return events.filter((event) => {
      const revision = revisionOf(event);
      if (revision < this.#floor) return false;
      if (this.#repeated === 0 || revision !== this.nextRevision) return true;
      this.#repeated--;
      return false;
    });
  }

  /**
   * `last` is the last event passed on, and `count` the number of events passed on from its
   * revision.
   */
  #advance(last: Event | undefined, { count, fragment }: { readonly count: number; readonly fragment: boolean }): void {
    const revision = revisionOf(last);
    if (fragment) {
      if (last !== undefined) {
        this.#passed = revision === this.nextRevision ? this.#passed + count : count;
        this.nextRevision = revision;
      }
    } else {
      // The response is complete, and therefore also its last revision, or the one with which its
      // fragments ended.
      const complete = last === undefined && this.#passed > 0 ? this.nextRevision : revision;
      this.nextRevision = Math.max(this.nextRevision, complete + 1);
      this.#passed = 0;
    }
    this.#midResponse = fragment;
    if (last !== undefined || !fragment) this.#floor = this.nextRevision;
  }
}

function countOfLastRevision(events: readonly Event[]): number {
  const revision = revisionOf(events.at(-1));
  let count = 0;
  while (count < events.length && revisionOf(events[events.length - 1 - count]) === revision) count++;
  return count;
}

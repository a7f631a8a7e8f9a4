// The watch stream of one client. Its watches follow shared upstream watches where they can, and
// have upstream watches of their own while they catch up. This file decides which, translates ids,
// and sends nothing more to a client that does not read.

import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import {
  type ResponseHeader,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { ClientWatch } from './client-watch.ts';
import { ClientWatchIds, invalidWatchId } from './client-watch-ids.ts';
import { OwnWatches } from './own-watches.ts';
import type { EventBatch } from './recent-events.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import type { Follower } from './shared-watch.ts';
import type { WatchGroup } from './watch-group.ts';
import type { RelayContext } from './watch-relay.ts';

export interface ClientWatchesOptions {
  readonly context: RelayContext;
  readonly seen: SeenRevisions;
  /** The group of the call's credentials. */
  readonly group: WatchGroup;
  /** The stream has ended, and no longer uses the group. */
  readonly closed: () => void;
}

export class ClientWatches implements Inbound<WatchRequest> {
  readonly #options: ClientWatchesOptions;
  readonly #out: Outbound<WatchResponse>;
  readonly #peer: string;
  readonly #byId = new Map<number, ClientWatch>();
  readonly #followers = new Map<ClientWatch, Follower>();
  readonly #own: OwnWatches;
  readonly #ids = new ClientWatchIds();
  /** The client does not read: nothing is sent until it does. */
  #isBlocked = false;
  /** Watches that missed events of their shared watch in the meantime. */
  readonly #lagging = new Set<ClientWatch>();
  /** How many responses a progress request waits for, and the lowest revision so far. */
  #progressMissing = 0;
  #progressHeader: ResponseHeader | undefined;
  /** The client has asked again, or could not take the response. */
  #progressAgain = false;
  #over = false;

  constructor(options: ClientWatchesOptions, call: Call, out: Outbound<WatchResponse>) {
    const { context } = options;
    this.#options = options;
    this.#out = out;
    this.#peer = call.peer;
    this.#own = new OwnWatches({
      context,
      seen: options.seen,
      metadata: call.metadata,
      peer: call.peer,
      received: (watch, response) => this.#ownReceived(watch, response),
      progressed: (header) => this.#progressed(header),
      failed: (error) => this.#fail(error),
    });
    out.onDrain(() => this.#drained());
    context.metrics.watchStreams.add(1);
  }

  // ---- requests

  message({ createRequest, cancelRequest, progressRequest }: WatchRequest): void {
    if (this.#over) return;
    if (createRequest !== undefined) this.#create(createRequest);
    else if (cancelRequest !== undefined) this.#cancelWatch(cancelRequest.watchId);
    else if (progressRequest !== undefined) this.#askProgress();
  }

  /** As in etcd, a client that has finished sending still gets its events. */
  end(): void {}

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    const { watches, watchStreams } = this.#options.context.metrics;
    watchStreams.add(-1);
    watches.add(-this.#byId.size);
    this.#own.close();
    for (const [watch, follower] of this.#followers) watch.shared?.remove(follower);
    this.#followers.clear();
    this.#lagging.clear();
    this.#byId.clear();
    this.#options.closed();
  }

  #create(request: WatchCreateRequest): void {
    const id = this.#ids.take(request.watchId, this.#byId);
    if (typeof id === 'string') {
      this.#tell({ watchId: invalidWatchId, created: true, canceled: true, cancelReason: id });
    } else {
      const watch = new ClientWatch(id, request);
      this.#byId.set(id, watch);
      this.#options.context.metrics.watches.add(1);
      this.#place(watch);
    }
  }

  /** As in etcd, an unknown id is ignored silently. */
  #cancelWatch(id: number): void {
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    if (!watch.announced) this.#tell({ watchId: id, created: true });
    this.#forget(watch);
    this.#tell({ watchId: id, canceled: true });
  }

  #forget(watch: ClientWatch): void {
    this.#leaveShared(watch);
    this.#own.remove(watch);
    if (this.#byId.delete(watch.id)) this.#options.context.metrics.watches.add(-1);
  }

  // ---- where a watch gets its events

  #place(watch: ClientWatch): void {
    if (this.#options.group.canShare(watch.request, watch.next)) this.#share(watch);
    else this.#own.add(watch);
  }

  #share(watch: ClientWatch): void {
    const follower = this.#followerFor(watch);
    this.#followers.set(watch, follower);
    this.#options.group.follow(watch.request, follower, (shared) => {
      watch.shared = shared;
    });
  }

  #followerFor(watch: ClientWatch): Follower {
    const leave = (): void => this.#leaveShared(watch);
    return {
      get next() {
        return watch.next;
      },
      set next(revision) {
        watch.next = revision;
      },
      opened: (header) => this.#announce(watch, WatchResponse.create({ header, created: true })),
      take: (batch) => this.#take(watch, batch),
      progress: (header) => {
        if (this.#isBlocked || this.#lagging.has(watch)) return;
        const response = watch.passProgress(header);
        if (response !== undefined) this.#send(response);
      },
      missed: () => {
        leave();
        if (!this.#over && this.#byId.get(watch.id) === watch) this.#own.add(watch);
      },
      ended: (response) => {
        leave();
        this.#ended(watch, response);
      },
      failed: (error) => {
        leave();
        this.#fail(error);
      },
    };
  }

  #leaveShared(watch: ClientWatch): void {
    const follower = this.#followers.get(watch);
    const { shared } = watch;
    if (follower === undefined) return;
    this.#followers.delete(watch);
    this.#lagging.delete(watch);
    watch.shared = undefined;
    shared?.remove(follower);
  }

  #take(watch: ClientWatch, batch: EventBatch): void {
    if (this.#isBlocked) this.#lagging.add(watch);
    else for (const response of watch.pass(batch)) this.#send(response);
  }

  #ownReceived(watch: ClientWatch, response: WatchResponse): void {
    if (response.canceled) {
      this.#ended(watch, response);
    } else if (response.created) {
      if (watch.next === 0) watch.next = response.header!.revision + 1;
      this.#announce(watch, response);
    } else {
      const passed = watch.passOwn(response);
      if (passed !== undefined) this.#send(passed);
      const isWhole = !response.fragment && !this.#isBlocked && !this.#over;
      if (!isWhole || !this.#options.group.canShare(watch.request, watch.next)) return;
      this.#own.remove(watch);
      this.#share(watch);
    }
  }

  // ---- progress of the whole stream

  /** Asks every upstream stream that has watches of this client. */
  #askProgress(): void {
    if (this.#progressMissing > 0) {
      this.#progressAgain = true;
      return;
    }
    this.#progressAgain = false;
    this.#progressHeader = undefined;
    const asksOwn = this.#own.size > 0;
    const asksGroup = !asksOwn || this.#followers.size > 0;
    this.#progressMissing = Number(asksOwn) + Number(asksGroup);
    if (asksOwn) this.#own.askProgress();
    if (!asksGroup) return;
    this.#options.group.askProgress({
      progressed: (header) => this.#progressed(header),
      failed: (error) => this.#fail(error),
    });
  }

  #progressed(header: ResponseHeader): void {
    if (this.#over || this.#progressMissing === 0) return;
    const lowest = this.#progressHeader;
    this.#progressHeader = lowest === undefined || header.revision < lowest.revision ? header : lowest;
    if (--this.#progressMissing > 0) return;
    // The response says that the client has everything up to its revision.
    if (this.#isBlocked) this.#progressAgain = true;
    else this.#send(WatchResponse.create({ header: this.#progressHeader, watchId: invalidWatchId }));
    if (this.#progressAgain && !this.#isBlocked) this.#askProgress();
  }

  // ---- responses

  #announce(watch: ClientWatch, response: WatchResponse): void {
    if (watch.announced) return;
    watch.announced = true;
    this.#send({ ...response, watchId: watch.id });
  }

  /** The cluster ended the watch (it was compacted, for example), or refused it. */
  #ended(watch: ClientWatch, response: WatchResponse): void {
    if (this.#byId.get(watch.id) !== watch) return;
    this.#forget(watch);
    const isRefused = response.watchId === invalidWatchId;
    if (isRefused && !watch.announced) this.#ids.giveBack(watch.id, watch.request);
    if (watch.announced) this.#send({ ...response, created: false, watchId: watch.id });
    else this.#send({ ...response, watchId: isRefused ? invalidWatchId : watch.id });
  }

  /** Sends a response of the proxy itself. */
  #tell(response: Partial<WatchResponse>): void {
    this.#send(WatchResponse.create({ header: this.#options.seen.latest, ...response }));
  }

  #send(response: WatchResponse): void {
    if (this.#over) return;
    this.#options.seen.saw(this.#peer, response.header?.revision ?? 0);
    if (this.#out.send(response) || this.#isBlocked) return;
    this.#isBlocked = true;
    this.#own.pause();
  }

  /** The client reads again: it first gets what it has missed, as far as it can take it. */
  #drained(): void {
    if (this.#over || !this.#isBlocked) return;
    this.#isBlocked = false;
    for (const watch of [...this.#lagging]) {
      this.#lagging.delete(watch);
      const follower = this.#followers.get(watch);
      if (follower !== undefined) watch.shared?.repeatFor(follower);
      if (this.#isBlocked) return;
    }
    this.#own.resume();
    if (this.#progressAgain) this.#askProgress();
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }
}

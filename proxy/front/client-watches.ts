// The watch stream of one client. Its watches follow shared upstream watches where they can, and
// have upstream watches of their own while they catch up. This file decides which, translates ids,
// and sends nothing more to a client that does not read.

import type { FairShare, Holder } from '../../common/runtime/limits/fair-share.ts';
import { hiddenName, shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { type WatchCreateRequest, type WatchRequest, WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { ClientWatch } from './client-watch.ts';
import { ClientWatchIds, invalidWatchId } from './client-watch-ids.ts';
import { CreationOrder } from './creation-order.ts';
import { OwnWatches } from './own-watches.ts';
import type { EventBatch } from './recent-events.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import type { Follower } from './shared-watch.ts';
import { StreamProgress } from './stream-progress.ts';
import type { ProgressAsker, WatchGroup } from './watch-group.ts';
import type { RelayContext } from './watch-relay.ts';

const noRoom = apiError('tooManyRequests').message;

export interface ClientWatchesOptions {
  readonly context: RelayContext;
  readonly seen: SeenRevisions;
  /** The group of the call's credentials. */
  readonly group: WatchGroup;
  /** Counts the watches of all clients. */
  readonly room: FairShare;
  /** The stream has ended, and no longer uses the group. */
  readonly closed: () => void;
}

export class ClientWatches implements Inbound<WatchRequest> {
  readonly #options: ClientWatchesOptions;
  readonly #out: Outbound<WatchResponse>;
  readonly #peer: string;
  readonly #holder: Holder;
  readonly #byId = new Map<number, ClientWatch>();
  readonly #followers = new Map<ClientWatch, Follower>();
  readonly #own: OwnWatches;
  readonly #ids = new ClientWatchIds();
  /** The client does not read: nothing is sent until it does. */
  #isBlocked = false;
  /** Watches that missed events of their shared watch in the meantime. */
  readonly #lagging = new Set<ClientWatch>();
  /** Watches that are not open yet on the upstream stream that they were last placed on. */
  readonly #opening = new Set<ClientWatch>();
  readonly #order = new CreationOrder();
  readonly #progress: StreamProgress = new StreamProgress({
    watches: () => this.#byId.values(),
    isSettled: () => !this.#over && !this.#isBlocked && this.#opening.size === 0 && this.#order.isEmpty,
    sources: () => (this.#own.size === 0 ? ['shared'] : this.#followers.size === 0 ? ['own'] : ['own', 'shared']),
    ask: (source) => (source === 'own' ? this.#own.askProgress() : this.#options.group.askProgress(this.#asker)),
    send: (header) => this.#send(WatchResponse.create({ header, watchId: invalidWatchId })),
  });
  readonly #asker: ProgressAsker = {
    progressed: (header) => this.#progress.responded('shared', header),
    failed: (error) => this.#fail(error),
  };
  #over = false;

  constructor(options: ClientWatchesOptions, call: Call, out: Outbound<WatchResponse>) {
    const { context } = options;
    const token = call.metadata.get('token') ?? call.metadata.get('authorization');
    this.#holder = [addressOf(call.peer), hiddenName('token', token), shownName('connection', call.peer)];
    this.#options = options;
    this.#out = out;
    this.#peer = call.peer;
    this.#own = new OwnWatches({
      context,
      seen: options.seen,
      metadata: call.metadata,
      peer: call.peer,
      received: (watch, response) => this.#ownReceived(watch, response),
      progressed: (header) => this.#progress.responded('own', header),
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
    else if (progressRequest !== undefined) this.#progress.requested();
    this.#progress.resume();
  }

  /** As in etcd, a client that has finished sending still gets its events. */
  end(): void {}

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    const { watches, watchStreams } = this.#options.context.metrics;
    watchStreams.add(-1);
    watches.add(-this.#byId.size);
    this.#options.room.remove(this.#holder, this.#byId.size);
    this.#own.close();
    this.#options.group.forgetAsker(this.#asker);
    for (const [watch, follower] of this.#followers) watch.shared?.remove(follower);
    this.#followers.clear();
    this.#lagging.clear();
    this.#opening.clear();
    this.#byId.clear();
    this.#options.closed();
  }

  #create(request: WatchCreateRequest): void {
    const { context, room } = this.#options;
    const id = room.admits(this.#holder) ? this.#ids.take(request.watchId, this.#byId) : noRoom;
    if (typeof id === 'string') {
      const refused = {};
      this.#order.expect(refused);
      this.#tell(refused, { watchId: invalidWatchId, created: true, canceled: true, cancelReason: id });
    } else {
      const watch = new ClientWatch(id, request);
      this.#byId.set(id, watch);
      this.#order.expect(watch);
      room.add(this.#holder);
      context.metrics.watches.add(1);
      this.#place(watch);
    }
  }

  /** As in etcd, an unknown id is ignored silently. */
  #cancelWatch(id: number): void {
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    if (!watch.announced) this.#tell(watch, { watchId: id, created: true });
    this.#forget(watch);
    this.#tell(watch, { watchId: id, canceled: true });
  }

  #forget(watch: ClientWatch): void {
    this.#leaveShared(watch);
    this.#own.remove(watch);
    this.#opening.delete(watch);
    this.#progress.watchesChanged();
    if (!this.#byId.delete(watch.id)) return;
    this.#options.room.remove(this.#holder);
    this.#options.context.metrics.watches.add(-1);
  }

  // ---- where a watch gets its events

  #place(watch: ClientWatch): void {
    if (this.#options.group.canShare(watch.request, watch.next)) this.#share(watch);
    else this.#giveOwn(watch);
  }

  #giveOwn(watch: ClientWatch): void {
    this.#moves(watch);
    this.#own.add(watch);
  }

  #moves(watch: ClientWatch): void {
    this.#opening.add(watch);
    this.#progress.watchesChanged();
  }

  #share(watch: ClientWatch): void {
    this.#moves(watch);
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
      caughtUp: () => this.#opened(watch),
      take: (batch) => this.#take(watch, batch),
      progress: (header) => {
        if (this.#isBlocked || this.#lagging.has(watch)) return;
        const response = watch.passProgress(header);
        if (response !== undefined) this.#pass(watch, response);
      },
      missed: () => {
        leave();
        if (!this.#over && this.#byId.get(watch.id) === watch) this.#giveOwn(watch);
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
    else for (const response of watch.pass(batch)) this.#pass(watch, response);
  }

  #ownReceived(watch: ClientWatch, response: WatchResponse): void {
    if (response.canceled) {
      this.#ended(watch, response);
    } else if (response.created) {
      // As for a shared watch, "now" is after everything that a client of this proxy has seen.
      const header = watch.next === 0 ? this.#options.seen.latest : response.header;
      watch.next ||= header!.revision + 1;
      this.#announce(watch, { ...response, header });
      this.#opened(watch);
    } else {
      for (const passed of watch.passOwn(response)) this.#pass(watch, passed);
      const isWhole = !response.fragment && !this.#isBlocked && !this.#over;
      if (!isWhole || !this.#options.group.canShare(watch.request, watch.next)) return;
      this.#own.remove(watch);
      this.#share(watch);
    }
  }

  #opened(watch: ClientWatch): void {
    this.#opening.delete(watch);
    this.#progress.resume();
  }

  // ---- responses

  #announce(watch: ClientWatch, response: WatchResponse): void {
    if (watch.announced) return;
    watch.announced = true;
    this.#pass(watch, { ...response, watchId: watch.id });
  }

  /** The cluster ended the watch (it was compacted, for example), or refused it. */
  #ended(watch: ClientWatch, response: WatchResponse): void {
    if (this.#byId.get(watch.id) !== watch) return;
    this.#forget(watch);
    const isRefused = response.watchId === invalidWatchId;
    if (isRefused && !watch.announced) this.#ids.giveBack(watch.id, watch.request);
    if (watch.announced) this.#pass(watch, { ...response, created: false, watchId: watch.id });
    else this.#pass(watch, { ...response, watchId: isRefused ? invalidWatchId : watch.id });
    this.#progress.resume();
  }

  /** Sends a response of the proxy itself. */
  #tell(creation: object, response: Partial<WatchResponse>): void {
    this.#pass(creation, WatchResponse.create({ header: this.#options.seen.latest, ...response }));
  }

  /** Sends a response for a watch, after the first responses of all earlier ones. */
  #pass(creation: object, response: WatchResponse): void {
    if (this.#order.isEmpty) {
      this.#send(response);
      return;
    }
    for (const free of this.#order.pass(creation, response)) this.#send(free);
    if (this.#order.isOverfull) this.#fail(apiError('tooManyRequests'));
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
    this.#progress.resume();
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }
}

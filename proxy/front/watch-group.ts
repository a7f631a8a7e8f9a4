// The shared watches of all clients with the same credentials, on one upstream stream. It decides
// which watches may share. Before another client may join a watch, it asks the cluster whether the
// range is still permitted. watch-relay.ts keeps the stream alive when an upstream is lost.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { consumeStream, type StreamHandle } from '../../common/client/service-stream.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import {
  RangeRequest,
  type ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { ByteBudget } from '../../common/wire/byte-budget.ts';
import { forwardedMetadata } from '../forwarded-call.ts';
import { rangeName } from './caller-key.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import { type Follower, SharedWatch, type WatchedRange } from './shared-watch.ts';
import { type RelayContext, WatchRelay } from './watch-relay.ts';

/** For how long a permission to watch a range also admits other clients. */
export const permissionMs = 1_000;
const permissionTimeoutMs = 5_000;
/**
 * A watch that starts further back than this gets its history on a stream of its own, so that the
 * others need not wait for it.
 */
const sharedHistoryMax = 1_000;
/** Limit for the recent events of all ranges of a group. */
const recentBytesMax = 64 * 1024 * 1024;
/** After this time, a progress request counts as dropped, which etcd does while a watch catches up. */
const progressPatienceMs = 1_000;

export interface ProgressAsker {
  /** The cluster sent a progress response with this header after the question. */
  progressed(header: ResponseHeader): void;
  failed(error: Error): void;
}

export interface WatchGroupOptions {
  readonly context: RelayContext;
  /** The metadata that the clients sent, with their path through proxies. */
  readonly metadata: ReadonlyMap<string, string>;
  readonly seen: SeenRevisions;
}

export class WatchGroup {
  readonly #options: WatchGroupOptions;
  readonly #byName = new Map<string, SharedWatch>();
  readonly #byId = new Map<number, SharedWatch>();
  /** Ids of watches without a response yet: refusals have no id, and come in this order. */
  readonly #unconfirmed = new Set<number>();
  readonly #budget = new ByteBudget(recentBytesMax);
  /** Permission checks in progress. */
  readonly #checks = new Map<SharedWatch, Promise<void>>();
  #stream: StreamHandle<WatchRequest> | undefined;
  #lastId = 0;
  /** They wait for the response to the progress request in transit. */
  readonly #progressAsked = new Set<ProgressAsker>();
  /** They asked later, and wait for the response to the next request. */
  readonly #progressWanted = new Set<ProgressAsker>();
  #progressTimer: Timer | undefined;
  /** Most servers do not answer such a request, so later askers do not wait for it. */
  #askedWithoutWatches = false;

  constructor(options: WatchGroupOptions) {
    this.#options = options;
  }

  /** Whether a watch from this revision on (0: from now on) can share an upstream watch. */
  canShare(range: WatchedRange, next: number): boolean {
    // The cluster refuses it, and that must not end the watches of others.
    if (next < 0) return false;
    const shared = this.#byName.get(nameOf(range));
    if (shared !== undefined) return shared.reachesBackTo(next);
    return next === 0 || next > this.#options.seen.latest.revision - sharedHistoryMax;
  }

  /** Requires `canShare`. The follower may be called before this returns. */
  follow(range: WatchedRange, follower: Follower, joined: (shared: SharedWatch) => void): void {
    const name = nameOf(range);
    const shared = this.#byName.get(name);
    if (shared === undefined) {
      const created = this.#create(name, range, follower.next);
      joined(created);
      created.add(follower);
      this.#open(created);
      return;
    }
    joined(shared);
    const ageMs = this.#options.context.clock.monotonicMs() - shared.confirmedMs;
    if (!shared.isOpen || ageMs < permissionMs) shared.add(follower);
    else this.#admitIfPermitted(shared, follower);
  }

  askProgress(asker: ProgressAsker): void {
    this.#progressWanted.add(asker);
    if (this.#progressAsked.size === 0 || this.#askedWithoutWatches) this.#sendProgressRequest();
    else
      this.#progressTimer ??= this.#options.context.clock.after(progressPatienceMs, () => this.#sendProgressRequest());
  }

  forgetAsker(asker: ProgressAsker): void {
    this.#progressWanted.delete(asker);
    this.#progressAsked.delete(asker);
    if (this.#progressWanted.size === 0) this.#stopProgressTimer();
    this.#closeIfUnused();
  }

  /** Permissions may have changed: ask the cluster before anyone else is let in. */
  distrust(): void {
    for (const shared of this.#byId.values()) shared.confirmedMs = Number.NEGATIVE_INFINITY;
  }

  #create(name: string, range: WatchedRange, next: number): SharedWatch {
    const { seen } = this.#options;
    const id = ++this.#lastId;
    const shared: SharedWatch = new SharedWatch({
      id,
      name,
      range: { key: Buffer.from(range.key), rangeEnd: Buffer.from(range.rangeEnd), prevKv: range.prevKv },
      // Others must not have to wait for a revision in the distant future.
      startRevision: next > seen.latest.revision + 1 && seen.latest.revision > 0 ? 0 : next,
      seen,
      budget: this.#budget,
      unused: () => this.#drop(shared),
    });
    this.#byName.set(name, shared);
    this.#byId.set(id, shared);
    return shared;
  }

  #open({ id, range, startRevision }: SharedWatch): void {
    // Its follower may have left already.
    if (!this.#byId.has(id)) return;
    this.#unconfirmed.add(id);
    const createRequest = WatchCreateRequest.create({
      ...range,
      watchId: id,
      startRevision,
      progressNotify: true,
      fragment: true,
    });
    this.#send(WatchRequest.create({ createRequest }));
  }

  #drop(shared: SharedWatch): void {
    if (!this.#forget(shared)) return;
    shared.close();
    this.#stream?.send(WatchRequest.create({ cancelRequest: { watchId: shared.id } }));
    this.#closeIfUnused();
  }

  #forget(shared: SharedWatch): boolean {
    if (!this.#byId.delete(shared.id)) return false;
    this.#byName.delete(shared.name);
    return true;
  }

  #admitIfPermitted(shared: SharedWatch, follower: Follower): void {
    const check = this.#checks.getOrInsertComputed(shared, () =>
      this.#checkPermission(shared).finally(() => this.#checks.delete(shared)),
    );
    shared.addIf(check, follower);
  }

  async #checkPermission(shared: SharedWatch): Promise<void> {
    const { context, metadata, seen } = this.#options;
    const { key, rangeEnd } = shared.range;
    const startedMs = context.clock.monotonicMs();
    const { header } = await context.upstream.range(
      RangeRequest.create({
        key: key.length === 0 ? Buffer.of(0) : key,
        rangeEnd,
        countOnly: true,
        serializable: true,
      }),
      outgoingCall({ metadata: forwardedMetadata(metadata, context.name), timeoutMs: permissionTimeoutMs }),
    );
    if (header !== undefined) seen.note(header);
    shared.confirmedMs = startedMs;
  }

  // ---- the upstream stream

  #send(request: WatchRequest): void {
    const { context, metadata } = this.#options;
    this.#stream ??= consumeStream(
      (call, out) => new WatchRelay(context, call, out),
      { metadata, peer: 'proxy' },
      { message: (response: WatchResponse) => this.#received(response), end: (error) => this.#ended(error) },
    );
    this.#stream.send(request);
  }

  #received(response: WatchResponse): void {
    const { header, watchId } = response;
    this.#options.seen.noteWatch(response);
    if (watchId < 0 && !response.created) {
      this.#progressed(header!);
      return;
    }
    const [oldest] = this.#unconfirmed;
    const id = watchId < 0 ? oldest! : watchId;
    if (response.created) this.#unconfirmed.delete(id);
    const shared = this.#byId.get(id);
    if (shared === undefined) return;
    if (response.canceled) {
      this.#forget(shared);
      shared.ended(response);
      this.#closeIfUnused();
    } else if (response.created && shared.startRevision > this.#options.seen.latest.revision + 1) {
      // Until it starts, the server would answer no progress request of any client on this stream.
      const followers = shared.close();
      this.#drop(shared);
      for (const follower of followers) follower.missed();
    } else if (response.created) {
      shared.created(header!, this.#options.context.clock.monotonicMs());
    } else {
      shared.received(response);
    }
  }

  #ended(error = new Error('the watch stream has ended')): void {
    this.#stream = undefined;
    this.#unconfirmed.clear();
    const watches = [...this.#byId.values()];
    this.#byId.clear();
    this.#byName.clear();
    const askers = [...this.#progressAsked, ...this.#progressWanted];
    this.#progressAsked.clear();
    this.#progressWanted.clear();
    this.#stopProgressTimer();
    for (const shared of watches) shared.failed(error);
    for (const asker of askers) asker.failed(error);
  }

  #sendProgressRequest(): void {
    this.#askedWithoutWatches = this.#byId.size === 0;
    for (const asker of this.#progressWanted) this.#progressAsked.add(asker);
    this.#progressWanted.clear();
    this.#stopProgressTimer();
    this.#send(WatchRequest.create({ progressRequest: {} }));
  }

  #stopProgressTimer(): void {
    this.#progressTimer?.cancel();
    this.#progressTimer = undefined;
  }

  #progressed(header: ResponseHeader): void {
    const asked = [...this.#progressAsked];
    this.#progressAsked.clear();
    for (const asker of asked) asker.progressed(header);
    if (this.#progressWanted.size > 0) this.#sendProgressRequest();
    else this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#byId.size > 0 || this.#progressAsked.size > 0) return;
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#unconfirmed.clear();
  }
}

function nameOf({ key, rangeEnd, prevKv }: WatchedRange): string {
  return `${prevKv ? 'p' : ''}${rangeName(key, rangeEnd)}`;
}

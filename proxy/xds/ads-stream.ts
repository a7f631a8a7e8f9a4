// One stream of the aggregated discovery service, in its state-of-the-world form. For each kind of resource, this file
// tracks which names the client asks for, what it was sent, and whether it has accepted that.

import type { Rules } from '../../access/acl/rights.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Outbound } from '../../common/wire/api/call.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { directNameCharsMax } from '../../registry/direct/direct-name.ts';
import type { Holding } from '../../registry/direct/holding.ts';
import { clientProblemStart } from '../../registry/records/nodes/problem-list.ts';
import type { DiscoveryRequest, DiscoveryResponse } from './generated/messages.ts';
import type { FeedReader, NameFeeds, OpenFeed } from './name-feeds.ts';
import { type ResourceKind, resourceTypes } from './resources.ts';
import type { Snapshot } from './snapshot.ts';
import type { StreamRights } from './stream-rights.ts';
import type { XdsClient } from './xds-client.ts';

/** For each kind of resource. */
const namesMax = 1_000;
const complaintCharsMax = 300;
const kinds = new Map(Object.entries(resourceTypes).map(([kind, url]) => [url, kind as ResourceKind]));

export interface AdsStreamOptions {
  readonly client: XdsClient;
  readonly rights: StreamRights;
  readonly out: Outbound<DiscoveryResponse>;
  readonly feeds: NameFeeds;
  /** Counts the resources of all streams. */
  readonly subscriptions: FairShare;
  readonly clock: Clock;
  /** `complaint` may have changed. */
  readonly onComplaint: () => void;
}

/** One resource that the client asks for. */
interface Subscription {
  source: OpenFeed;
  sent: Buffer | undefined;
  /** The client has neither accepted nor rejected `sent` yet. */
  isAwaited: boolean;
  /** Why it has rejected `sent`. */
  rejection: string | undefined;
  /** Only for endpoints, from the first answer on. */
  holding: Holding | undefined;
}

interface KindState {
  readonly names: Map<string, Subscription>;
  /** That of the last response, until the client has answered it. Meanwhile, changes wait, so they never pile up. */
  nonce: string | undefined;
}

export class AdsStream implements FeedReader {
  readonly #options: AdsStreamOptions;
  readonly #states = new Map<ResourceKind, KindState>();
  /** The permissions for which the feeds were opened. */
  #limits: Rules | undefined;
  #responses = 0;
  /** What the client has asked for, and we do not serve. */
  #unserved: string | undefined;

  constructor(options: AdsStreamOptions) {
    this.#options = options;
    this.#limits = options.rights.limits;
    options.out.onDrain(() => this.update());
  }

  /** What an operator must correct. */
  get complaint(): string | undefined {
    const { name: client } = this.#options.client;
    for (const [kind, { names }] of this.#states) {
      const [name, { rejection }] = [...names].find(([, it]) => it.rejection !== undefined) ?? ['', {}];
      if (rejection !== undefined)
        return `${clientProblemStart}${client} rejects the ${kind} of ${name}, and keeps what it had: ${rejection}`;
    }
    return (
      this.#unserved && `${clientProblemStart}${client} asks for ${this.#unserved}, which this host does not serve`
    );
  }

  /** Throws an ApiError if the stream must end. */
  receive({ errorDetail, resourceNames, responseNonce, typeUrl }: DiscoveryRequest): void {
    const kind = kinds.get(typeUrl);
    if (typeUrl === '') throw new ApiError(Status.INVALID_ARGUMENT, 'the request has no type_url');
    const isWildcard = resourceNames.includes('*') || (resourceNames.length === 0 && !this.#states.has(kind!));
    if (kind === undefined || isWildcard) {
      this.#unserved = `${kind === undefined ? '' : 'every '}${typeUrl.slice(typeUrl.lastIndexOf('.') + 1).slice(0, 60)}`;
      this.#options.onComplaint();
      return;
    }
    const state = this.#states.get(kind) ?? { names: new Map(), nonce: undefined };
    this.#states.set(kind, state);
    if (responseNonce === state.nonce) this.#conclude(state, errorDetail?.message.slice(0, complaintCharsMax));
    // A client may leave a response unanswered whose names it has dropped.
    if (this.#subscribe(state, new Set(resourceNames))) state.nonce = undefined;
    this.#respond(kind, state);
  }

  update(): void {
    for (const [kind, state] of this.#states) this.#respond(kind, state);
  }

  /** The ACLs have changed. Throws an ApiError if the stream must end. */
  reviewRights(): void {
    const { limits } = this.#options.rights;
    if (limits?.digest !== this.#limits?.digest) {
      this.#limits = limits;
      for (const [name, subscription] of [...this.#states.values()].flatMap(({ names }) => [...names])) {
        const before = subscription.source;
        subscription.source = this.#open(name);
        before.close(this);
      }
    }
    this.update();
  }

  /** A subscription counts as a use for as long as it lasts. */
  countUses(): void {
    for (const { source } of this.#states.get('endpoints')?.names.values() ?? []) this.#options.rights.use(source.feed);
  }

  close(): void {
    for (const state of this.#states.values()) this.#subscribe(state, new Set());
    this.#states.clear();
    if (this.#unserved !== undefined) this.#options.onComplaint();
  }

  #conclude(state: KindState, rejection: string | undefined): void {
    state.nonce = undefined;
    for (const subscription of state.names.values()) {
      if (!subscription.isAwaited) continue;
      if (subscription.rejection !== rejection) this.#options.onComplaint();
      Object.assign(subscription, { isAwaited: false, rejection });
      if (rejection === undefined) subscription.holding?.accept(this.#options.clock.monotonicMs());
    }
  }

  /** Returns whether a name is new. */
  #subscribe({ names }: KindState, wanted: ReadonlySet<string>): boolean {
    const { clock, onComplaint, rights, subscriptions } = this.#options;
    if (wanted.size > namesMax) throw new ApiError(Status.RESOURCE_EXHAUSTED, `a stream may ask for ${namesMax} names`);
    for (const [name, { holding, rejection, source }] of names) {
      if (wanted.has(name)) continue;
      names.delete(name);
      source.close(this);
      subscriptions.remove(rights.holder);
      holding?.release(clock.monotonicMs());
      if (rejection !== undefined) onComplaint();
    }
    const added = [...wanted].filter((name) => !names.has(name));
    for (const name of added) {
      if (name === '' || name.length > directNameCharsMax) {
        throw new ApiError(Status.INVALID_ARGUMENT, `a name has 1 to ${directNameCharsMax} characters`);
      }
      if (!subscriptions.admits(rights.holder)) {
        throw new ApiError(Status.RESOURCE_EXHAUSTED, `this host has ${subscriptions.max} subscriptions already`);
      }
      const source = this.#open(name);
      subscriptions.add(rights.holder);
      names.set(name, { source, sent: undefined, isAwaited: false, rejection: undefined, holding: undefined });
    }
    return added.length > 0;
  }

  #open(name: string): OpenFeed {
    return this.#options.feeds.open(name, this, { holder: this.#options.rights.holder, limits: this.#limits });
  }

  #respond(kind: ResourceKind, state: KindState): void {
    const { client, out, rights } = this.#options;
    if (state.nonce !== undefined || !out.writable || !rights.areKnown) return;
    const all = [...state.names.values()];
    // A client deletes a listener or a cluster that a response lacks. Endpoints stay.
    if (kind !== 'endpoints' && all.some(({ source }) => source.feed.snapshot === undefined)) return;
    const changed = all.filter((subscription) => this.#renew(kind, subscription));
    if (changed.length === 0) return;
    const [typeUrl, nonce] = [resourceTypes[kind], String(++this.#responses)];
    const resources = (kind === 'endpoints' ? changed : all).map(({ sent }) => ({ typeUrl, value: sent! }));
    state.nonce = nonce;
    out.send({ typeUrl, nonce, versionInfo: client.version(nonce), resources });
  }

  /** Returns whether the next response must have the resource. */
  #renew(kind: ResourceKind, subscription: Subscription): boolean {
    const { snapshot } = subscription.source.feed;
    if (snapshot === undefined) return subscription.isAwaited;
    const bytes = this.#resource(kind, subscription, snapshot);
    subscription.isAwaited ||= subscription.sent !== bytes && subscription.sent?.equals(bytes) !== true;
    subscription.sent = bytes;
    // Instances that share an address can leave without a change that the client would see.
    if (!subscription.isAwaited && subscription.rejection === undefined) {
      subscription.holding?.accept(this.#options.clock.monotonicMs());
    }
    return subscription.isAwaited;
  }

  #resource(kind: ResourceKind, subscription: Subscription, snapshot: Snapshot): Buffer {
    const { client, rights } = this.#options;
    if (kind !== 'endpoints') return kind === 'listener' ? snapshot.listener : client.clusterOf(snapshot);
    const { feed } = subscription.source;
    if (subscription.holding === undefined) rights.use(feed);
    subscription.holding ??= client.hold(feed.query.service);
    return client.offer(subscription.holding, snapshot);
  }
}

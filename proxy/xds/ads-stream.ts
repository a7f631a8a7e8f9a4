// One stream of the aggregated discovery service, in its state-of-the-world form. For each kind of resource, this file
// tracks which names the client asks for, what it was sent, and whether it has accepted that.

import type { Rules } from '../../access/acl/rights.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Outbound } from '../../common/wire/api/call.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { Holding } from '../../registry/direct/holding.ts';
import { serviceNameCharsMax } from '../../registry/records/names/service-name.ts';
import { clientProblemStart } from '../../registry/records/nodes/problem-list.ts';
import type { DiscoveryRequest, DiscoveryResponse } from './generated/messages.ts';
import type { FeedReader, NameFeeds, OpenFeed } from './name-feeds.ts';
import { emptyResource, type ResourceKind, resourceTypes } from './resources.ts';
import type { Snapshot } from './snapshot.ts';
import type { StreamRights } from './stream-rights.ts';
import type { XdsClient } from './xds-client.ts';

/** For each kind of resource. */
const namesMax = 1_000;
const tooManyNames = 'this host follows too many names';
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
  readonly name: string;
  source: OpenFeed;
  /** The client may have it from an earlier stream. */
  readonly isInherited: boolean;
  /** That of the feed, as last seen. */
  problem?: string | undefined;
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
  /** Why names of the last request are not among `names`. */
  leftOut?: string | undefined;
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
    const client = clientProblemStart + this.#options.client.name;
    for (const [kind, { leftOut, names }] of this.#states) {
      if (leftOut !== undefined) return `${client} gets no answer for some names: ${leftOut}`;
      for (const { name, problem, rejection } of names.values()) {
        if (rejection !== undefined)
          return `${client} rejects the ${kind} of ${name}, and keeps what it had: ${rejection}`;
        if (problem !== undefined) return `${client} gets no list for ${name}: ${problem}`;
      }
    }
    return this.#unserved && `${client} asks for ${this.#unserved}, which this host does not serve`;
  }

  /** Throws an ApiError if the stream must end. */
  receive({ errorDetail, resourceNames, responseNonce, typeUrl, versionInfo }: DiscoveryRequest): void {
    const kind = kinds.get(typeUrl);
    if (typeUrl === '') throw new ApiError(Status.INVALID_ARGUMENT, 'the request has no type_url');
    const isWildcard = resourceNames.includes('*') || (resourceNames.length === 0 && !this.#states.has(kind!));
    if (kind === undefined || isWildcard) {
      this.#unserved = `${kind === undefined ? '' : 'every '}${typeUrl.slice(typeUrl.lastIndexOf('.') + 1).slice(0, 60)}`;
      this.#options.onComplaint();
      if (kind === undefined || resourceNames.length === 0) return;
    }
    const isInherited = versionInfo !== '' && !this.#states.has(kind);
    const state = this.#states.getOrInsertComputed(kind, () => ({ names: new Map(), nonce: undefined }));
    if (responseNonce === state.nonce) this.#conclude(state, errorDetail?.message.slice(0, complaintCharsMax));
    // A client may leave a response unanswered whose names it has dropped.
    if (this.#subscribe(state, new Set(resourceNames.filter((name) => name !== '*')), isInherited))
      state.nonce = undefined;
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
        const source = this.#open(name);
        if (source === undefined) throw new ApiError(Status.RESOURCE_EXHAUSTED, tooManyNames);
        subscription.source = source;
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
    if (this.complaint !== undefined) this.#options.onComplaint();
    for (const state of this.#states.values()) this.#subscribe(state, new Set(), false);
    this.#states.clear();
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

  /** Returns whether a name is new. Names past a limit are left out, so that the others keep their answers. */
  #subscribe(state: KindState, wanted: ReadonlySet<string>, isInherited: boolean): boolean {
    const { clock, onComplaint, rights, subscriptions } = this.#options;
    const { leftOut, names } = state;
    for (const [name, { holding, problem, rejection, source }] of names) {
      if (wanted.has(name)) continue;
      names.delete(name);
      source.close(this);
      subscriptions.remove(rights.holder);
      holding?.release(clock.monotonicMs());
      if ((rejection ?? problem) !== undefined) onComplaint();
    }
    const { size } = names;
    state.leftOut = undefined;
    for (const name of wanted)
      if (!names.has(name)) state.leftOut = this.#add(state, name, isInherited) ?? state.leftOut;
    if (state.leftOut !== leftOut) onComplaint();
    return names.size > size;
  }

  /** Returns why the name is left out. */
  #add({ names }: KindState, name: string, isInherited: boolean): string | undefined {
    const { rights, subscriptions } = this.#options;
    if (name === '' || name.length > serviceNameCharsMax) return `a name has 1 to ${serviceNameCharsMax} characters`;
    if (names.size >= namesMax) return `a stream may ask for ${namesMax} names`;
    const source = subscriptions.admits(rights.holder) ? this.#open(name) : undefined;
    if (source === undefined) return tooManyNames;
    subscriptions.add(rights.holder);
    names.set(name, {
      name,
      source,
      isInherited,
      sent: undefined,
      isAwaited: false,
      rejection: undefined,
      holding: undefined,
    });
    return undefined;
  }

  #open(name: string): OpenFeed | undefined {
    return this.#options.feeds.open(name, this, { holder: this.#options.rights.holder, limits: this.#limits });
  }

  #respond(kind: ResourceKind, state: KindState): void {
    const { client, out, rights } = this.#options;
    if (state.nonce !== undefined || !out.writable || !rights.areKnown) return;
    const all = [...state.names.values()];
    // A client deletes a listener or a cluster that it has, and that a response lacks. Endpoints stay.
    const isWhole = kind !== 'endpoints';
    if (isWhole && all.some((it) => it.isInherited && !it.sent && it.source.feed.answer.isPending)) return;
    const changed = all.filter((subscription) => this.#renew(kind, subscription));
    if (changed.length === 0) return;
    if (isWhole) for (const it of all) if (it.isInherited) it.sent ??= emptyResource(kind, it.name);
    const [typeUrl, nonce] = [resourceTypes[kind], String(++this.#responses)];
    const resources = (isWhole ? all : changed).flatMap(({ sent }) => (sent ? { typeUrl, value: sent } : []));
    state.nonce = nonce;
    out.send({ typeUrl, nonce, versionInfo: client.version(nonce), resources });
  }

  /** Returns whether the next response must have the resource. */
  #renew(kind: ResourceKind, subscription: Subscription): boolean {
    const { isPending, problem, snapshot } = subscription.source.feed.answer;
    if (!isPending && problem !== subscription.problem) {
      subscription.problem = problem;
      this.#options.onComplaint();
    }
    // A client keeps what it has. One that has nothing would wait for 15 s, and Envoy with all its clusters.
    const isEmpty = problem !== undefined && !subscription.isInherited && subscription.sent === undefined;
    if (snapshot === undefined && !isEmpty) return subscription.isAwaited;
    const bytes = snapshot ? this.#resource(kind, subscription, snapshot) : emptyResource(kind, subscription.name);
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
    subscription.holding ??= client.hold(snapshot.resolution.tier.label);
    return client.offer(subscription.holding, snapshot);
  }
}

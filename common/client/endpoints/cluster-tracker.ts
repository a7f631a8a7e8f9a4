// Maintains the client's list of endpoints: always those of its settings or from DNS, and in
// addition those from the cluster's member list or from the last run. So the client still finds the
// cluster after every member named in its settings was replaced.

import { silentLogger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { messageOf } from '../../runtime/error-text.ts';
import { type Random, shuffle } from '../../runtime/random.ts';
import { Task, type TaskEnvironment } from '../../runtime/tasks/task.ts';
import { inBackground } from '../../wire/api/background-call.ts';
import type { Member, MemberListResponse } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import type { KnownCluster } from './cluster-choice.ts';
import type { ClusterGuard } from './cluster-guard.ts';
import type { Endpoint } from './endpoint.ts';
import { type EndpointAddress, parseEndpoints, type Scheme } from './endpoint-address.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { memberEndpoints } from './member-endpoints.ts';
import { MemberFollower } from './member-follower.ts';
import { type MemberNews, memberListText } from './member-news.ts';

/** Pauses between lookups while no endpoint answers. */
const lookupMinMs = 1_000;
const lookupMaxDefaultMs = 30_000;

/** Finds the endpoints that the settings stand for: in DNS, or by asking members. */
export interface EndpointDiscovery {
  /** The subject of the lookup, for messages: `SRV records of example.org`. */
  readonly name: string;
  /** Rejects, or resolves with an empty list, if there are none. */
  readonly find: () => Promise<readonly string[]>;
  /** How often to repeat a successful lookup; default: only when no endpoint answers. */
  readonly refreshMs?: number;
  /** The longest pause between lookups while no endpoint answers; default 30 s. */
  readonly retryMaxMs?: number;
}

export interface RememberedCluster {
  /**
   * The endpoints in the settings at that time. If the settings have changed, this may describe
   * another cluster.
   */
  readonly configured: readonly string[];
  readonly clusterId: bigint;
  /** URLs of endpoints that belong to it. */
  readonly endpoints: readonly string[];
}

/** Storage that survives a restart. */
export interface ClusterMemory {
  /** Saved by the last run. */
  readonly last: RememberedCluster | undefined;
  /** Never throws, because losing this data does little harm. */
  save(cluster: RememberedCluster): void;
}

export interface ClusterTrackerOptions extends TaskEnvironment {
  readonly configured: readonly EndpointAddress[];
  readonly bareScheme: Scheme;
  readonly pool: EndpointPool;
  readonly guard: ClusterGuard;
  readonly service: Pick<Service, 'memberList'>;
  readonly inOrder: boolean;
  readonly keepsStandby: boolean;
  readonly discovery: EndpointDiscovery | undefined;
  readonly memory: ClusterMemory | undefined;
  readonly news: MemberNews | undefined;
  readonly announcedPeriodMs: number | undefined;
}

export class ClusterTracker {
  members: readonly Member[] = [];
  readonly #options: ClusterTrackerOptions;
  readonly #follower: MemberFollower;
  /** Undefined without a discovery. */
  readonly #lookups: Task | undefined;
  #configured: readonly EndpointAddress[];
  /**
   * Endpoints from the member list and from the previous one, because a member that was cut off may
   * have sent an old list.
   */
  #learned: readonly EndpointAddress[] = [];
  #learnedBefore: readonly EndpointAddress[] = [];
  #areConfiguredChecked = false;
  #saved = '';
  /** The last list, if the next read comes early only because nobody had announced that list. */
  #unannounced: MemberListResponse | undefined;

  constructor(options: ClusterTrackerOptions) {
    const { clock, news, random, service } = options;
    this.#options = options;
    this.#configured = options.configured;
    const { discovery } = options;
    const retry = { minMs: lookupMinMs, maxMs: discovery?.retryMaxMs ?? lookupMaxDefaultMs };
    const environment = { clock, random, log: silentLogger };
    this.#lookups =
      discovery && new Task(environment, { name: 'find endpoints', retry, run: () => this.#lookUp(discovery) });
    const pace = memberPace(clock, random, options.announcedPeriodMs);
    const announced = (): string | undefined => (this.#awaitsConfigured() ? undefined : news?.text);
    const isAnnounced = ({ members }: MemberListResponse): boolean => memberListText(members) === announced();
    const onList = (response: MemberListResponse): number => {
      this.#listed(response);
      this.#unannounced = isAnnounced(response) ? undefined : response;
      return pace.after(response, announced());
    };
    // Every start reads the list before its announcement.
    const postpone = (): number | undefined => {
      const last = this.#unannounced;
      this.#unannounced = undefined;
      return last !== undefined && isAnnounced(last) ? pace.after(last, announced()) : undefined;
    };
    news?.onChange(() => {
      const delayMs = pace.afterNews(news.text);
      // A client that has never been used reads the list when it has connected.
      const isUsed = options.pool.endpoints.some(({ state }) => state !== 'idle');
      if (delayMs !== undefined && isUsed) this.#follower.readIn(delayMs);
    });
    // A member that was cut off from the others must not report members that were removed long ago.
    this.#follower = new MemberFollower({
      service,
      ...environment,
      linearizable: true,
      metadata: inBackground,
      onList,
      postpone,
      retry: pausesAfterFailure,
    });
    this.#remember();
    if (options.configured.length === 0) void this.#lookups?.runNow();
  }

  changed(endpoint: Endpoint): void {
    if (endpoint.state === 'ready') {
      this.#unannounced = undefined;
      this.#follower.readIn(this.#options.random.next() * soonMs);
    } else if (endpoint.state === 'failed' && this.#hasNone() && !this.#lookups?.isRunning)
      this.#lookups?.want(lookupMinMs);
  }

  clusterKnown(cluster: KnownCluster): void {
    this.#save(cluster.id);
  }

  close(): void {
    this.#follower.close();
    void this.#lookups?.stop();
  }

  #listed({ members }: MemberListResponse): void {
    const { pool, guard } = this.#options;
    this.members = members;
    const endpoints = memberEndpoints(members, this.#configured);
    if (textOf(endpoints) !== textOf(this.#learned)) {
      this.#learnedBefore = this.#learned;
      this.#learned = endpoints;
      this.#updatePool();
      this.#save(guard.choice.cluster?.id);
    }
    pool.preferConfigured();
    if (this.#options.keepsStandby) pool.keepStandby();
    guard.compareAgain();
    // Check each endpoint of the settings once, to report one that leads elsewhere before it is
    // needed.
    if (!this.#areConfiguredChecked) {
      this.#areConfiguredChecked = true;
      void guard.inspectAll(0);
    }
  }

  /** Calls return to an endpoint of the settings when a list is read. */
  #awaitsConfigured(): boolean {
    const { endpoints, inUse } = this.#options.pool;
    return inUse?.isLearned === true && endpoints.some(({ isLearned, state }) => !isLearned && state === 'ready');
  }

  #updatePool(): void {
    const { pool, random, inOrder } = this.#options;
    const learned = [...this.#learned, ...this.#learnedBefore];
    // Otherwise all clients that lose the last endpoint of the settings would go to the same
    // member.
    if (!inOrder) shuffle(learned, random);
    pool.update(this.#configured, learned);
  }

  // ---- saved for the next run

  #remember(): void {
    const { memory, pool, guard, log, bareScheme } = this.#options;
    const last = memory?.last;
    if (last === undefined) return;
    const configured = this.#configuredNames();
    if (!configured.some((name) => last.configured.includes(name) || last.endpoints.includes(name))) {
      log.info('the endpoints in the settings have changed since the last run: discarding the remembered cluster');
      return;
    }
    this.#learned = last.endpoints.length === 0 ? [] : parseEndpoints(last.endpoints, bareScheme);
    this.#updatePool();
    guard.choice.restore(
      { id: last.clusterId, endpoint: `${last.endpoints[0]} (in the last run)` },
      pool.endpoints.filter(({ address }) => last.endpoints.includes(address.url)),
    );
  }

  #save(clusterId: bigint | undefined): void {
    const { memory, pool } = this.#options;
    if (memory === undefined || clusterId === undefined) return;
    const verified = pool.endpoints.filter((endpoint) => this.#options.guard.choice.clusterOf(endpoint) === clusterId);
    const urls = [...verified.map(({ address }) => address), ...this.#learned].map(({ url }) => url);
    const cluster = { configured: this.#configuredNames(), clusterId, endpoints: [...new Set(urls)].sort() };
    const text = `${cluster.configured} ${clusterId} ${cluster.endpoints}`;
    if (text === this.#saved) return;
    this.#saved = text;
    memory.save(cluster);
  }

  #configuredNames(): readonly string[] {
    const { configured, discovery } = this.#options;
    return configured.length > 0 ? configured.map(({ url }) => url) : [discovery!.name];
  }

  // ---- lookups

  /** No endpoint is in use, and none from the settings is available. */
  #hasNone(): boolean {
    const { endpoints } = this.#options.pool;
    return endpoints.every(({ state, isLearned }) => (isLearned ? state !== 'ready' : state === 'failed'));
  }

  /** Rejects while no endpoint is available. Resolves with the time until the next lookup, if there is one. */
  async #lookUp({ name, find, refreshMs }: EndpointDiscovery): Promise<number | undefined> {
    const { log, pool, bareScheme } = this.#options;
    let problem = 'there are none';
    let found: readonly EndpointAddress[] = [];
    try {
      const urls = await find();
      if (urls.length > 0) found = parseEndpoints(urls, bareScheme);
    } catch (error) {
      problem = messageOf(error);
    }
    if (this.#lookups?.isStopped) return undefined;
    if (found.length === 0) {
      const reason = `${name}: ${problem}`;
      if (pool.emptyReason !== reason) log.warn('no endpoints found', { name, error: problem });
      pool.emptyReason = reason;
    } else if (textOf(found) !== textOf(this.#configured)) {
      log.info('endpoints found', { name, endpoints: textOf(found) });
      this.#configured = found;
      this.#updatePool();
    }
    if (this.#hasNone()) throw new Error(problem);
    return refreshMs;
  }
}

/** Members and DNS servers list endpoints in any order. */
function textOf(endpoints: readonly EndpointAddress[]): string {
  return endpoints
    .map(({ url }) => url)
    .sort()
    .join(',');
}

/** Pauses are between half and all of this, so that the clients of a fleet spread out. */
const periodMs = 5_000;
/** A new member has no client URLs before it starts, and it may replace the only one. */
const changingPeriodMs = 1_000;
/** A member that never starts must not keep all clients busy. */
const changingMaxMs = 60_000;
/** While changes are announced, pauses are between this and half as much again. */
const announcedPeriodDefaultMs = 60_000;
/** A list of up to this many members may be replaced as a whole within a moment. */
const fewMembers = 2;
/** After an announcement, reads spread over this time. With few members, it is a sixth of it. */
const newsMs = 3_000;
const pausesAfterFailure = { minMs: periodMs, maxMs: 60_000 } as const;
/** After a member has returned, all its clients read the list; they spread over this period. */
const soonMs = 1_000;

/**
 * How often a client reads the member list. It must see a new member before the last old one is gone, and a large
 * fleet must not cause more load than its lease keepalives. The pauses, in ms.
 */
function memberPace(clock: Clock, random: Random, announcedPeriodMs = announcedPeriodDefaultMs) {
  let known = { text: '', count: 0, sinceMs: 0 };
  return {
    /** Undefined if the last list was the announced one. */
    afterNews(announced: string | undefined): number | undefined {
      if (announced === known.text) return undefined;
      return random.next() * (known.count <= fewMembers ? newsMs / 6 : newsMs);
    },
    /** `announced`: see `MemberNews`. */
    after({ members }: MemberListResponse, announced?: string): number {
      const nowMs = clock.monotonicMs();
      const text = memberListText(members);
      if (text !== known.text) known = { text, count: members.length, sinceMs: nowMs };
      const isIncomplete = members.some(({ isLearner, clientUrls }) => isLearner || clientUrls.length === 0);
      const isChanging = isIncomplete && nowMs - known.sinceMs < changingMaxMs;
      const isUrgent = isChanging && members.length <= fewMembers;
      if (announced === text && !isUrgent) return announcedPeriodMs * (1 + random.next() / 2);
      return (isChanging ? changingPeriodMs : periodMs) * (0.5 + random.next() / 2);
    },
  };
}

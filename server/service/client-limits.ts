// How much of a member one client may use at a time: requests, streams, watches and leases. The
// limits keep one client that runs wild from taking the whole member; they are far above what even
// a proxy with ten thousand clients needs.
//
// A client is a user, wherever its calls come from. Without one (authentication is disabled, or the
// caller has no valid credentials), it is the address that the call comes from. Several programs
// may be one client, so each limit has a reserve for its other programs and connections.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { withOuterHolder } from '../../common/runtime/limits/outer-holder.ts';
import type { Rate } from '../../common/runtime/limits/token-bucket.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { decorated } from '../../common/wire/api/decorated-service.ts';
import { discoveryLeaseName } from '../../common/wire/api/discovery-lease.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { MethodName, Service } from '../../common/wire/api/generated/service.ts';
import { proxyClientsName } from '../../common/wire/api/proxy-path.ts';
import { BoundStream } from './bound-stream.ts';

export const resources = ['requests', 'streams', 'watches', 'leases'] as const;
export type Resource = (typeof resources)[number];

/** Infinity: no limit. */
export type ClientLimits = Readonly<Record<Resource, number>>;

export const clientLimitDefaults: ClientLimits = {
  // More than one connection may have open (http2/limits.ts), and less than the proposals of all
  // clients (node/open-replica.ts).
  requests: 40_000,
  streams: 100_000,
  // Half of what a member serves.
  watches: 500_000,
  leases: 500_000,
};

/** The watches of all clients. Small clients may exceed `max` by `reserve`. */
export const memberWatches = { max: 1_000_000, reserve: 100_000 } as const;

/** Calls that wait for other clients count as streams, however long they take. */
const waitingCalls: ReadonlySet<MethodName> = new Set(['lock', 'campaign']);
/** Clients that use nothing are removed at this number, and then whenever it has doubled. */
const sweepAtMin = 1_024;
/**
 * A host shares its address, and perhaps its user, with the programs on it. So a connection with few
 * calls may exceed the limit of requests by a share, whatever another connection does. Requests are
 * only counted, because a FairShare would cost each of them time.
 */
const fewCalls = 64;
const reserveShare = 0.2;
const lineRate: Rate = { burst: 2, perSecond: 0.1 };

/** Metadata that is longer does not tell programs apart, because it would be kept with each lease. */
const labelCharsMax = 256;

type Lasting = Exclude<Resource, 'requests'>;
type Usage = { requests: number } & Record<Lasting, FairShare | undefined>;

export interface ClientsOptions {
  readonly limits: ClientLimits;
  readonly userOf: (call: Call) => string | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  /** Fewer for tests. */
  readonly memberWatches?: { readonly max: number; readonly reserve: number };
}

/** A client, as `Clients` knows it: `user alice`, or `address 10.0.0.7`. */
export type ClientName = string;

/** Only the first part may be shown: the caller chooses the text of the others. */
export type ClientHolder = readonly [client: ClientName, program: string, connection: string];

export class Clients {
  readonly #options: ClientsOptions;
  readonly #usages = new Map<ClientName, Usage>();
  readonly #watches: FairShare;
  readonly #log: ThrottledLog;
  #sweepAt = sweepAtMin;
  /** The last caller, a user or the address of one without: its next call needs no search. */
  #lastUser: string | undefined;
  #lastPeer: string | undefined;
  #lastUsage: Usage = nothing();
  /** Numbers since the start, for metrics. */
  readonly refusals: Record<Resource, number> = { requests: 0, streams: 0, watches: 0, leases: 0 };

  constructor(options: ClientsOptions) {
    this.#options = options;
    this.#watches = new FairShare({ name: 'watches', ...(options.memberWatches ?? memberWatches) });
    this.#log = new ThrottledLog(options.log, options.clock, lineRate);
  }

  /** How many clients are remembered. */
  get size(): number {
    return this.#usages.size;
  }

  nameOf(call: Call): ClientName {
    return this.#name(this.#options.userOf(call), call);
  }

  #name(user: string | undefined, call: Call): ClientName {
    return user === undefined ? addressOf(call.peer) : `user ${user}`;
  }

  holderOf(call: Call): ClientHolder {
    const label = (name: string): string => {
      const text = call.metadata.get(name) ?? '';
      return text.length > labelCharsMax ? '' : text;
    };
    // A host has one user agent for its registrations, its sessions and the clients of its etcd port.
    const purpose = [discoveryLeaseName, proxyClientsName].filter((name) => call.metadata.has(name));
    return [this.nameOf(call), [label('user-agent'), ...purpose].join('\n'), call.peer + label(proxyClientsName)];
  }

  /** Counts one more, unless the holder is refused. Each needs its `release`. */
  take(holder: ClientHolder, resource: Lasting): boolean {
    const [client, ...inner] = holder;
    const max = this.#options.limits[resource];
    const usage = this.#usages.get(client) ?? this.#add(client);
    usage[resource] ??= new FairShare({ name: resource, max, reserve: max * reserveShare });
    if (!usage[resource].admits(inner)) return this.#refused(client, resource);
    if (resource === 'watches') {
      if (!this.#watches.admits(holder)) return this.#refused(client, resource, this.#watches);
      this.#watches.add(holder);
    }
    usage[resource].add(inner);
    return true;
  }

  #refused(client: ClientName, resource: Resource, ofMember?: Limit): false {
    this.refusals[resource]++;
    const max = ofMember?.max ?? this.#options.limits[resource];
    this.#log.warn(`${ofMember ? 'this member' : 'a client'} has reached its limit of ${resource}`, { client, max });
    return false;
  }

  release(holder: ClientHolder, resource: Lasting, count = 1): void {
    const [client, ...inner] = holder;
    this.#usages.get(client)![resource]!.remove(inner, count);
    if (resource === 'watches') this.#watches.remove(holder, count);
  }

  /** The most that any client uses now. */
  largest(resource: Resource): number {
    return this.#largest(resource).used;
  }

  #largest(resource: Resource): { readonly client?: ClientName; readonly used: number } {
    let most: { readonly client?: ClientName; readonly used: number } = { used: 0 };
    for (const [client, usage] of this.#usages) {
      const used = usedOf(usage, resource);
      if (used > most.used) most = { client, used };
    }
    return most;
  }

  /** For the list of the process. A limit for each client is as full as it is for the largest one. */
  limits(): readonly Limit[] {
    const ofOneClient = resources.map((resource): Limit => {
      const largest = () => this.#largest(resource);
      return {
        name: `${resource} of one client`,
        max: this.#options.limits[resource],
        get used() {
          return largest().used;
        },
        largestHolder: () => largest().client,
      };
    });
    return [...ofOneClient, withOuterHolder(this.#watches)];
  }

  /** Returns the same Service, with limits for requests and streams. */
  over(service: Service): Service {
    return decorated(service, {
      unary: (handler, name) => {
        const isWaiting = waitingCalls.has(name);
        return (request, call) => {
          const release = isWaiting ? this.#admitStream(call) : this.#admitRequest(call);
          let result: unknown;
          try {
            result = handler(request, call);
          } catch (error) {
            release();
            throw error;
          }
          if (result instanceof Promise) result.then(release, release);
          else release();
          return result;
        };
      },
      stream: (open) => (call, out) => {
        const stream = new BoundStream(out, this.#admitStream(call));
        return stream.open(() => open(call, stream));
      },
    });
  }

  /** Counts a call, until the result is called. Its usage is not removed as long as it is counted. */
  #admitRequest(call: Call): () => void {
    const usage = this.#usageOf(call);
    const max = this.#options.limits.requests;
    if (usage.requests >= max && !fitsReserve(call, usage.requests - max, max)) {
      this.#refused(this.nameOf(call), 'requests');
      throw apiError('tooManyRequests');
    }
    usage.requests++;
    return () => {
      usage.requests--;
    };
  }

  #admitStream(call: Call): () => void {
    const holder = this.holderOf(call);
    if (!this.take(holder, 'streams')) throw apiError('tooManyRequests');
    return () => this.release(holder, 'streams');
  }

  #usageOf(call: Call): Usage {
    const user = this.#options.userOf(call);
    const peer = user === undefined ? call.peer : undefined;
    if (user === this.#lastUser && peer === this.#lastPeer) return this.#lastUsage;
    const client = this.#name(user, call);
    const usage = this.#usages.get(client) ?? this.#add(client);
    this.#lastUser = user;
    this.#lastPeer = peer;
    this.#lastUsage = usage;
    return usage;
  }

  #add(client: ClientName): Usage {
    if (this.#usages.size >= this.#sweepAt) {
      for (const [name, usage] of this.#usages) {
        if (resources.every((resource) => usedOf(usage, resource) === 0)) this.#usages.delete(name);
      }
      this.#sweepAt = Math.max(sweepAtMin, 2 * this.#usages.size);
      this.#lastUser = undefined;
      this.#lastPeer = undefined;
    }
    const usage = nothing();
    this.#usages.set(client, usage);
    return usage;
  }
}

function fitsReserve({ concurrentCalls = Number.POSITIVE_INFINITY }: Call, excess: number, max: number): boolean {
  return concurrentCalls <= Math.min(fewCalls, max * reserveShare) && excess < Math.floor(max * reserveShare);
}

function nothing(): Usage {
  return { requests: 0, streams: undefined, watches: undefined, leases: undefined };
}

function usedOf(usage: Usage, resource: Resource): number {
  return resource === 'requests' ? usage.requests : (usage[resource]?.used ?? 0);
}

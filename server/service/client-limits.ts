// How much of a member one client may use at a time: requests, streams, watches and leases. The
// limits keep one client that runs wild from taking the whole member; they are far above what even
// a proxy with ten thousand clients needs.
//
// A client is a user, wherever its calls come from. Without one (authentication is disabled, or the
// caller has no valid credentials), it is the address that the call comes from.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Rate } from '../../common/runtime/token-bucket.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { MethodName, Service } from '../../common/wire/api/generated/service.ts';
import { BoundStream } from './bound-stream.ts';
import { decorated } from './decorated-service.ts';

export const resources = ['requests', 'streams', 'watches', 'leases'] as const;
export type Resource = (typeof resources)[number];

/** Infinity: no limit. */
export type ClientLimits = Readonly<Record<Resource, number>>;

export const clientLimitDefaults: ClientLimits = {
  // More than one connection may have open (http2/limits.ts), and less than the proposals of all
  // clients (node/open-replica.ts).
  requests: 40_000,
  streams: 100_000,
  // Half of what a member serves (node/core-node.ts).
  watches: 500_000,
  leases: 500_000,
};

/** Calls that wait for other clients count as streams, however long they take. */
const waitingCalls: ReadonlySet<MethodName> = new Set(['lock', 'campaign']);
/** Clients that use nothing are removed at this number, and then whenever it has doubled. */
const sweepAtMin = 1_024;
/**
 * A host shares its address, and perhaps its user, with the programs on it. So a connection with few
 * calls may exceed the limit of requests by a share, whatever another connection does.
 */
const fewCalls = 64;
const reserveShare = 0.2;
const lineRate: Rate = { burst: 2, perSecond: 0.1 };

type Usage = Record<Resource, number>;

export interface ClientsOptions {
  readonly limits: ClientLimits;
  readonly userOf: (call: Call) => string | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A client, as `Clients` knows it: `user alice`, or `address 10.0.0.7`. */
export type ClientName = string;

export class Clients {
  readonly #options: ClientsOptions;
  readonly #usages = new Map<ClientName, Usage>();
  readonly #log: ThrottledLog;
  #sweepAt = sweepAtMin;
  /** The last caller, a user or the address of one without: its next call needs no search. */
  #lastUser: string | undefined;
  #lastPeer: string | undefined;
  #lastUsage: Usage = nothing();
  /** Numbers since the start, for metrics. */
  readonly refusals: Usage = nothing();

  constructor(options: ClientsOptions) {
    this.#options = options;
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

  /** Counts one more, unless the client has reached its limit. Each needs its `release`. */
  take(client: ClientName, resource: Resource): boolean {
    const usage = this.#usages.get(client) ?? this.#add(client);
    if (usage[resource] >= this.#options.limits[resource]) {
      this.#refused(client, resource);
      return false;
    }
    usage[resource]++;
    return true;
  }

  #refused(client: ClientName, resource: Resource): void {
    this.refusals[resource]++;
    const max = this.#options.limits[resource];
    this.#log.warn(`a client has reached its limit of ${resource}`, { client, max });
  }

  release(client: ClientName, resource: Resource, count = 1): void {
    this.#usages.get(client)![resource] -= count;
  }

  /** The most that any client uses now. */
  largest(resource: Resource): number {
    let most = 0;
    for (const usage of this.#usages.values()) most = Math.max(most, usage[resource]);
    return most;
  }

  /** Returns the same Service, with limits for requests and streams. */
  over(service: Service): Service {
    return decorated(service, {
      unary: (handler, name) => {
        const resource: Resource = waitingCalls.has(name) ? 'streams' : 'requests';
        return (request, call) => {
          const usage = this.#admit(call, resource);
          const release = (): void => {
            usage[resource]--;
          };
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
        const usage = this.#admit(call, 'streams');
        const stream = new BoundStream(out, () => usage.streams--);
        return stream.open(() => open(call, stream));
      },
    });
  }

  /** Counts a call. Its usage is not removed as long as it is counted. */
  #admit(call: Call, resource: Resource): Usage {
    const usage = this.#usageOf(call);
    const max = this.#options.limits[resource];
    if (usage[resource] >= max && !(resource === 'requests' && fitsReserve(call, usage.requests - max, max))) {
      this.#refused(this.nameOf(call), resource);
      throw apiError('tooManyRequests');
    }
    usage[resource]++;
    return usage;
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
        if (resources.every((resource) => usage[resource] === 0)) this.#usages.delete(name);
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
  return { requests: 0, streams: 0, watches: 0, leases: 0 };
}

// How the work of all routes and HTTP clients shares the file descriptors of the process, and the
// connections of the HTTP port. The loop asks before it opens anything (attempts.ts).
//
// Worked example with 1,024 descriptors: one route gets 384 connections, which need 768 sockets.
// Others share a reserve of 128, and 128 remain. Beside other roles, the route gets what they
// leave in the pool of the process (common/runtime/limits/descriptor-pool.ts).

import { peerNetwork } from '../../common/host/peer-network.ts';
import { withinDescriptors } from '../../common/port/listener/descriptor-limit.ts';
import { type DescriptorAccount, DescriptorPool } from '../../common/runtime/limits/descriptor-pool.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { heldRequestsLimit } from '../../common/runtime/limits/held-requests.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Destination } from '../balance/destination.ts';
import type { Endpoint } from '../sockets/open-instance.ts';

/** One address may have half of them: all requests in progress with their reserve, and some more. */
export const httpConnectionsMax = 30_000;
/** For each port whose requests are counted here. */
export const httpPortLimits = { connectionsMax: httpConnectionsMax, account: 'the HTTP port of the proxy' } as const;
const httpRequestsMax = 10_000;
/** Below this part of a limit, work is counted without a name, which is cheaper. */
const unnamedPart = 1 / 16;
const unnamed: Holder = [''];

/** The sockets that work has for itself. Calls of gRPC share those of both sides. */
const socketsOf = { tcp: 2, http1: 2, http2: 1, grpc: 0 } as const;

export interface SocketUser {
  readonly target: Destination | Endpoint;
  /** The address of the client. */
  readonly address?: string | undefined;
  /** Where its TCP route listens. */
  readonly route?: string;
  /** What the client speaks. Default: `tcp`. */
  readonly protocol?: keyof typeof socketsOf;
}

export class SocketShares {
  readonly sockets: FairShare;
  readonly httpRequests: FairShare;
  readonly #descriptors: DescriptorAccount;
  readonly #httpPort: DescriptorAccount;

  /** `socketsMax`: the descriptors that one client may have. */
  constructor(socketsMax: number = withinDescriptors(2_000_000), pool: DescriptorPool = new DescriptorPool(2 ** 30)) {
    this.#descriptors = pool.account('the sockets of the proxy', { forClaims: socketsMax / 6 });
    this.#httpPort = pool.port(httpPortLimits.account);
    const connectionsMax = Math.min(httpConnectionsMax, socketsMax);
    this.sockets = new FairShare({ name: 'proxy sockets', max: socketsMax, reserve: socketsMax / 6 });
    this.httpRequests = new FairShare({
      name: 'proxy requests',
      ...heldRequestsLimit({ wanted: httpRequestsMax, connectionsMax }),
    });
  }

  /** Counts the work until the result is called, or returns why it is refused. `isOpen`: it cannot be refused. */
  take(user: SocketUser, isOpen = false): (() => void) | string {
    const { httpRequests, sockets } = this;
    const { protocol = 'tcp' } = user;
    const amount = socketsOf[protocol];
    const requests = protocol === 'http1' ? 1 : 0;
    const isQuiet = sockets.used < sockets.max * unnamedPart && httpRequests.used < httpRequests.max * unnamedPart;
    const holder = isQuiet || amount === 0 ? unnamed : holderOf(user);
    if (!isOpen && requests > 0 && !httpRequests.admits(holder)) {
      return `${httpRequests.max} requests are already in progress at this proxy`;
    }
    if (!isOpen && amount > 0 && !sockets.admits(holder, amount)) {
      return `the proxy already uses ${sockets.max} sockets, which is its part of the limit of open files`;
    }
    if (!isOpen && amount > 0 && !this.#descriptors.admits(holder, amount)) {
      return `the proxy already uses ${sockets.used} sockets, and other clients of this process use the rest of its open files`;
    }
    const unclaim = this.#descriptors.claim(holder, amount);
    // The port has counted the connection of a request so far.
    this.#httpPort.count(-requests);
    this.#descriptors.count(amount);
    sockets.add(holder, amount);
    httpRequests.add(holder, requests);
    return () => {
      unclaim();
      this.#descriptors.count(-amount);
      this.#httpPort.count(requests);
      sockets.remove(holder, amount);
      httpRequests.remove(holder, requests);
    };
  }
}

/** The service comes first: a service that hangs makes all its clients hold their sockets. */
function holderOf({ address, route, target }: SocketUser): Holder {
  return [
    'service' in target ? shownName('service', target.service) : 'hosts outside the registry',
    shownName('route', route),
    shownName('address', peerNetwork(address)),
  ];
}

// The path of a call through proxies, in its metadata. Each proxy adds its name. A proxy that finds
// its own name there, or too many others, refuses the call. Without this, two proxies that are each
// other's upstream would forward a call forever.

import { ApiError, Status } from './status.ts';

/**
 * `10.0.0.1:23790/3f0a…,10.0.0.2:23790/91bc…`: the listening address of each proxy, and a random id
 * that makes it unique.
 */
export const proxyPathName = 'rollcall-via';
/**
 * The addresses from which the proxies got the call, in the same order: the first is the client's.
 * Each proxy can only vouch for the last one, and what comes from elsewhere is a mere claim.
 */
export const proxyClientsName = 'rollcall-clients';
/** How many proxies a call may pass; no sensible setup needs this many. */
export const proxiesMax = 8;

/** `[IPv6]:port` needs 47. */
const addressCharsMax = 64;

const refusal = 'rollcall proxy: the calls go';

/** Adds this proxy to the path. Throws the refusal if the call has been here before. */
export function extendProxyPath(path: string | undefined, self: string): string {
  const names = path === undefined || path === '' ? [] : path.split(',');
  const before = names.indexOf(self);
  if (before >= 0) {
    const loop = [...names.slice(before), self].map(addressOf).join(' -> ');
    throw refuse(
      `in a loop: ${loop}; a proxy's --endpoints, or a member's --advertise-client-urls, name a proxy instead of a member`,
    );
  }
  if (names.length >= proxiesMax) {
    throw refuse(`through more than ${proxiesMax} proxies: ${[...names, self].map(addressOf).join(' -> ')}`);
  }
  return [...names, self].join(',');
}

/** Adds the address from which this proxy got the call. */
export function extendProxyClients(clients: string | undefined, peer: string): string {
  const before = clients === undefined ? [] : clients.split(',').slice(1 - proxiesMax);
  return [...before.map((address) => address.slice(0, addressCharsMax)), peer].join(',');
}

/** Whether a proxy refused the call because of its path. */
export function isProxyLoop(error: unknown): error is ApiError {
  return error instanceof ApiError && error.status === Status.FAILED_PRECONDITION && error.message.startsWith(refusal);
}

function refuse(how: string): ApiError {
  return new ApiError(Status.FAILED_PRECONDITION, `${refusal} ${how}`);
}

function addressOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/'));
}

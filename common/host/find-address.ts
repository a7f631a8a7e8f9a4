// Finds the address at which other hosts reach this one: the local address of its route to the
// cluster. If the cluster is reached through this host itself (a local member or proxy, a tunnel, a
// Unix socket), that route says nothing, and the addresses in the member list decide. The result is
// a loopback address only if the whole cluster is on loopback.

import { isIPv4, isIPv6 } from 'node:net';
import type { HostNetwork } from './host-network.ts';

export interface MemberUrls {
  readonly clientUrls: readonly string[];
  /** Empty for a proxy that reports itself as the only member. */
  readonly peerUrls: readonly string[];
}

export interface ClusterPlace {
  /** The endpoints that answer. */
  readonly endpoints: readonly string[];
  readonly members: readonly MemberUrls[];
  /**
   * The address in use. It stays while the route to any of these endpoints starts there, whether or
   * not they answer.
   */
  readonly current?: { readonly address: string; readonly endpoints: readonly string[] } | undefined;
  /** The endpoints have not answered yet. Without a route to one, the network may still be coming. */
  readonly needsRoute?: boolean;
}

/** `reason` completes "… is the address of this host: " and "no address: ". */
export interface AddressFinding {
  readonly address: string | undefined;
  readonly reason: string;
}

/** DNS root servers, as distant destinations. Nothing is sent to them. */
const farAway = ['198.41.0.4', '2001:503:ba3e::2:30'];

export async function findAddress(place: ClusterPlace, network: HostNetwork): Promise<AddressFinding> {
  const own = new Set(network.addresses());
  const waysTo = (urls: readonly string[]): Promise<readonly Way[]> =>
    Promise.all([...new Set(urls)].map((url) => wayTo(url, network, own)));
  const endpoints = await waysTo(place.endpoints);
  const { current } = place;
  const known = await waysTo(current?.endpoints ?? []);
  const remote = known.find((way) => isRemote(way) && way.source === current?.address) ?? endpoints.find(isRemote);
  if (remote !== undefined) return startOf(remote);
  if (place.needsRoute && endpoints.every(({ source }) => source === undefined)) {
    return found(undefined, `this host cannot resolve, or has no route to, ${place.endpoints.join(', ')}`);
  }

  const members: Way[] = [];
  for (const kind of ['clientUrls', 'peerUrls'] as const) {
    members.push(...(await waysTo(place.members.flatMap((member) => member[kind]))));
    const way = members.find(isRemote) ?? members.find(({ source }) => isPublic(source));
    if (way !== undefined) return startOf(way);
  }
  const local = endpoints.find(({ source }) => isPublic(source));
  if (local !== undefined) return startOf(local);

  const isCluster = place.members.length > 0 && place.members.every(({ peerUrls }) => peerUrls.length > 0);
  const loopback = endpoints.some(({ source }) => source === '::1') ? '::1' : '127.0.0.1';
  if (isCluster && members.every(({ url }) => saysLoopback(url))) return found(loopback, 'the cluster is on loopback');

  // During a boot, bridges and self-assigned addresses may be there before the network is.
  const guests = new Set(network.guestAddresses?.());
  const isLasting = (address: string | undefined): boolean => isPublic(address) && !address.startsWith('169.254.');
  for (const destination of farAway) {
    const source = await network.sourceTo(destination);
    if (isLasting(source)) return found(source, 'the default route starts there');
  }
  const rest = [...own].filter((address) => isLasting(address) && !guests.has(address));
  const [only, ...others] = rest.some(isIPv4) ? rest.filter(isIPv4) : rest;
  if (only !== undefined && others.length === 0) return found(only, 'it is the only one');
  if (only !== undefined) {
    return { address: undefined, reason: `there are several candidates: ${[only, ...others].join(', ')}` };
  }
  // Some names lead to loopback here but elsewhere on other hosts. However, this host has no route
  // to others, and has never had one.
  if (isCluster && !isPublic(current?.address) && members.every(({ isLoopback }) => isLoopback))
    return found(loopback, 'the cluster is on loopback');
  return { address: undefined, reason: 'this host has none that other hosts can connect to' };
}

function found(address: string | undefined, reason: string): AddressFinding {
  return { address, reason };
}

function startOf({ source, url }: Way): AddressFinding {
  return found(source, `the route to ${url} starts there`);
}

interface Way {
  readonly url: string;
  /** Undefined if the name is unknown or there is no route. */
  readonly source: string | undefined;
  /** The route ends on this host. */
  readonly isHere: boolean;
  readonly isLoopback: boolean;
}

/** Whether the route leaves this host from an address that others can connect to. */
function isRemote({ isHere, source }: Way): boolean {
  return !isHere && isPublic(source);
}

async function wayTo(url: string, network: HostNetwork, own: ReadonlySet<string>): Promise<Way> {
  const host = hostOf(url);
  if (host === undefined) return { url, source: undefined, isHere: true, isLoopback: true };
  const destinations = await destinationsOf(host, network);
  for (const destination of destinations) {
    const source = await network.sourceTo(destination);
    if (source === undefined) continue;
    const isLoopback = isLoopbackAddress(destination);
    return { url, source, isHere: isLoopback || isUnspecified(destination) || own.has(destination), isLoopback };
  }
  return { url, source: undefined, isHere: false, isLoopback: false };
}

async function destinationsOf(host: string, network: HostNetwork): Promise<readonly string[]> {
  if (isIPv4(host) || isIPv6(host)) return [host];
  // RFC 6761 section 6.3. Name servers may not answer queries for this name.
  return localhost.test(host) ? ['127.0.0.1', '::1'] : network.lookup(host);
}

const localhost = /^(?:.+\.)?localhost(?:\.localdomain)?\.?$/i;

/** Undefined for a Unix socket. */
function hostOf(url: string): string | undefined {
  const match = /^https?:\/\/(?:\[([^\]]*)\]|([^/:]*))/i.exec(url);
  return match === null ? undefined : (match[1] ?? match[2]);
}

function saysLoopback(url: string): boolean {
  const host = hostOf(url);
  return host === undefined || isLoopbackAddress(host) || localhost.test(host);
}

function isLoopbackAddress(address: string): boolean {
  return address === '::1' || (isIPv4(address) && address.startsWith('127.'));
}

export function isUnspecified(address: string): boolean {
  return address === '0.0.0.0' || address === '::';
}

/**
 * Whether other hosts can connect to the address. A link-local IPv6 address is useless without an
 * interface name.
 */
function isPublic(address: string | undefined): address is string {
  if (address === undefined || isUnspecified(address) || isLoopbackAddress(address)) return false;
  return !/^fe[89ab]/i.test(address);
}

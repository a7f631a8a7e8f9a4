// A TCP route as users write it: `[ADDR:]PORT=SERVICE[?name=value&…]`. --route and the routes file
// have the same form. Pure.
//
//   5432=db                                  127.0.0.1:5432 leads to the service db
//   0.0.0.0:443=web?tag=v2&idle-timeout=5m   every interface; instances with the tag v2
//   9090=web?port=grpc                       the port of web that has the name grpc
//   5433=db?dc=dc2                           the service db of the datacenter dc2

import { formatHostPort, type HostPort, parseListenAddress } from '../../common/config/host-port.ts';
import { nearestName } from '../../common/config/nearest.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { labelProblem, quoted } from '../../registry/model/dns-label.ts';
import type { Destination } from './balancer.ts';
import { directConnectMs, type Limits } from './work.ts';

export interface Route extends Destination {
  readonly listen: HostPort;
  /** Tells the instance the client's address, in a PROXY protocol header. */
  readonly proxyProtocol: 'v2' | undefined;
  /** How long to wait for a connection to one instance. 0: two seconds, but as long as TCP for the last candidate. */
  readonly connectTimeoutMs: number;
  /**
   * After this time without an answer, another instance gets the client's first bytes as well. 0:
   * never, because not every protocol allows that.
   */
  readonly answerTimeoutMs: number;
  /** Resets a client that waits for an instance that has been frozen for this time. 0: never. */
  readonly frozenTimeoutMs: number;
  /** Closes connections without traffic. 0: never. */
  readonly idleTimeoutMs: number;
  /** Resets connections to an instance that the route has not led to for this time. 0: never. */
  readonly unmatchedTimeoutMs: number;
  readonly connectionsMax: number;
  /** How many more there may be for clients that have few. */
  readonly connectionsReserve: number;
}

const connectTimeoutMsDefault = 2_000;
const connectionsMaxDefault = 10_000;
/** Timers have 31 bits of milliseconds. */
const timeoutMsMax = 2 ** 31 - 1;

/** The settings of a route that has none. */
export const routeDefaults = {
  tag: undefined,
  proxyProtocol: undefined,
  connectTimeoutMs: 0,
  answerTimeoutMs: 0,
  frozenTimeoutMs: 0,
  idleTimeoutMs: 0,
  unmatchedTimeoutMs: 0,
  connectionsMax: connectionsMaxDefault,
  connectionsReserve: connectionsMaxDefault / 2,
} as const;

export function limitsOf(route: Pick<Route, Extract<keyof Route, `${string}TimeoutMs`>>): Limits {
  return {
    connectMs: route.connectTimeoutMs || connectTimeoutMsDefault,
    lastConnectMs: route.connectTimeoutMs || directConnectMs,
    hedgeMs: route.answerTimeoutMs,
    responseMs: 0,
    idleMs: route.idleTimeoutMs,
    frozenMs: route.frozenTimeoutMs,
    unmatchedMs: route.unmatchedTimeoutMs,
  };
}

export type ParsedRoute = { readonly route: Route } | { readonly problem: string };

type Settings = { -readonly [Name in keyof Route]: Route[Name] };
/** Returns what was expected instead, if the value is not valid. */
type Setter = (settings: Settings, value: string) => string | undefined;

const setters: Readonly<Record<string, Setter>> = {
  tag: (settings, value) => {
    settings.tag = value;
    return value === '' ? 'a tag' : undefined;
  },
  port: (settings, value) => {
    settings.portName = value;
    return value === '' ? 'the name of a port' : undefined;
  },
  dc: (settings, value) => {
    settings.datacenter = value.toLowerCase();
    return labelProblem('datacenter', value) === undefined ? undefined : 'the name of a datacenter';
  },
  caller: (settings, value) => {
    settings.caller = value;
    return /^[\w.-]{1,255}$/.test(value) ? undefined : 'the name of a service';
  },
  'proxy-protocol': (settings, value) => {
    settings.proxyProtocol = 'v2';
    return value === 'v2' ? undefined : 'v2, the only supported version';
  },
  'connect-timeout': duration('connectTimeoutMs', 1),
  'answer-timeout': duration('answerTimeoutMs', 1),
  'frozen-timeout': duration('frozenTimeoutMs', 0),
  'idle-timeout': duration('idleTimeoutMs', 0),
  'unmatched-timeout': duration('unmatchedTimeoutMs', 1),
  'max-connections': (settings, value) => {
    settings.connectionsMax = Number(value);
    settings.connectionsReserve = 0;
    return /^[1-9]\d{0,6}$/.test(value) ? undefined : 'a whole number from 1 to 9999999';
  },
};

export function parseRoute(text: string): ParsedRoute {
  const match = /^([^=?]*)=([^=?]*)(?:\?(.*))?$/.exec(text.trim());
  if (match === null) return { problem: `${quoted(text)} is not a route; expected [ADDR:]PORT=SERVICE[?tag=TAG]` };
  const [address, service, query] = match.slice(1).map((part = '') => part.trim()) as [string, string, string];
  const listen = parseListenAddress(address);
  if (listen === undefined) {
    return { problem: `${quoted(address)} is not an address; expected PORT, ADDR:PORT or [ADDR]:PORT` };
  }
  if (!/^[\w.-]+$/.test(service)) return { problem: `${quoted(service)} is not the name of a service` };
  const route: Settings = { listen, service, ...routeDefaults };
  for (const [name, value] of new URLSearchParams(query)) {
    const setter = Object.hasOwn(setters, name) ? setters[name] : undefined;
    if (setter === undefined) return { problem: unknownSetting(name) };
    const expected = setter(route, value);
    if (expected !== undefined) return { problem: `${name}=${value}: expected ${expected}` };
  }
  return { route };
}

/** The first address that two of the routes listen on, if any. */
export function repeatedAddress(routes: readonly Route[]): string | undefined {
  const seen = new Set<string>();
  for (const { listen } of routes) {
    const address = formatHostPort(listen);
    if (listen.port !== 0 && seen.has(address)) return address;
    seen.add(address);
  }
  return undefined;
}

function duration(property: Extract<keyof Route, `${string}TimeoutMs`>, minMs: number): Setter {
  return (settings, value) => {
    const ms = parseDuration(value);
    if (ms === undefined || ms < minMs || ms > timeoutMsMax) return 'a duration such as 500ms, 10s or 5m';
    settings[property] = ms;
    return undefined;
  };
}

function unknownSetting(name: string): string {
  const nearest = nearestName(name, Object.keys(setters));
  const hint = nearest === undefined ? `known are ${Object.keys(setters).join(', ')}` : `did you mean ${nearest}?`;
  return `${quoted(name)} is not a setting of a route; ${hint}`;
}

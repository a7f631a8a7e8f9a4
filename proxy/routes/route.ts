// A TCP route as users write it: `[ADDR:]PORT=SERVICE[?name=value&…]`. --route and the routes file
// have the same form. Pure.
//
//   5432=db                                  127.0.0.1:5432 leads to the service db
//   5432=primary.db                          its instances with the tag primary
//   0.0.0.0:443=web?tag=v2&idle-timeout=5m   every interface; instances with the tag v2
//   9090=web?port=grpc                       the port of web that has the name grpc
//   5433=db?dc=dc2                           the service db of the datacenter dc2

import { formatHostPort, type HostPort, parseListenAddress } from '../../common/config/host-port.ts';
import { nearestName } from '../../common/config/nearest.ts';
import { labelProblem, quoted } from '../../registry/records/names/dns-label.ts';
import { parseServiceName, usualDomains } from '../../registry/records/names/service-name.ts';
import {
  durationFrom,
  type SettingField,
  type TrafficSettings,
  trafficSettings,
} from '../../registry/records/routing/traffic-settings.ts';
import { type Limits, limitsFor } from '../attempts/limits.ts';
import type { Destination } from '../balance/balancer.ts';

export interface Route extends Destination {
  readonly listen: HostPort;
  /**
   * After this time without an answer, another instance gets the client's first bytes as well. 0:
   * never, because not every protocol allows that.
   */
  readonly answerTimeoutMs: number;
  /** Only those that the route names. They take precedence over the rules of the service. */
  readonly settings: TrafficSettings;
}

const routeFields: readonly SettingField[] = [
  'proxyProtocol',
  'connectTimeoutMs',
  'frozenTimeoutMs',
  'idleTimeoutMs',
  'unmatchedTimeoutMs',
  'maxConnections',
];
const answerTimeout = durationFrom(1);

export function limitsOf({ answerTimeoutMs, settings }: Route): Limits {
  return { ...limitsFor('tcp', settings), hedgeMs: answerTimeoutMs, fixed: settings };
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
  'answer-timeout': (settings, value) => {
    settings.answerTimeoutMs = answerTimeout.parse(value) ?? 0;
    return settings.answerTimeoutMs === 0 ? answerTimeout.expected : undefined;
  },
  ...Object.fromEntries(routeFields.map((field) => [trafficSettings[field].name, setterOf(field)])),
};

export function parseRoute(text: string): ParsedRoute {
  const match = /^([^=?]*)=([^=?]*)(?:\?(.*))?$/.exec(text.trim());
  if (match === null) return { problem: `${quoted(text)} is not a route; expected [ADDR:]PORT=SERVICE[?tag=TAG]` };
  const [address, service, query] = match.slice(1).map((part = '') => part.trim()) as [string, string, string];
  const listen = parseListenAddress(address);
  if (listen === undefined) {
    return { problem: `${quoted(address)} is not an address; expected PORT, ADDR:PORT or [ADDR]:PORT` };
  }
  if (!/^[\w.-]+(:\d+)?$/.test(service)) return { problem: `${quoted(service)} is not the name of a service` };
  const named = parseServiceName(service, usualDomains);
  if (typeof named === 'string') return { problem: named };
  const route: Settings = { listen, tag: undefined, ...named, answerTimeoutMs: 0, settings: {} };
  for (const [name, value] of new URLSearchParams(query)) {
    const setter = Object.hasOwn(setters, name) ? setters[name] : undefined;
    if (setter === undefined) return { problem: unknownSetting(name) };
    if ({ tag: named.tag ?? named.id, port: named.portName, dc: named.datacenter }[name] !== undefined) {
      return {
        problem: `${name}=${value}: ${service} has that already; a dot in the name of a service is written as -`,
      };
    }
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

function setterOf(field: SettingField): Setter {
  const { expected, parse } = trafficSettings[field];
  return (route, text) => {
    const value = parse(text);
    route.settings = { ...route.settings, [field]: value };
    return value === undefined ? expected : undefined;
  };
}

function unknownSetting(name: string): string {
  const nearest = nearestName(name, Object.keys(setters));
  const hint = nearest === undefined ? `known are ${Object.keys(setters).join(', ')}` : `did you mean ${nearest}?`;
  return `${quoted(name)} is not a setting of a route; ${hint}`;
}

// Each setting for the traffic to a service, declared once: its name, its meaning, and its values as
// users write them and as they are stored. The rules of a service, the settings of a route and the
// flags of a host are made from this table. Pure.

import { isWholeIn } from '../../../common/runtime/parsed-values.ts';
import { formatDuration, parseDuration } from '../../../common/runtime/units.ts';

export type Balance = 'round-robin' | 'least' | 'source' | `header:${string}`;

/** An absent setting is left to the next source. A 0 or `off` overrides that source. */
export interface TrafficSettings {
  readonly connectTimeoutMs?: number;
  readonly responseTimeoutMs?: number;
  readonly idleTimeoutMs?: number;
  readonly frozenTimeoutMs?: number;
  readonly hedgeAfterMs?: number;
  readonly unmatchedTimeoutMs?: number;
  readonly protocol?: 'http' | 'grpc' | 'tcp';
  readonly balance?: Balance;
  readonly slowStartMs?: number;
  readonly tagHeader?: string;
  readonly maxConnections?: number;
  readonly proxyProtocol?: 'v2' | 'off';
}

export type SettingField = keyof TrafficSettings;

export interface ValueKind<T extends number | string = number | string> {
  readonly placeholder: string;
  /** Follows "expected" in a message. */
  readonly expected: string;
  /** Returns undefined if the text is not valid. */
  parse(text: string): T | undefined;
  /** Checks a stored value. */
  isValid(value: unknown): boolean;
  format(value: T): string;
}

export interface TrafficSetting extends ValueKind {
  /** The name in a flag or a route: `idle-timeout`. */
  readonly name: string;
  readonly help: string;
}

/** Timers have 31 bits of milliseconds. */
const durationMsMax = 2 ** 31 - 1;
const connectionsMax = 9_999_999;
/** The proxy takes these out of a request, and writes them itself. */
const proxyHeaders: readonly string[] = [
  'host',
  'connection',
  'content-length',
  'expect',
  'keep-alive',
  'te',
  'transfer-encoding',
  'upgrade',
  'via',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
];

export function durationFrom(minMs: number): ValueKind<number> {
  const isValid = (ms: unknown): boolean => typeof ms === 'number' && ms >= minMs && ms <= durationMsMax;
  return {
    placeholder: 'DURATION',
    expected: `a duration such as 500ms, 10s or 5m, with its unit, from ${minMs && formatDuration(minMs)} to 596h`,
    parse: (text) => [parseDuration(text)].find(isValid),
    isValid,
    format: formatDuration,
  };
}

function words(shown: Pick<ValueKind, 'expected' | 'placeholder'>, fits: (text: string) => boolean): ValueKind<string> {
  const isValid = (value: unknown): boolean => typeof value === 'string' && fits(value);
  return { ...shown, parse: (text) => (fits(text) ? text : undefined), isValid, format: String };
}

function oneOf(...values: readonly string[]): ValueKind<string> {
  const expected = `${values.slice(0, -1).join(', ')} or ${values.at(-1)}`;
  return words({ placeholder: values.join('|'), expected }, (text) => values.includes(text));
}

function isHeaderName(text: string): boolean {
  return /^\w[\w.-]{0,127}$/.test(text) && !proxyHeaders.includes(text.toLowerCase());
}

/** The name in `header:NAME`; undefined for the other ways to balance. */
export function balanceHeader(balance: string | undefined): string | undefined {
  return balance?.startsWith('header:') ? balance.slice('header:'.length) : undefined;
}

export const trafficSettings: Readonly<Record<SettingField, TrafficSetting>> = {
  connectTimeoutMs: {
    name: 'connect-timeout',
    help: 'timeout for connecting to an instance; if unset, the proxy tries the next instance after 1s (2s for TCP), and waits for the last instance until TCP gives up',
    ...durationFrom(1),
  },
  responseTimeoutMs: {
    name: 'response-timeout',
    help: 'how long an instance may take to begin its HTTP response after it has received the whole request; not for gRPC calls; 0 means no limit',
    ...durationFrom(0),
  },
  idleTimeoutMs: {
    name: 'idle-timeout',
    help: 'timeout for a connection, request or response that is idle, or whose data is not read; an idle gRPC call does not time out; 0 means no timeout',
    ...durationFrom(0),
  },
  frozenTimeoutMs: {
    name: 'frozen-timeout',
    help: 'how long a client waits for an instance that is frozen; 0 means no limit',
    ...durationFrom(0),
  },
  hedgeAfterMs: {
    name: 'hedge-after',
    help: 'send a GET, HEAD or OPTIONS request to a second instance too if the first has not responded within this time; 0 means never',
    ...durationFrom(0),
  },
  unmatchedTimeoutMs: {
    name: 'unmatched-timeout',
    help: 'reset the connections to an instance once their name has not led to it for this time, as after a failover or a drain; 0 means never',
    ...durationFrom(0),
  },
  protocol: {
    name: 'protocol',
    help: 'the protocol of instances that name none; virtual addresses balance http and grpc by request',
    ...oneOf('http', 'grpc', 'tcp'),
  },
  balance: {
    name: 'balance',
    help: "how the proxy chooses an instance: round-robin, least (fewest open requests), source (the client's address) or header:NAME",
    ...words(
      { placeholder: 'METHOD', expected: 'round-robin, least, source, or header:NAME with an end-to-end header' },
      (text) => ['round-robin', 'least', 'source'].includes(text) || isHeaderName(balanceHeader(text) ?? ''),
    ),
  },
  slowStartMs: {
    name: 'slow-start',
    help: "the time over which the proxy raises a new instance's share; 0 means at once",
    ...durationFrom(0),
  },
  tagHeader: {
    name: 'tag-header',
    help: 'a request goes to the instances with the tag that this header names, if any is available; off means no header',
    ...words({ placeholder: 'NAME', expected: 'the name of an end-to-end header, such as X-Version' }, isHeaderName),
  },
  maxConnections: {
    name: 'max-connections',
    help: 'how many connections and requests each proxy may have open; further ones are refused',
    placeholder: 'N',
    expected: `a whole number from 1 to ${connectionsMax}`,
    parse: (text) => (/^[1-9]\d{0,6}$/.test(text) ? Number(text) : undefined),
    isValid: (value) => isWholeIn(value, 1, connectionsMax),
    format: String,
  },
  proxyProtocol: {
    name: 'proxy-protocol',
    help: "send the client's address to instances in a PROXY protocol header; the instances must expect this header",
    ...oneOf('v2', 'off'),
  },
};

export const settingFields = Object.keys(trafficSettings) as readonly SettingField[];

/** The name of `max-connections` among the limits of a host. */
export const serviceLimitName = 'connections of a service';

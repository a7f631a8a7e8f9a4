// What the traffic settings mean for each way through the proxy, and which source of a setting wins:
// a route, then the rules of the service, then the flags of the host. Pure.

import { noRules } from '../../registry/records/routing/service-rules.ts';
import type { TrafficSettings } from '../../registry/records/routing/traffic-settings.ts';

/** A connection of a route or virtual address; or a request, a tunnel or a gRPC call of an HTTP client. */
export type ClientKind = 'tcp' | 'request' | 'tunnel' | 'call';

/** 0 means no limit. The next process reads them, so fields may only be added. */
export interface Limits {
  /** Until another instance is tried. */
  readonly connectMs: number;
  /** Until the last candidate is given up. Default: `connectMs`. */
  readonly lastConnectMs?: number | undefined;
  /** Without an answer after this time, a second instance gets safe work as well. */
  readonly hedgeMs: number;
  /** Until the answer begins. */
  readonly responseMs: number;
  /** Without a byte in either direction, unless `responseMs` applies. */
  readonly idleMs: number;
  /** How long a gRPC server may leave data unread. */
  readonly unreadMs?: number | undefined;
  /** How long the instance may have been frozen while the client waits. */
  readonly frozenMs: number;
  /** How long the client stays at an instance that its destination no longer leads to. */
  readonly unmatchedMs: number;
  /** The instance gets a header of the PROXY protocol first. */
  readonly hasPreamble?: boolean | undefined;
  readonly way?: ClientKind;
  /** The explicit settings of a route, which no rule changes. */
  readonly fixed?: TrafficSettings;
}

/** Longer than Linux tries to connect by default, which is 127 s. */
const directConnectMs = 130_000;
/** Between HTTP requests. Not an interval at which programs usually ask, because one would then fail. */
export const keepAliveMs = 330_000;
const unlimited = { hedgeMs: 0, responseMs: 0, idleMs: 0, frozenMs: 0, unmatchedMs: 0 } as const;

type GivenSettings = { readonly [Field in keyof TrafficSettings]?: TrafficSettings[Field] | undefined };

/** The limits for a service without rules. */
export function limitsFor(way: ClientKind, settings: GivenSettings = {}): Limits {
  const connectMs = way === 'tcp' ? 2_000 : 1_000;
  return withSettings({ ...unlimited, way, connectMs, lastConnectMs: directConnectMs }, settings);
}

const ruled = new WeakMap<TrafficSettings, WeakMap<Limits, Limits>>();

/** Returns the same object for the same arguments. */
export function underRules(limits: Limits, rules: TrafficSettings): Limits {
  if (rules === noRules) return limits;
  const byLimits = ruled.get(rules) ?? new WeakMap<Limits, Limits>();
  if (!byLimits.has(limits))
    ruled.set(rules, byLimits.set(limits, withSettings(limits, { ...rules, ...limits.fixed })));
  return byLimits.get(limits)!;
}

function withSettings(limits: Limits, settings: GivenSettings): Limits {
  const { way = 'tcp' } = limits;
  const { connectTimeoutMs, frozenTimeoutMs, hedgeAfterMs, idleTimeoutMs, proxyProtocol, responseTimeoutMs } = settings;
  // A call is still connecting while a frozen instance does not finish the handshake of HTTP/2.
  const handshakeMs = way === 'call' && frozenTimeoutMs ? Math.max(limits.connectMs, frozenTimeoutMs) : Infinity;
  return {
    ...limits,
    connectMs: connectTimeoutMs ?? limits.connectMs,
    lastConnectMs: connectTimeoutMs ?? Math.min(handshakeMs, limits.lastConnectMs ?? limits.connectMs),
    ...(way === 'request' && {
      hedgeMs: hedgeAfterMs ?? limits.hedgeMs,
      responseMs: responseTimeoutMs ?? limits.responseMs,
    }),
    ...(way === 'call' ? { unreadMs: idleTimeoutMs ?? limits.unreadMs } : { idleMs: idleTimeoutMs ?? limits.idleMs }),
    frozenMs: frozenTimeoutMs ?? (way === 'tcp' ? undefined : responseTimeoutMs) ?? limits.frozenMs,
    unmatchedMs: settings.unmatchedTimeoutMs ?? limits.unmatchedMs,
    hasPreamble: proxyProtocol === undefined ? limits.hasPreamble : proxyProtocol === 'v2',
  };
}

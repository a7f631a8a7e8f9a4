// Fields of an instance that only the keeper needs: whether it may be held when its agent goes
// silent, and which checks show that it is still fit. A value that cannot be read counts as absent,
// and never keeps an instance out of the answers.

import { isWholeIn } from '../../../common/runtime/parsed-values.ts';

/** A check without secrets. It has no host: it is only ever sent to the instance's address. */
export type HoldCheck = {
  readonly port: number;
  /** Present if it uses TLS; empty if it asks for no name. */
  readonly serverName?: string;
  /** Failures in a row that make it critical. */
  readonly fall: number;
} & (HttpHoldCheck | { readonly kind: 'grpc'; readonly service: string });

export interface HttpHoldCheck {
  readonly kind: 'http';
  readonly method: 'GET' | 'HEAD';
  readonly path: string;
  /** Those in `plainHeaders`, with `host` among them. */
  readonly headers: Readonly<Record<string, string>>;
  /** The agent sends it to loopback, where a server may have other pages. */
  readonly isLocal?: true;
}

export interface HoldTerms {
  /** It is never held. */
  readonly dropExpired?: true;
  readonly holdChecks?: readonly HoldCheck[];
}

export const holdChecksMax = 4;
/** Keepers of 0.4.0 ignore a check with a greater `fall`. */
export const holdFallMax = 100;
/** How long the keeper waits for the result of a check. */
export const holdCheckTimeoutMs = 10_000;
/** Headers that only describe a request, so that they are no secrets. */
export const plainHeaders: readonly string[] = ['host', 'accept', 'content-type'];

/** The same fields in the order in which they are stored. */
export function holdTerms({ dropExpired, holdChecks = [] }: HoldTerms): HoldTerms {
  return { ...(dropExpired ? { dropExpired } : {}), ...(holdChecks.length > 0 ? { holdChecks } : {}) };
}

export function parseHoldTerms({ dropExpired, holdChecks }: Readonly<Record<string, unknown>>): HoldTerms {
  return holdTerms({
    ...(dropExpired === true ? { dropExpired } : {}),
    ...(Array.isArray(holdChecks) ? { holdChecks: holdChecks.slice(0, holdChecksMax).filter(isHoldCheck) } : {}),
  });
}

/** Its texts go into a request as they are, so they must be valid there. */
export function isHoldCheck(value: unknown): value is HoldCheck {
  const {
    kind,
    port,
    serverName = '',
    fall,
    service,
    method,
    path,
    headers,
  } = Object(value) as Record<string, unknown>;
  if (!isWholeIn(port, 1, 65535) || !isWholeIn(fall, 1, holdFallMax) || !isText(serverName)) return false;
  if (kind === 'grpc') return isText(service);
  const fields = Object.entries(Object(headers) as object);
  const hasHeaders =
    fields.some(([name]) => name === 'host') && fields.every(([name, it]) => plainHeaders.includes(name) && isText(it));
  return (
    kind === 'http' && (method === 'GET' || method === 'HEAD') && isText(path) && /^\/\S*$/.test(path) && hasHeaders
  );
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && /^[ -~]{0,255}$/.test(value);
}

/** The same as `dropExpired`, for Consul's clients and containers, which can only set meta. */
export function dropsExpired(meta: Readonly<Record<string, string>>): boolean {
  return meta.drop_expired?.toLowerCase() === 'true';
}

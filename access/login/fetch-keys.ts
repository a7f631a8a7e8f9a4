// Fetches the public keys of an issuer: its JWKS (RFC 7517), perhaps by way of OpenID Connect Discovery.
// issuer-keys.ts decides when.

import { createLocalJWKSet } from 'jose/jwks/local';
import { sendOutside } from '../../common/http/http-proxy.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { type ClientTls, pemTls, publicTls } from '../../common/tls/client-tls.ts';
import type { IssuerPlace } from './jwt-settings.ts';
import { shownClaim } from './login-refusal.ts';

/** For all requests of one fetch together. */
const timeoutMs = 5_000;
const answerBytesMax = 1024 * 1024;
/** A JWT without a key id is tried with each of them. */
const keysMax = 100;
const redirectsMax = 3;

interface Fetching {
  readonly clock: Clock;
  readonly tls: ClientTls;
  readonly deadlineMs: number;
}

export type KeySet = ReturnType<typeof createLocalJWKSet>;
export type FetchKeys = typeof fetchKeys;

/** Rejects with an error that says what is wrong. */
export async function fetchKeys({ ca, kind, url }: IssuerPlace, clock: Clock): Promise<KeySet> {
  const fetching = { clock, tls: ca === '' ? publicTls : pemTls({ ca }), deadlineMs: clock.monotonicMs() + timeoutMs };
  const { keys } = await fetchObject(kind === 'jwks' ? new URL(url) : await discover(url, fetching), fetching);
  if (!Array.isArray(keys)) throw new Error('the answer has no list of keys');
  if (keys.length > keysMax) throw new Error(`the answer has more than ${keysMax} keys`);
  return createLocalJWKSet({ keys: keys.filter(isMapping) });
}

async function discover(issuerUrl: string, fetching: Fetching): Promise<URL> {
  const url = new URL(`${issuerUrl.replace(/\/$/, '')}/.well-known/openid-configuration`);
  const { issuer, jwks_uri: keysUrl } = await fetchObject(url, fetching);
  if (issuer !== issuerUrl)
    throw new Error(`it calls itself ${shownClaim(issuer)}, which must be the OIDCDiscoveryURL`);
  return nextUrl(keysUrl, url);
}

async function fetchObject(first: URL, { clock, deadlineMs, tls }: Fetching): Promise<Record<string, unknown>> {
  let url = first;
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const timeoutMs = Math.max(1, deadlineMs - clock.monotonicMs());
    const response = await sendOutside({ url, tls, clock, timeoutMs, headers: { accept: 'application/json, */*' } });
    const { body, headers, status } = response;
    if (status === 200) {
      const value = objectIn(await response.text(answerBytesMax));
      if (value === undefined) throw new Error(`${url.pathname} is not a JSON object`);
      return value as Record<string, unknown>;
    }
    body.destroy();
    if (status >= 400 || headers.location === undefined) throw new Error(`${url.pathname} has status ${status}`);
    url = nextUrl(headers.location, url);
  }
  throw new Error(`it redirects more than ${redirectsMax} times`);
}

/** Whoever can change plain HTTP could otherwise supply keys. */
function nextUrl(text: unknown, from: URL): URL {
  const url = typeof text === 'string' ? attempt(() => new URL(text, from)) : undefined;
  if (url?.protocol === 'https:' || url?.protocol === from.protocol) return url;
  throw new Error(`it refers to ${shownClaim(text)}, which is not an HTTPS URL`);
}

// Checks the registered claims (RFC 7519 section 4.1) of a JWT whose signature is valid, as Consul does. With
// OIDC discovery, Consul has other rules: `exp` is required and has no leeway, and any audience passes unless
// the method names some. Pure.

import type { JwtSettings } from './jwt-settings.ts';
import { LoginRefusal, shownClaim } from './login-refusal.ts';

export type Claims = Readonly<Record<string, unknown>>;

const discoverySkewSeconds = 60;

/** Throws a LoginRefusal. */
export function checkClaims(claims: Claims, settings: JwtSettings, wallMs: number): void {
  const { source } = settings;
  for (const name of ['iss', 'sub', 'jti']) if (typeof (claims[name] ?? '') !== 'string') throw mistyped(name, 'text');
  for (const issuer of [settings.issuer, source.kind === 'discovery' ? source.url : '']) {
    if (issuer === '' || claims.iss === issuer) continue;
    throw new LoginRefusal('issuer', `the JWT is from ${shownClaim(claims.iss)}, not from ${shownClaim(issuer)}`);
  }
  const { fromSeconds, untilSeconds } = validityOf(claims, settings);
  const [early, late] = [fromSeconds - wallMs / 1000, wallMs / 1000 - untilSeconds];
  if (late > 0) throw new LoginRefusal('time', `the JWT is expired, by ${Math.ceil(late)} s on this clock`);
  if (early > 0) throw new LoginRefusal('time', `the JWT is not valid yet, by ${Math.ceil(early)} s on this clock`);
  checkAudience(claims, settings);
}

function validityOf(claims: Claims, settings: JwtSettings): Record<'fromSeconds' | 'untilSeconds', number> {
  const { afterSeconds, beforeSeconds, skewSeconds, source } = settings;
  const [exp = 0, nbf = 0, iat = 0] = ['exp', 'nbf', 'iat'].map((name) => {
    const value = claims[name] ?? 0;
    if (typeof value !== 'number' || !Number.isFinite(value)) throw mistyped(name, 'a number');
    return Math.trunc(value);
  });
  if (source.kind === 'discovery') {
    if (exp === 0) throw new LoginRefusal('time', 'the JWT has no exp');
    return { fromSeconds: nbf - discoverySkewSeconds, untilSeconds: exp };
  }
  if (exp === 0 && nbf === 0 && iat === 0) throw new LoginRefusal('time', 'the JWT has none of exp, nbf and iat');
  const start = nbf === 0 && iat === 0 ? exp - beforeSeconds : Math.max(nbf, iat);
  return { fromSeconds: start - skewSeconds, untilSeconds: (exp || start + afterSeconds) + skewSeconds };
}

function checkAudience({ aud = [] }: Claims, { audiences, source }: JwtSettings): void {
  const named: readonly unknown[] = [aud].flat();
  if (named.some((each) => typeof each !== 'string')) throw mistyped('aud', 'text or a list of texts');
  if (audiences.some((each) => named.includes(each))) return;
  if (audiences.length === 0 && (named.length === 0 || source.kind === 'discovery')) return;
  const bound = audiences.length === 0 ? 'has no BoundAudiences' : `is for ${shownClaim(audiences)}`;
  throw new LoginRefusal('audience', `the JWT is for the audience ${shownClaim(named)}, and the method ${bound}`);
}

function mistyped(name: string, expected: string): LoginRefusal {
  return new LoginRefusal('format', `the claim ${name} of the JWT is not ${expected}`);
}

// The value of --auth-token, with etcd's syntax: `simple`, or `jwt` with its options. The key files
// are read in signing-keys.ts.

import { secretPath } from '../../common/files/secret-path.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { parseDuration } from '../../common/runtime/units.ts';

/** A method of JSON Web Tokens (RFC 7518, RFC 8037); etcd accepts these. */
const methods = ['RS', 'PS', 'ES', 'HS'].flatMap((kind) => ['256', '384', '512'].map((bits) => kind + bits));
const signMethods: readonly string[] = [...methods, 'EdDSA'];

export interface JwtSettings {
  readonly kind: 'jwt';
  readonly signMethod: string;
  /** Paths; empty for none. */
  readonly publicKeyFile: string;
  readonly privateKeyFile: string;
  readonly ttlMs: number;
}

export type AuthTokenSettings = { readonly kind: 'simple' } | JwtSettings;

/** Throws UsageError. */
export function parseAuthToken(text: string): AuthTokenSettings {
  const [given, ...pairs] = text.split(',');
  const kind = given || 'simple';
  const refuse = (why: string): never => {
    throw new UsageError(`--auth-token: ${why}`);
  };
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    const name = pair.slice(0, at);
    if (at < 1 || at === pair.length - 1) refuse(`"${pair}" is not an option: expected name=value`);
    if (options.has(name)) refuse(`${name} is given twice`);
    options.set(name, pair.slice(at + 1));
  }
  const take = (name: string, otherwise = ''): string => {
    const value = options.get(name) ?? otherwise;
    options.delete(name);
    return value;
  };
  if (kind !== 'simple' && kind !== 'jwt') return refuse(`"${kind}" is not a kind of token (must be simple or jwt)`);
  if (kind === 'simple') {
    // etcd ignores options of simple tokens.
    return { kind };
  }
  const signMethod = take('sign-method');
  if (!signMethods.includes(signMethod)) {
    refuse(`sign-method "${signMethod}" is not known (must be one of: ${signMethods.join(', ')})`);
  }
  const ttl = take('ttl', '5m');
  const ttlMs = parseDuration(ttl);
  if (ttlMs === undefined || ttlMs <= 0) return refuse(`ttl "${ttl}" is not valid: expected a duration such as 5m`);
  const settings = { signMethod, ttlMs, publicKeyFile: take('pub-key'), privateKeyFile: secretPath(take('priv-key')) };
  const [unknown] = options.keys();
  if (unknown !== undefined) refuse(`jwt has no option "${unknown}"`);
  return { kind: 'jwt', ...settings };
}

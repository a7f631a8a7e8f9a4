// Reads the `Config` of an auth method of the type `jwt`. Hosts read it when a client stores it, and again
// for a login, so a field that this release does not know refuses logins instead of being ignored. Pure.

import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { JsonFields } from '../../common/consul/json-fields.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { parseDuration } from '../../common/runtime/units.ts';

/** All are asymmetric, so a public key can never serve as a secret. */
export const signingAlgorithms: readonly string[] = [
  ...['RS', 'PS', 'ES'].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`)),
  'EdDSA',
];
/** Every host keeps every method in memory. */
const configCharsMax = 64 * 1024;
/** RFC 7518 section 3.3. */
const rsaBitsMin = 2048;
/** Consul's defaults. */
const skewDefaultSeconds = 60;
const lifeDefaultSeconds = 150;

export interface IssuerPlace {
  readonly kind: 'jwks' | 'discovery';
  readonly url: string;
  /** PEM; empty for the public CAs. */
  readonly ca: string;
}

export interface JwtSettings {
  readonly source: IssuerPlace | { readonly kind: 'static'; readonly keys: readonly KeyObject[] };
  readonly algorithms: readonly string[];
  /** Empty for any. */
  readonly issuer: string;
  readonly audiences: readonly string[];
  /** From the name of a claim, or a JSON pointer, to its name below `value` or `list`. */
  readonly values: Readonly<Record<string, string>>;
  readonly lists: Readonly<Record<string, string>>;
  readonly skewSeconds: number;
  /** How long a JWT without `exp` is valid. */
  readonly afterSeconds: number;
  /** How long before its `exp` a JWT without `nbf` and `iat` is valid. */
  readonly beforeSeconds: number;
}

/** Throws a FieldProblem. */
export function readJwtSettings(config: unknown): JwtSettings {
  const read = (fields: JsonFields): JwtSettings => {
    if (JSON.stringify(config ?? {}).length > configCharsMax) {
      throw fields.problem('JSON', `has more than ${configCharsMax} characters`);
    }
    const source = sourceIn(fields);
    const algorithms = textsIn(fields, 'JWTSupportedAlgs');
    const unknown = algorithms.find((each) => !signingAlgorithms.includes(each));
    if (unknown !== undefined) {
      throw fields.problem('JWTSupportedAlgs', `expected some of ${signingAlgorithms.join(', ')}`);
    }
    const usual = source.kind === 'discovery' ? ['RS256'] : signingAlgorithms;
    return {
      source,
      algorithms: algorithms.length > 0 ? algorithms : usual,
      issuer: fields.text('BoundIssuer'),
      audiences: textsIn(fields, 'BoundAudiences'),
      values: mappingIn(fields, 'ClaimMappings'),
      lists: mappingIn(fields, 'ListClaimMappings'),
      skewSeconds: leewayIn(fields, 'ClockSkewLeeway', skewDefaultSeconds),
      afterSeconds: leewayIn(fields, 'ExpirationLeeway', lifeDefaultSeconds),
      beforeSeconds: leewayIn(fields, 'NotBeforeLeeway', lifeDefaultSeconds),
    };
  };
  return JsonFields.read(config, read, 'Config: ');
}

/** Why no JWT can be verified with this key, or undefined. */
export function keyProblem({ asymmetricKeyDetails, asymmetricKeyType: type }: KeyObject): string | undefined {
  if (type === 'ec' || type === 'ed25519') return undefined;
  if (type !== 'rsa') return 'expected an RSA, ECDSA or Ed25519 key';
  return (asymmetricKeyDetails?.modulusLength ?? 0) < rsaBitsMin ? `an RSA key needs ${rsaBitsMin} bits` : undefined;
}

function sourceIn(fields: JsonFields): JwtSettings['source'] {
  const keys = textsIn(fields, 'JWTValidationPubKeys').map((pem) => keyIn(fields, pem));
  const [source, ...others] = [
    ...(keys.length > 0 ? [{ kind: 'static', keys } as const] : []),
    ...placeIn(fields, 'jwks', 'JWKS'),
    ...placeIn(fields, 'discovery', 'OIDCDiscovery'),
  ];
  if (source !== undefined && others.length === 0) return source;
  throw fields.problem('JWTValidationPubKeys, JWKSURL, OIDCDiscoveryURL', 'exactly one of them must be set');
}

function keyIn(fields: JsonFields, pem: string): KeyObject {
  const invalid = (text: string): Error => fields.problem('JWTValidationPubKeys', text);
  // Node would take it, and every host would get it.
  if (pem.includes('PRIVATE KEY')) throw invalid('this is a private key; give its public key');
  const key = attempt(() => createPublicKey(pem));
  if (key === undefined) throw invalid('expected a public key or a certificate in PEM');
  const problem = keyProblem(key);
  if (problem !== undefined) throw invalid(problem);
  return key;
}

function placeIn(fields: JsonFields, kind: IssuerPlace['kind'], name: string): readonly IssuerPlace[] {
  const [url, ca] = [fields.text(`${name}URL`), fields.text(`${name}CACert`, configCharsMax)];
  if (url === '' && ca !== '') throw fields.problem(`${name}CACert`, `needs ${name}URL`);
  if (url === '') return [];
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) throw fields.problem(`${name}URL`, 'expected an HTTP URL');
  if (new URL(url).username !== '') throw fields.problem(`${name}URL`, 'must not have a user');
  if (ca !== '' && attempt(() => new X509Certificate(ca)) === undefined) {
    throw fields.problem(`${name}CACert`, 'expected certificates in PEM');
  }
  return [{ kind, url, ca }];
}

/** Consul also takes one text for a list. */
function textsIn(fields: JsonFields, name: string): readonly string[] {
  const items: readonly unknown[] = [fields.any(name) ?? []].flat();
  if (items.every((item) => typeof item === 'string')) return items;
  throw fields.problem(name, 'expected a list of texts');
}

function mappingIn(fields: JsonFields, name: string): Readonly<Record<string, string>> {
  const pairs = fields.pairs(name);
  const targets = Object.values(pairs);
  if (new Set(targets).size < targets.length) throw fields.problem(name, 'two claims are mapped to the same name');
  return pairs;
}

/** As in Consul, 0 means the default, and a negative value none. */
function leewayIn(fields: JsonFields, name: string, defaultSeconds: number): number {
  const ms = durationOf(fields.any(name));
  if (ms === undefined) throw fields.problem(name, 'expected nanoseconds, or a duration such as 30s');
  return ms === 0 ? defaultSeconds : Math.max(0, ms / 1000);
}

/** In ms, from nanoseconds or from text with a unit. Nothing counts as 0. */
export function durationOf(value: unknown = 0): number | undefined {
  if (typeof value === 'string') return parseDuration(value || '0', 'ns');
  return typeof value === 'number' && Number.isFinite(value) ? value / 1e6 : undefined;
}

// Decides whether a JWT is valid for one auth method. jose verifies the signature, with a key and an
// algorithm that the method allows. Keys in the JWT's own header are never used.

import type { KeyObject } from 'node:crypto';
import { decodeProtectedHeader } from 'jose/decode/protected_header';
import { compactVerify } from 'jose/jws/compact/verify';
import { attempt } from '../../common/runtime/attempt.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { type Claims, checkClaims } from './check-claims.ts';
import type { FetchKeys } from './fetch-keys.ts';
import { firstResult, IssuerKeys } from './issuer-keys.ts';
import type { JwtSettings } from './jwt-settings.ts';
import { LoginRefusal, shownClaim } from './login-refusal.ts';

export const jwtCharsMax = 32 * 1024;

export class JwtVerifier {
  readonly settings: JwtSettings;
  readonly #clock: Clock;
  readonly #keys: IssuerKeys | readonly KeyObject[];

  constructor(settings: JwtSettings, clock: Clock, fetchKeys: FetchKeys) {
    const { source } = settings;
    this.settings = settings;
    this.#clock = clock;
    this.#keys = source.kind === 'static' ? source.keys : new IssuerKeys(() => fetchKeys(source, clock), clock);
  }

  /** Rejects with a LoginRefusal. */
  async verify(text: string): Promise<Claims> {
    const claims = objectIn(Buffer.from(await this.#signedPayload(text.trim())));
    if (claims === undefined || Array.isArray(claims)) throw new LoginRefusal('format', 'the JWT has no claims');
    checkClaims(claims as Claims, this.settings, this.#clock.wallMs());
    return claims as Claims;
  }

  async #signedPayload(jwt: string): Promise<Uint8Array> {
    if (jwt.length > jwtCharsMax) throw new LoginRefusal('format', `the JWT has more than ${jwtCharsMax} characters`);
    const header = jwt.split('.').length === 3 ? attempt(() => decodeProtectedHeader(jwt)) : undefined;
    const { alg, kid = '' } = header ?? {};
    if (typeof alg !== 'string' || typeof kid !== 'string') {
      throw new LoginRefusal('format', 'the bearer token is not a signed JWT');
    }
    const algorithms = [...this.settings.algorithms];
    if (!algorithms.includes(alg)) {
      const text = `the JWT has the algorithm ${shownClaim(alg)}, and the method allows ${algorithms.join(', ')}`;
      throw new LoginRefusal('algorithm', text);
    }
    const verifyWith = (key: CryptoKey | KeyObject): Promise<Uint8Array | undefined> =>
      compactVerify(jwt, key, { algorithms }).then(
        ({ payload }) => payload,
        // Another key may fit.
        () => undefined,
      );
    const payload = await (this.#keys instanceof IssuerKeys
      ? this.#keys.withKey({ alg, ...(kid !== '' && { kid }) }, verifyWith)
      : firstResult(this.#keys, verifyWith));
    if (payload !== undefined) return payload;
    const hint = kid === '' ? '' : `, whose key id is ${shownClaim(kid)}`;
    throw new LoginRefusal('signature', `no key of the method fits the signature of the JWT${hint}`);
  }
}

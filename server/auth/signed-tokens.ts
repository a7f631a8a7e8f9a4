// JSON Web Tokens (--auth-token=jwt,…), with etcd's claims: `username`, `revision` and `exp`. A
// member with the key can issue them, and the others need not hear of it. The revision in a token
// never changes: after a change of users or roles its owner must authenticate again.

import type { KeyObject } from 'node:crypto';
import { type JWTPayload, jwtVerify, SignJWT } from 'jose';
import { authRevisionStep } from '../../access/identity/after-restore.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { Requester } from '../commands/generated/commands.ts';
import type { IssuedToken, Tokens } from './tokens.ts';

/** How many verified tokens to remember; the oldest makes room. */
const rememberedMax = 10_000;
/** Longer texts are refused unread. */
const tokenCharsMax = 8_192;

export interface SigningKeys {
  /** `RS256`, `ES384`, `EdDSA`, … */
  readonly algorithm: string;
  readonly verify: KeyObject;
  /** Undefined on a member that only checks tokens. */
  readonly sign: KeyObject | undefined;
  readonly ttlMs: number;
}

interface Verified {
  readonly requester: Requester;
  /** Wall clock, in milliseconds. */
  readonly expiresMs: number;
}

export class SignedTokens implements Tokens {
  readonly #keys: SigningKeys;
  readonly #clock: Clock;
  readonly #revision: () => number;
  readonly #verified = new Map<string, Verified>();

  /** `revision` returns that of the users. */
  constructor(keys: SigningKeys, clock: Clock, revision: () => number = () => 0) {
    this.#revision = revision;
    this.#keys = keys;
    this.#clock = clock;
  }

  find(token: string): Requester | undefined {
    const found = this.#verified.get(token);
    if (found === undefined || found.expiresMs > this.#clock.wallMs()) return found?.requester;
    this.#verified.delete(token);
    return undefined;
  }

  async learn(token: string): Promise<void> {
    if (token.length > tokenCharsMax) return;
    const { algorithm, verify } = this.#keys;
    const options = { algorithms: [algorithm], currentDate: new Date(this.#clock.wallMs()) };
    const claims = await jwtVerify(token, verify, options).then(
      ({ payload }) => payload,
      () => undefined,
    );
    const requester = claims === undefined ? undefined : identityOf(claims);
    // Only calls about keys compare revisions, so a token from before a restore could still change users.
    const restoredAt = this.#revision() - (this.#revision() % authRevisionStep);
    if (requester === undefined || requester.revision < restoredAt) return;
    const [oldest] = this.#verified.keys();
    if (this.#verified.size >= rememberedMax && oldest !== undefined) this.#verified.delete(oldest);
    this.#verified.set(token, { requester, expiresMs: (claims?.exp ?? Number.POSITIVE_INFINITY) * 1000 });
  }

  async issue(username: string, revision: number): Promise<IssuedToken> {
    const { algorithm, sign, ttlMs } = this.#keys;
    if (sign === undefined) throw new ApiError(Status.UNKNOWN, 'auth: token signing attempted with verify-only key');
    const token = await new SignJWT({ username, revision })
      .setProtectedHeader({ alg: algorithm, typ: 'JWT' })
      .setExpirationTime(Math.floor((this.#clock.wallMs() + ttlMs) / 1000))
      .sign(sign)
      .catch((error: unknown) => {
        throw apiError('authFailed', error);
      });
    return { token, announcement: undefined };
  }
}

function identityOf({ username, revision }: JWTPayload): Requester | undefined {
  if (typeof username !== 'string' || username === '' || !Number.isSafeInteger(revision)) return undefined;
  return { user: username, revision: Math.max(0, revision as number) };
}

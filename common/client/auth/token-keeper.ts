// The token of a client's user: authenticates before the first call, and again when a server
// refuses the token. Callers share one login at a time, and login-pace.ts decides when it is sent.

import { withDeadline } from '../../runtime/at-most.ts';
import { backoffMs } from '../../runtime/backoff.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Random } from '../../runtime/random.ts';
import type { MaybePromise } from '../../wire/api/call.ts';
import { isApiError } from '../../wire/api/errors.ts';
import { AuthenticateRequest, type AuthenticateResponse } from '../../wire/api/generated/messages.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { LoginPace } from './login-pace.ts';

export interface UserPassword {
  readonly user: string;
  readonly password: string;
}

/** After a refused password, calls fail with the same error for at least this long: checking one is costly. */
const refusalMs = 1_000;
/** Calls wait this long for a login. Then they fail, but the login goes on. */
const waitMsMax = 10_000;

export interface TokenKeeperOptions {
  readonly credentials: UserPassword;
  readonly authenticate: (request: AuthenticateRequest) => MaybePromise<AuthenticateResponse>;
  readonly clock: Clock;
  /** Without it, a login is sent at once. */
  readonly pace?: LoginPace | undefined;
}

export class TokenKeeper {
  readonly #options: TokenKeeperOptions;
  /** The token of the last login, even if a server has refused it since. */
  lastToken: string | undefined;
  /** Undefined before the first attempt, and after a refusal. */
  #answer: { readonly token: string | undefined } | undefined;
  #login: Promise<string | undefined> | undefined;
  /** The login, until the calls that wait for it give up. */
  #wait: Promise<string | undefined> | undefined;
  #refusal: { readonly error: unknown; readonly untilMs: number } | undefined;

  constructor(options: TokenKeeperOptions) {
    this.#options = options;
  }

  /**
   * Resolves to undefined if the cluster does not authenticate its clients. Rejects if it does not
   * accept the password, or if the login takes long.
   */
  token(): MaybePromise<string | undefined> {
    if (this.#answer !== undefined) return this.#answer.token;
    const [{ clock }, refusal] = [this.#options, this.#refusal];
    if (refusal !== undefined && clock.monotonicMs() < refusal.untilMs) throw refusal.error;
    this.#login ??= this.#logIn().finally(() => {
      this.#login = undefined;
    });
    this.#wait ??= withDeadline(clock, waitMsMax, this.#login, loginIsLate).finally(() => {
      this.#wait = undefined;
    });
    return this.#wait;
  }

  async #logIn(): Promise<string | undefined> {
    const { clock, pace } = this.#options;
    if (pace !== undefined) await pace.turn();
    const sentMs = clock.monotonicMs();
    try {
      this.lastToken = await this.#authenticate();
    } catch (error) {
      const nowMs = clock.monotonicMs();
      const pauseMs = pace?.failed(nowMs - sentMs) ?? 0;
      if (isApiError(error, 'authFailed')) this.#refusal = { error, untilMs: nowMs + Math.max(refusalMs, pauseMs) };
      throw error;
    }
    pace?.succeeded();
    this.#answer = { token: this.lastToken };
    return this.lastToken;
  }

  async #authenticate(): Promise<string | undefined> {
    const { credentials, authenticate } = this.#options;
    const request = AuthenticateRequest.create({ name: credentials.user, password: credentials.password });
    try {
      return (await authenticate(request)).token;
    } catch (error) {
      if (!isApiError(error, 'authNotEnabled')) throw error;
      return undefined;
    }
  }

  /** A server did not accept this token: the next call authenticates again. */
  refused(token: string | undefined): void {
    if (this.#answer?.token === token) this.#answer = undefined;
  }
}

function loginIsLate(): never {
  throw new ApiError(Status.DEADLINE_EXCEEDED, 'context deadline exceeded: the login waits for the cluster');
}

/**
 * Whether a call with this token was refused for a reason that a new one removes. Without a token,
 * the server takes the name in the client's certificate for the user, who may have no rights. A
 * stream that was opened before authentication was enabled has no user, whatever its token.
 */
export function isTokenRefusal(error: unknown, token: string | undefined): boolean {
  if (isApiError(error, 'userEmpty') || isApiError(error, 'streamTokenEnded')) return true;
  if (token === undefined) return isApiError(error, 'permissionDenied');
  return isApiError(error, 'invalidAuthToken') || isApiError(error, 'authOldRevision');
}

/** With the pauses, members have at least two seconds to agree. */
const renewalsMax = 10;
const pauses = { minMs: 25, maxMs: 1_000 } as const;

export interface TokenRenewalsOptions {
  readonly keeper: TokenKeeper;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Decides how often one call is sent again because its token was refused, and after which pause. While authentication
 * is being enabled or disabled, members do not agree yet: one says that no token is needed, and another refuses the
 * call for lack of one.
 */
export class TokenRenewals {
  readonly #options: TokenRenewalsOptions;
  #count = 0;

  constructor(options: TokenRenewalsOptions) {
    this.#options = options;
  }

  /**
   * A server refused this token. Resolves when the call may ask the keeper for another one;
   * undefined if it was refused too often. The first time, there is no pause.
   */
  after(token: string | undefined): Promise<void> | undefined {
    const { keeper, clock, random } = this.#options;
    keeper.refused(token);
    const earlier = this.#count++;
    if (earlier === 0) return Promise.resolve();
    if (earlier === renewalsMax) return undefined;
    return new Promise((resolve) => clock.after(backoffMs(earlier - 1, { ...pauses, random }), resolve));
  }

  /** A server accepted the token. */
  reset(): void {
    this.#count = 0;
  }
}

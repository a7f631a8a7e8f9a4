// The token of a client's user: authenticates before the first call, and again when a server
// refuses the token. Callers share one attempt.

import type { Clock } from '../runtime/clock.ts';
import type { MaybePromise } from '../wire/api/call.ts';
import { isApiError } from '../wire/api/errors.ts';
import { AuthenticateRequest, type AuthenticateResponse } from '../wire/api/generated/messages.ts';

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

/**
 * After a refused password, calls fail with the same error for this long: checking one is costly.
 */
const refusalMs = 1_000;

export interface TokenKeeperOptions {
  readonly credentials: Credentials;
  readonly authenticate: (request: AuthenticateRequest) => MaybePromise<AuthenticateResponse>;
  readonly clock: Clock;
}

export class TokenKeeper {
  readonly #options: TokenKeeperOptions;
  /** Undefined before the first attempt, and after a refusal. */
  #answer: { readonly token: string | undefined } | undefined;
  #asking: Promise<string | undefined> | undefined;
  #refusal: { readonly error: unknown; readonly untilMs: number } | undefined;

  constructor(options: TokenKeeperOptions) {
    this.#options = options;
  }

  /**
   * Resolves to undefined if the cluster does not authenticate its clients. Rejects if it does not
   * accept the password.
   */
  token(): MaybePromise<string | undefined> {
    if (this.#answer !== undefined) return this.#answer.token;
    const refusal = this.#refusal;
    if (refusal !== undefined && this.#options.clock.monotonicMs() < refusal.untilMs) throw refusal.error;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #ask(): Promise<string | undefined> {
    const { credentials, authenticate, clock } = this.#options;
    const request = AuthenticateRequest.create({ name: credentials.user, password: credentials.password });
    try {
      const { token } = await authenticate(request);
      this.#answer = { token };
    } catch (error) {
      if (isApiError(error, 'authFailed')) this.#refusal = { error, untilMs: clock.monotonicMs() + refusalMs };
      if (!isApiError(error, 'authNotEnabled')) throw error;
      this.#answer = { token: undefined };
    }
    return this.#answer.token;
  }

  /** A server did not accept this token: the next call authenticates again. */
  refused(token: string | undefined): void {
    if (this.#answer?.token === token) this.#answer = undefined;
  }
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

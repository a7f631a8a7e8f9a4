// Adds the token of the client's user to its calls. A call that is refused because of its token is
// sent again with a new one: the server has not carried it out. Calls that a proxy forwards have
// the credentials of the proxy's clients, never its own.

import type { Clock } from '../../runtime/clock.ts';
import type { Random } from '../../runtime/random.ts';
import type { Call } from '../../wire/api/call.ts';
import { decorated, type StreamCall, type UnaryFunction } from '../../wire/api/decorated-service.ts';
import type { AuthUserAddRequest } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { proxyPathName } from '../../wire/api/proxy-path.ts';
import { outgoingCall } from '../outgoing-call.ts';
import { AuthenticatedStream } from './authenticated-stream.ts';
import { withToken } from './call-token.ts';
import type { LoginPace } from './login-pace.ts';
import {
  isTokenRefusal,
  TokenKeeper,
  TokenRenewals,
  type TokenRenewalsOptions,
  type UserPassword,
} from './token-keeper.ts';

/** A member goes on checking the password of a login that is given up, so a second one would only add to its load. */
const pacedLogin = { timeoutMs: 120_000, isRepeatable: false } as const;
/** A person waits for it, so it leaves a silent member. */
const promptLogin = { timeoutMs: 10_000 } as const;

export interface AuthenticatedCallsOptions {
  readonly credentials: UserPassword;
  readonly clock: Clock;
  readonly random: Random;
  /** For a long-lived client, of which there may be thousands. */
  readonly pace?: LoginPace | undefined;
  readonly onToken?: ((token: string) => void) | undefined;
}

export function authenticatedCalls(
  service: Service,
  { credentials, clock, onToken, pace, random }: AuthenticatedCallsOptions,
): Service {
  const keeper = new TokenKeeper({
    credentials,
    async authenticate(request) {
      const response = await service.authenticate(request, outgoingCall(pace ? pacedLogin : promptLogin));
      onToken?.(response.token);
      return response;
    },
    clock,
    pace,
  });
  const renewal = { keeper, clock, random };
  return decorated(service, {
    unary: (call, name) => (name === 'authenticate' ? call : unary(call, renewal, name)),
    stream: (call, name) => stream(call, renewal, name),
  });
}

function unary(send: UnaryFunction, renewal: TokenRenewalsOptions, name: string): UnaryFunction {
  const { keeper, clock } = renewal;
  return async (request, call) => {
    if (hasCredentials(call)) return send(request, call);
    const startMs = clock.monotonicMs();
    let renewals: TokenRenewals | undefined;
    for (;;) {
      const token = await keeper.token();
      try {
        return await send(request, withToken(call, token, clock.monotonicMs() - startMs));
      } catch (error) {
        if (!isTokenRefusal(error, token) || isAboutNewUser(name, request)) throw error;
        renewals ??= new TokenRenewals(renewal);
        const renewed = renewals.after(token);
        if (renewed === undefined) throw error;
        await renewed;
      }
    }
  };
}

/** A user without a name is refused with the same error as a call without a user. */
function isAboutNewUser(name: string, request: unknown): boolean {
  return name === 'userAdd' && (request as AuthUserAddRequest).name === '';
}

function stream(open: StreamCall, renewal: TokenRenewalsOptions, name: string): StreamCall {
  return (call, out) => {
    if (hasCredentials(call)) return open(call, out);
    const authenticated = new AuthenticatedStream({ ...renewal, open, name, call, out });
    authenticated.start();
    return authenticated;
  };
}

function hasCredentials({ metadata }: Call): boolean {
  return metadata.has('token') || metadata.has('authorization') || metadata.has(proxyPathName);
}

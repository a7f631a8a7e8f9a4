// Adds the token of the client's user to its calls. A call that is refused because of its token is
// sent again with a new one: the server has not carried it out. Calls that a proxy forwards have
// the credentials of the proxy's clients, never its own.

import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import type { Call, Inbound, MaybePromise, Outbound } from '../wire/api/call.ts';
import type { AuthUserAddRequest } from '../wire/api/generated/messages.ts';
import { methods, type Service } from '../wire/api/generated/service.ts';
import type { Method } from '../wire/api/method.ts';
import { proxyPathName } from '../wire/api/proxy-path.ts';
import { AuthenticatedStream } from './authenticated-stream.ts';
import { outgoingCall } from './outgoing-call.ts';
import { type Credentials, isTokenRefusal, TokenKeeper } from './token-keeper.ts';
import { TokenRenewals, type TokenRenewalsOptions } from './token-renewals.ts';
import { withToken } from './with-token.ts';

/** How long authenticating may take: many clients may be waiting for their turn. */
const authenticateMs = 10_000;

type UnaryCall = (request: unknown, call: Call) => MaybePromise<unknown>;
type StreamCall = (call: Call, out: Outbound<unknown>) => Inbound<unknown>;

export interface AuthenticatedCallsOptions {
  readonly credentials: Credentials;
  readonly clock: Clock;
  readonly random: Random;
}

export function authenticatedCalls(
  service: Service,
  { credentials, clock, random }: AuthenticatedCallsOptions,
): Service {
  const keeper = new TokenKeeper({
    credentials,
    authenticate: (request) => service.authenticate(request, outgoingCall({ timeoutMs: authenticateMs })),
    clock,
  });
  const renewal = { keeper, clock, random };
  const calls = Object.values<Method>(methods).map((method) => {
    // The rows of the table have lost their types; `Service` guarantees that each name is a call of
    // this type.
    const call: unknown = service[method.name as keyof Service];
    if (method.name === 'authenticate') return [method.name, call];
    const isStream = method.requestStream || method.responseStream;
    return [
      method.name,
      isStream ? stream(call as StreamCall, renewal, method.name) : unary(call as UnaryCall, renewal, method.name),
    ];
  });
  return Object.fromEntries(calls) as Service;
}

function unary(send: UnaryCall, renewal: TokenRenewalsOptions, name: string): UnaryCall {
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

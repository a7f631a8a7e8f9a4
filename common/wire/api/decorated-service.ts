// Puts something around every call of a Service: a condition, a limit, or a record of the call.

import type { Call, Inbound, MaybePromise, Outbound } from './call.ts';
import { type MethodName, methods, type Service } from './generated/service.ts';
import type { Method } from './method.ts';

export type UnaryFunction = (request: unknown, call: Call) => MaybePromise<unknown>;
export type StreamCall = (call: Call, out: Outbound<unknown>) => Inbound<unknown>;

/** Returns the call to serve instead of the given one. */
export interface Decoration {
  unary(call: UnaryFunction, name: MethodName): UnaryFunction;
  stream(call: StreamCall, name: MethodName): StreamCall;
}

export function decorated(service: Service, decoration: Decoration): Service {
  const calls = Object.values<Method>(methods).map((method) => {
    const name = method.name as MethodName;
    // The table's rows have lost their types; `Service` guarantees that each name is a call of this
    // shape.
    const call: unknown = service[name];
    const streams = method.requestStream || method.responseStream;
    return [
      name,
      streams ? decoration.stream(call as StreamCall, name) : decoration.unary(call as UnaryFunction, name),
    ];
  });
  return Object.fromEntries(calls) as Service;
}

/** The same call, from another caller. */
export function withCaller(
  call: Call,
  caller: Partial<Pick<Call, 'certificateName' | 'localUser' | 'peer' | 'person'>>,
): Call {
  return {
    metadata: call.metadata,
    timeoutMs: call.timeoutMs,
    peer: call.peer,
    ...caller,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}

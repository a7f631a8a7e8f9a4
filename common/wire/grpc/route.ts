// What the server does with the calls of one method.

import type { Call, Inbound, MaybePromise, Outbound } from '../api/call.ts';
import type { Method } from '../api/method.ts';
import type { LongShape } from '../protobuf/long-messages.ts';
import type { MethodStats } from './method-stats.ts';

/** A method with its handler; `streaming` distinguishes the kinds of handlers. */
export type Route = UnaryRoute | StreamRoute;

export interface RouteBase {
  readonly method: Method;
  readonly stats: MethodStats;
}

export interface UnaryRoute extends RouteBase {
  readonly streaming: false;
  readonly handler: UnaryHandler;
  /** Describes long lists in its responses; undefined if they have none. */
  readonly longShape: LongShape | undefined;
}

export interface StreamRoute extends RouteBase {
  readonly streaming: true;
  readonly handler: StreamHandler;
}

/**
 * Answers one request. If it throws an ApiError (or rejects with one), the client gets its code and
 * message.
 */
export type UnaryHandler<Request = unknown, Response = unknown> = (
  request: Request,
  call: Call,
) => MaybePromise<Response>;

/**
 * Handles a call with a streaming side. With server streaming, the single request arrives as
 * `message`, then `end`.
 */
export type StreamHandler<Request = unknown, Response = unknown> = (
  call: Call,
  out: Outbound<Response>,
) => Inbound<Request>;

// Steps that call etcd's API with our own client. A sample has one connection to each role.

import assert from 'node:assert/strict';
import { EventEmitter, on } from 'node:events';
import type { Method } from '../../../common/wire/api/method.ts';
import type { GrpcClient } from '../../../common/wire/grpc/client.ts';
import type { MessageType } from '../../../common/wire/protobuf/message-type.ts';
import type { Cleanup } from '../cleanup.ts';
import { callTimeoutMs, openClient } from '../filling.ts';
import type { Step, Turn } from './job.ts';
import type { Role } from './programs.ts';

const clients = { core: new WeakMap<Cleanup, GrpcClient>(), edge: new WeakMap<Cleanup, GrpcClient>() };

export const connect = (role: Role, { system, cleanup }: Turn): GrpcClient =>
  openClient(`127.0.0.1:${system.place.ports[role]}`, cleanup);

export const clientOf = (role: Role, turn: Turn): GrpcClient =>
  clients[role].getOrInsertComputed(turn.cleanup, () => connect(role, turn));

const requestOf = <Request>({ request }: Pick<Method<Request, unknown>, 'request'>, fields: Partial<Request>) =>
  (request as MessageType<Request>).create(fields);

interface Call<Request, Response> {
  readonly method: Method<Request, Response>;
  readonly fields: (values: Turn['values']) => Partial<Request>;
  readonly isRight?: (response: Response, values: Turn['values']) => unknown;
}

export function rpc<Request, Response>(role: Role, { method, fields, isRight }: Call<Request, Response>): Step {
  return async (turn) => {
    const request = requestOf(method, fields(turn.values));
    const response = await clientOf(role, turn).unary(method, request, { timeoutMs: callTimeoutMs });
    assert(isRight === undefined || isRight(response, turn.values), `${method.path} gave a wrong answer`);
  };
}

export interface Stream<Request, Response> {
  send(fields: Partial<Request>): void;
  next(): Promise<Response>;
}

export function openStream<Request, Response>(
  client: GrpcClient,
  method: Method<Request, Response>,
): Stream<Request, Response> {
  const events = new EventEmitter();
  const messages = on(events, 'message', { close: ['end'] });
  const end = (): void => void events.emit('end');
  const stream = client.open(method, {}, { message: (it) => void events.emit('message', it), end, cancel: end });
  return {
    send: (fields) => void stream.send(requestOf(method, fields)),
    next: async () => (await messages.next()).value?.[0] ?? assert.fail(`${method.path} has ended`),
  };
}

// Calls with grpc-js, a third-party client, and with our own client.

import grpc from '@grpc/grpc-js';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import type { Call, Inbound, MaybePromise, Outbound } from '../../common/wire/api/call.ts';
import type { MethodName, Service } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { Heard, Refused, type Wire, type WireStream } from './wire.ts';

const timeoutMs = 20_000;

export function grpcWire(address: string): Wire {
  const client = new grpc.Client(address, grpc.credentials.createInsecure(), {
    'grpc.max_receive_message_length': -1,
    'grpc.max_send_message_length': -1,
  });
  const coded = ({ path, request, response }: Method) =>
    [
      path,
      (message: unknown) => encode(request, message),
      (bytes: Buffer) => response.read(bytes, 0, bytes.length),
    ] as const;
  return {
    name: 'gRPC',
    carries: () => true,
    unary: (method, request) =>
      new Promise((resolve, reject) => {
        const options = { deadline: Date.now() + timeoutMs };
        client.makeUnaryRequest(...coded(method), request, new grpc.Metadata(), options, (error, answer) =>
          error === null ? resolve(answer) : reject(new Refused(error.code, error.details)),
        );
      }),
    open(method) {
      const heard = new Heard();
      const stream = client.makeBidiStreamRequest(...coded(method), new grpc.Metadata(), {});
      stream.on('data', (message: unknown) => heard.message(message));
      stream.on('error', () => undefined);
      stream.on('status', ({ code, details }) => heard.ended(code === 0 ? undefined : new Refused(code, details)));
      return {
        heard,
        send: (request) => void stream.write(request),
        halfClose: () => void stream.end(),
        cancel: () => stream.cancel(),
      };
    },
    close: () => client.close(),
  };
}

/** `common/client` as a wire: the interface that the server implements, over the network. */
export function clientWire(address: string): Wire {
  const client = networkClient({
    endpoints: `http://${address}`,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
  });
  return { name: 'the client', carries: () => true, ...serviceCalls(client), close: () => client.close() };
}

type UnaryCall = (request: unknown, call: Call) => MaybePromise<unknown>;
type StreamCall = (call: Call, out: Outbound<unknown>) => Inbound<unknown>;

function serviceCalls(service: Service): Pick<Wire, 'unary' | 'open'> {
  return {
    async unary(method, request) {
      // The method table does not have the types that `Service` guarantees.
      const handler: unknown = service[method.name as MethodName];
      try {
        return await (handler as UnaryCall)(request, outgoingCall({ timeoutMs }));
      } catch (error) {
        throw refusedBy(error as Error);
      }
    },
    open(method) {
      const handler: unknown = service[method.name as MethodName];
      return serviceStream(handler as StreamCall);
    },
  };
}

function refusedBy(error: Error): Error {
  return error instanceof ApiError ? new Refused(error.status, error.message) : error;
}

function serviceStream(open: StreamCall): WireStream {
  const heard = new Heard();
  const call = outgoingCall();
  const inbound = open(call, {
    send: (message) => {
      heard.message(message);
      return true;
    },
    writable: true,
    onDrain: () => undefined,
    end: () => heard.ended(),
    fail: (error) => heard.ended(refusedBy(error) as Refused),
  });
  return {
    heard,
    send: (request) => inbound.message(request),
    halfClose: () => inbound.end(),
    cancel: () => {
      call.cancel();
      inbound.cancel();
    },
  };
}

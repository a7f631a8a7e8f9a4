// Calls through grpc-js, a third-party client, with our codecs.

import grpc from '@grpc/grpc-js';
import type { ExecutionContext } from 'ava';
import type { Method } from '../../common/wire/api/method.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';

export interface GrpcCalls {
  unary<Q, A>(method: Method<Q, A>, request: Q, options?: grpc.CallOptions, metadata?: grpc.Metadata): Promise<A>;
  /** Server streaming. */
  stream<Q, A>(method: Method<Q, A>, request: Q): grpc.ClientReadableStream<A>;
  bidi<Q, A>(method: Method<Q, A>, options?: grpc.CallOptions, metadata?: grpc.Metadata): grpc.ClientDuplexStream<Q, A>;
  /** A unary call to any path with any bytes. */
  raw(path: string, request: Buffer): Promise<Buffer>;
}

/** PEM texts: the trusted authority, and the client's own certificate. */
export interface Credentials {
  readonly ca: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

/**
 * `address` is `host:port`. Uses TLS if there are credentials. The client is closed with its owner,
 * which is usually the test.
 */
export function grpcCalls(
  t: Pick<ExecutionContext, 'teardown'>,
  address: string,
  credentials?: Credentials,
): GrpcCalls {
  const security =
    credentials === undefined
      ? grpc.credentials.createInsecure()
      : grpc.credentials.createSsl(credentials.ca, credentials.key, credentials.cert);
  // grpc-js gives the host to TLS as the server's name, and Node.js refuses an IP address there.
  const target = credentials === undefined ? address : address.replace('127.0.0.1', 'localhost');
  const client = new grpc.Client(target, security, {
    'grpc.max_receive_message_length': -1,
    'grpc.max_send_message_length': -1,
  });
  t.teardown(() => client.close());
  const parts = <Q, A>({ path, request, response }: Method<Q, A>) =>
    [path, (message: Q) => encode(request, message), (bytes: Buffer) => response.read(bytes, 0, bytes.length)] as const;
  const outcome = <A>(begin: (done: grpc.requestCallback<A>) => void): Promise<A> =>
    new Promise((resolve, reject) => begin((error, answer) => (error === null ? resolve(answer!) : reject(error))));
  const same = (bytes: Buffer): Buffer => bytes;
  return {
    unary: (method, request, options = {}, metadata = new grpc.Metadata()) =>
      outcome((done) => client.makeUnaryRequest(...parts(method), request, metadata, options, done)),
    stream: (method, request) => client.makeServerStreamRequest(...parts(method), request, new grpc.Metadata()),
    bidi: (method, options = {}, metadata = new grpc.Metadata()) =>
      client.makeBidiStreamRequest(...parts(method), metadata, options),
    raw: (path, request) => outcome((done) => client.makeUnaryRequest(path, same, same, request, done)),
  };
}

/** A call's outcome as one line: `ok`, or code and message. */
export async function grpcOutcome(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    const { code, details } = error as grpc.ServiceError;
    return `${grpc.status[code]} ${details}`;
  }
}

// Makes one call over gRPC, JSON or WebSocket with a token, and tells whether the server lets this
// client make it.

import grpc from '@grpc/grpc-js';
import WebSocket from 'ws';
import { jsonMapping, messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Scope } from '../harness/rollcall.ts';
import { harmlessRequest } from './harmless-requests.ts';

/** Returns the error message of the answer; empty if there is none. */
export type Ask = (method: Method, token: string | undefined) => Promise<string>;

const timeoutMs = 20_000;

const refusals =
  /user name is empty|invalid auth token|permission denied|requires user authentication|Insufficient credentials/;

/** Any other error means that the client may make the call, and the call itself cannot succeed. */
export function isPermitted(error: string): boolean {
  if (refusals.test(error)) return false;
  if (/timeout|deadline|unavailable|not enabled|revision in header/i.test(error)) throw new Error(error);
  return true;
}

function requestOf(method: Method): unknown {
  return messageTypeOf(method.request).create(harmlessRequest(method));
}

/** `encoded`: the request, for methods that are not in the table of the API. */
export function grpcAsk(t: Scope, address: string, encoded?: Buffer): Ask {
  const client = new grpc.Client(address, grpc.credentials.createInsecure());
  t.teardown(() => client.close());
  const same = (bytes: Buffer): Buffer => bytes;
  return (method, token) => {
    const metadata = new grpc.Metadata();
    if (token !== undefined) metadata.set('token', token);
    // On the wire, a unary call is a stream with one message in each direction.
    const options = { deadline: Date.now() + timeoutMs };
    const call = client.makeBidiStreamRequest(method.path, same, same, metadata, options);
    return new Promise((resolve) => {
      call.on('data', (bytes: Buffer) => {
        resolve(encoded === undefined ? cancelReason(method.response.read(bytes, 0, bytes.length)) : '');
        call.cancel();
      });
      call.on('error', (error: grpc.ServiceError) => resolve(error.details));
      call.on('end', () => resolve(''));
      call.write(encoded ?? encode(method.request, requestOf(method)));
      if (!method.requestStream) call.end();
    });
  };
}

/** A watch is refused by a message. */
function cancelReason(response: unknown): string {
  const { canceled, cancelReason: reason } = response as { canceled?: boolean; cancelReason?: string };
  return canceled === true ? (reason ?? '') : '';
}

export function jsonAsk(address: string): Ask {
  return async (method, token) => {
    const end = new AbortController();
    const timer = setTimeout(() => end.abort(new Error(`timeout of ${method.name}`)), timeoutMs);
    const response = await fetch(`http://${address}${method.httpPaths[0]}`, {
      method: 'POST',
      body: jsonMapping(messageTypeOf(method.request)).stringify(requestOf(method)),
      headers: token === undefined ? {} : { authorization: token },
      signal: end.signal,
    });
    let text = '';
    const decoder = new TextDecoder();
    for await (const chunk of response.body!) {
      text += decoder.decode(chunk as Uint8Array, { stream: true });
      if (text.includes('\n')) break;
    }
    clearTimeout(timer);
    end.abort();
    return errorIn(text.split('\n', 1)[0]!);
  };
}

/** Only for streams. */
export function webSocketAsk(address: string): Ask {
  return (method, token) =>
    new Promise((resolve, reject) => {
      const protocols = token === undefined ? [] : ['Bearer', token];
      const socket = new WebSocket(`ws://${address}${method.httpPaths[0]}`, protocols, { handshakeTimeout: timeoutMs });
      socket.on('open', () => socket.send(jsonMapping(messageTypeOf(method.request)).stringify(requestOf(method))));
      socket.on('message', (data) => {
        resolve(errorIn(String(data)));
        socket.terminate();
      });
      socket.on('error', reject);
      socket.on('close', () => reject(new Error(`${method.name}: closed without an answer`)));
    });
}

interface JsonAnswer {
  readonly code?: number;
  readonly message?: string;
  readonly error?: { readonly message: string };
  readonly result?: { readonly canceled?: boolean; readonly cancel_reason?: string };
}

function errorIn(line: string): string {
  const { code, message, error, result } = JSON.parse(line) as JsonAnswer;
  if (error !== undefined) return error.message;
  if (code !== undefined) return message ?? '';
  return result?.canceled === true ? (result.cancel_reason ?? '') : '';
}

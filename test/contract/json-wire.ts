// Calls through the JSON gateway: unary ones with POST; streams as lines over HTTP/1.1, or as
// messages of a WebSocket. Also checks what belongs to JSON and not to the case: HTTP statuses and
// the format of errors.

import assert from 'node:assert/strict';
import { type ClientRequest, request as httpRequest } from 'node:http';
import WebSocket from 'ws';
import { jsonMapping, messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { Heard, Refused, statusName, type Wire, type WireStream } from './wire.ts';

/** gRPC code to HTTP status (grpc-gateway's runtime/errors.go). */
const httpStatuses: Readonly<Record<string, number>> = {
  CANCELLED: 499,
  UNKNOWN: 500,
  INVALID_ARGUMENT: 400,
  DEADLINE_EXCEEDED: 504,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  PERMISSION_DENIED: 403,
  RESOURCE_EXHAUSTED: 429,
  FAILED_PRECONDITION: 400,
  ABORTED: 409,
  OUT_OF_RANGE: 400,
  UNIMPLEMENTED: 501,
  INTERNAL: 500,
  UNAVAILABLE: 503,
  DATA_LOSS: 500,
  UNAUTHENTICATED: 401,
};
/** Codes that grpc-gateway v1, in etcd 3.4, maps differently. */
const olderHttpStatuses: Readonly<Record<string, number>> = { CANCELLED: 408, FAILED_PRECONDITION: 412 };

const timeoutMs = 20_000;

export interface JsonWireOptions {
  readonly streams: 'http' | 'webSocket';
  /** The server is etcd 3.4. */
  readonly older: boolean;
}

export function jsonWire(address: string, { streams, older }: JsonWireOptions): Wire {
  const opened = new Set<WireStream>();
  return {
    name: streams === 'http' ? 'JSON' : 'WebSocket',
    streamsOnly: streams === 'webSocket',
    carries: ({ name, httpPaths, requestStream, responseStream }) => {
      // 3.4 serves HashKV at the path that Hash has in 3.6.
      if (httpPaths.length === 0 || (older && (name === 'hash' || name === 'hashKv'))) return false;
      // Over HTTP/1.1, Go's grpc-gateway only responds after the request has ended, so there can be
      // no dialog.
      return !(older && streams === 'http' && (requestStream || responseStream));
    },
    unary: (method, request) => post(address, method, { request, older }),
    open(method) {
      const stream = streams === 'http' ? httpStream(address, method) : webSocketStream(address, method);
      opened.add(stream);
      return stream;
    },
    close: () => {
      for (const stream of opened) stream.cancel();
    },
  };
}

async function post(
  address: string,
  method: Method,
  { request, older }: { request: unknown; older: boolean },
): Promise<unknown> {
  const response = await fetch(`http://${address}${method.httpPaths[0]}`, {
    method: 'POST',
    body: jsonMapping(messageTypeOf(method.request)).stringify(request),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const text = await response.text();
  assert.match(response.headers.get('content-type') ?? '', /^application\/json/);
  if (response.status === 200) return jsonMapping(messageTypeOf(method.response)).parse(text);
  const error = JSON.parse(text) as { code: number; message: string };
  const name = statusName(error.code);
  const expected = (older ? olderHttpStatuses[name] : undefined) ?? httpStatuses[name];
  // Requests that are too large have a separate status (common/port/gateway/DESIGN.md).
  const tooLarge = response.status === 413 && error.message === 'etcdserver: request is too large';
  assert.ok(tooLarge || response.status === expected, `HTTP status ${response.status} of ${text}`);
  assert.deepEqual(Object.keys(error), older ? ['error', 'message', 'code'] : ['code', 'message', 'details']);
  throw new Refused(error.code, error.message);
}

/** Reads the lines of a stream: `{"result":…}` or `{"error":…}`. */
function lineReader(method: Method, heard: Heard): (line: string) => void {
  const mapping = jsonMapping(messageTypeOf(method.response));
  return (line) => {
    if (line.trim() === '') return;
    const { error } = JSON.parse(line) as { error?: { code?: number; grpc_code?: number; message: string } };
    if (error !== undefined) {
      heard.ended(new Refused(error.code ?? error.grpc_code ?? 2, error.message));
      return;
    }
    const match = /^\{"result":(.*)\}\s*$/s.exec(line);
    assert.ok(match !== null, `a line of a stream: ${line}`);
    heard.message(mapping.parse(match[1]!));
  };
}

function httpStream(address: string, method: Method): WireStream {
  const heard = new Heard();
  const take = lineReader(method, heard);
  const [host, port] = address.split(':');
  const sent: ClientRequest = httpRequest({ host, port, path: method.httpPaths[0], method: 'POST' });
  let rest = '';
  sent.on('error', () => heard.ended(new Refused(1, 'the connection was lost')));
  sent.on('response', (response) => {
    response.setEncoding('utf8');
    response.on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop()!;
      lines.forEach(take);
    });
    response.on('end', () => heard.ended());
    response.on('error', () => heard.ended(new Refused(1, 'the connection was lost')));
  });
  sent.flushHeaders();
  const mapping = jsonMapping(messageTypeOf(method.request));
  return {
    heard,
    send: (request) => void sent.write(`${mapping.stringify(request)}\n`),
    halfClose: () => void sent.end(),
    cancel: () => void sent.destroy(),
  };
}

function webSocketStream(address: string, method: Method): WireStream {
  const heard = new Heard();
  const take = lineReader(method, heard);
  const socket = new WebSocket(`ws://${address}${method.httpPaths[0]}`);
  const waiting: string[] = [];
  socket.on('open', () => {
    for (const text of waiting.splice(0)) socket.send(text);
  });
  socket.on('message', (data) => take(String(data)));
  socket.on('error', () => undefined);
  socket.on('close', () => heard.ended());
  const mapping = jsonMapping(messageTypeOf(method.request));
  return {
    heard,
    send: (request) => {
      const text = mapping.stringify(request);
      if (socket.readyState === WebSocket.OPEN) socket.send(text);
      else waiting.push(text);
    },
    // A WebSocket has no half-closed state: a client can only disconnect.
    halfClose: () => socket.close(),
    cancel: () => socket.terminate(),
  };
}

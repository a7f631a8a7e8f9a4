// Adapter: the one function that makes HTTP requests. Each request has a deadline, a limit on the
// size of its answer, and the TLS options of ../tls/client-tls.ts. It follows no redirect. After a failure,
// a task (../runtime/tasks/task.ts) repeats it, with the pause of an HttpError.

import { Agent, type IncomingHttpHeaders, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { connect, type IpcNetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { Clock, Timer } from '../runtime/clock.ts';
import { codeOf } from '../runtime/error-text.ts';
import { realClock } from '../runtime/real-clock.ts';
import { formatDuration } from '../runtime/units.ts';
import { sleep } from '../runtime/wait.ts';
import { type ClientTls, connectTls, publicTls } from '../tls/client-tls.ts';
import { AnswerTooLong, HttpTimeout } from './http-error.ts';

const repeatsMax = 3;
const shortPauseMsMax = 5_000;

export interface HttpServer {
  readonly url: URL;
  /** For an https URL; default: public CAs, and no client certificate. */
  readonly tls?: ClientTls | undefined;
  /** Where to connect, if not to the host of the URL: a Unix socket, a proxy, or a tunnel. */
  readonly place?: Partial<TcpNetConnectOpts> | IpcNetConnectOpts | { readonly socket: Socket } | undefined;
}

export interface OutgoingRequest extends HttpServer {
  /** Default: GET. */
  readonly method?: string;
  /** Sent as it is; default: the path and query of the URL. */
  readonly target?: string;
  readonly headers?: OutgoingHttpHeaders | undefined;
  readonly body?: string | Buffer | undefined;
  /** The time for the whole exchange. It may be infinite if the signal ends the request. */
  readonly timeoutMs: number;
  /** The time for a connection of its own, with its handshake. With it, `timeoutMs` begins afterwards. */
  readonly connectMs?: number;
  /** The time for the body. With it, `timeoutMs` ends when the head has arrived. */
  readonly bodyMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Default: a connection of its own. */
  readonly pool?: Agent;
  /** Called once a connection of its own is open. Nothing can have reached the server before that. */
  readonly onConnected?: (socket: Socket) => void;
  readonly clock?: Clock;
}

/** The caller reads the body or destroys `body`. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The pause that `Retry-After` asks for; 0 for none. */
  readonly retryAfterMs: number;
  readonly body: IncomingMessage;
  /** Rejects if the body is longer, incomplete or late. */
  text(bytesMax: number): Promise<string>;
  /** The lines of a stream. Rejects if one is longer. */
  lines(charsMax: number): AsyncIterable<string>;
}

/** Keeps connections to one server open between requests. */
export function connectionPool(server: HttpServer, connectionsMax: number): Agent {
  const pool = new Agent({ keepAlive: true, maxSockets: connectionsMax });
  pool.createConnection = () => open(server);
  return pool;
}

/** Resolves when the head of the response has arrived, whatever its status. */
export function sendRequest(options: OutgoingRequest): Promise<HttpResponse> {
  const { body, bodyMs, clock = realClock, connectMs, onConnected, pool, timeoutMs, url } = options;
  return new Promise((resolve, reject) => {
    const length = body === undefined || body.length === 0 ? {} : { 'content-length': Buffer.byteLength(body) };
    const sent = request({
      method: options.method,
      path: options.target ?? url.pathname + url.search,
      headers: { host: url.host, ...options.headers, ...length },
      signal: options.signal,
      ...(pool === undefined ? { createConnection: () => open(options) } : { agent: pool }),
    });
    let received: IncomingMessage | undefined;
    let deadline: Timer | undefined;
    const limit = (what: string, ms: number): void => {
      deadline?.cancel();
      if (!Number.isFinite(ms)) return;
      deadline = clock.after(ms, () => {
        const error = new HttpTimeout(`no ${what} within ${formatDuration(Math.round(ms))}`);
        (received ?? sent).destroy(error);
      });
    };
    const answered = (message: IncomingMessage): void => {
      received = message;
      if (bodyMs !== undefined) limit('end of the answer', bodyMs);
      resolve(responseOf(message, options, clock));
    };
    limit(connectMs === undefined ? 'answer' : 'connection', connectMs ?? timeoutMs);
    sent.once('socket', (socket) => {
      if (pool !== undefined) return;
      socket.once(url.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
        if (connectMs !== undefined) limit('answer', timeoutMs);
        onConnected?.(socket);
      });
    });
    sent.once('close', () => deadline?.cancel());
    // For a name with several addresses, the error has only a code.
    sent.on('error', (error) => reject(Object.assign(error, { message: error.message || codeOf(error) })));
    sent.once('response', answered).once('connect', answered).end(body);
  });
}

/** Like `sendRequest`, but waits out a few answers 429 whose `Retry-After` is short, within the deadline. */
export async function sendPatiently(options: OutgoingRequest, repeats = repeatsMax): Promise<HttpResponse> {
  const { clock = realClock, signal, timeoutMs } = options;
  const response = await sendRequest(options);
  const pauseMs = response.status === 429 && repeats > 0 ? response.retryAfterMs : 0;
  if (pauseMs === 0 || pauseMs > shortPauseMsMax || pauseMs >= timeoutMs) return response;
  response.body.destroy();
  await sleep(clock, pauseMs, signal);
  return sendPatiently({ ...options, timeoutMs: timeoutMs - pauseMs }, repeats - 1);
}

/** Sends the request patiently, and reads its whole answer. */
export async function fetchText(
  options: OutgoingRequest & { readonly bytesMax: number },
): Promise<Omit<HttpResponse, 'text'> & { readonly text: string }> {
  const response = await sendPatiently(options);
  return { ...response, text: await response.text(options.bytesMax) };
}

function open({ place, tls = publicTls, url }: HttpServer): Socket {
  const isSecure = url.protocol === 'https:';
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const tcp = { host, port: Number(url.port || (isSecure ? 443 : 80)), noDelay: true };
  const to = place !== undefined && ('path' in place || 'socket' in place) ? place : { ...tcp, ...place };
  if (isSecure) return connectTls(to, host, tls, 'http/1.1');
  return 'socket' in to ? to.socket : connect(to);
}

function responseOf(body: IncomingMessage, { url }: HttpServer, clock: Clock): HttpResponse {
  const { headers, statusCode: status = 0 } = body;
  // Readers of the body get its error from the stream.
  body.on('error', () => {});
  async function* chunks<Chunk>(): AsyncIterable<Chunk> {
    try {
      yield* body;
    } catch (error) {
      if (codeOf(error) !== 'ECONNRESET') throw error;
      throw new Error(`${url.host} closed the connection before the end of its response`, { cause: error });
    }
  }
  return {
    status,
    headers,
    body,
    retryAfterMs: retryAfterMs(headers, clock.wallMs()),
    async text(bytesMax) {
      const parts: Buffer[] = [];
      let bytes = 0;
      for await (const chunk of chunks<Buffer>()) {
        bytes += chunk.length;
        if (bytes > bytesMax) throw new AnswerTooLong(`${url.host} answered more than ${bytesMax} bytes`);
        parts.push(chunk);
      }
      return Buffer.concat(parts).toString();
    },
    async *lines(charsMax) {
      let rest = '';
      body.setEncoding('utf8');
      for await (const chunk of chunks<string>()) {
        const lines = chunk.split('\n');
        lines[0] = rest + lines[0];
        if (lines[0].length > charsMax) throw new Error(`${url.host} sent a line of more than ${charsMax} characters`);
        rest = lines.pop()!;
        yield* lines;
      }
    },
  };
}

/** RFC 9110 section 10.2.3: seconds or a date. A date is compared with the server's own clock. */
function retryAfterMs({ date = '', 'retry-after': value = '' }: IncomingHttpHeaders, wallMs: number): number {
  const ms = /^\d+$/.test(value) ? 1000 * Number(value) : Date.parse(value) - (Date.parse(date) || wallMs);
  return Math.max(0, ms || 0);
}

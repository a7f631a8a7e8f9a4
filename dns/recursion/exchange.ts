// Adapter: one query to a recursor and its reply, over UDP or TCP. Each UDP query has a socket of
// its own, so the system chooses a random source port for it, and connects it, so that only the
// recursor can reply and an unreachable one is noticed at once.

import { createSocket } from 'node:dgram';
import { connect, isIPv6 } from 'node:net';
import type { HostPort } from '../../common/config/host-port.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { FrameReader } from '../wire/frame-reader.ts';

export interface ExchangeOptions<T> {
  readonly server: HostPort;
  readonly query: Buffer;
  /** Returns undefined if the message is not the reply. It is valid only during the call. */
  readonly read: (message: Buffer) => T | undefined;
  readonly timeoutMs: number;
  /** Aborts when the reply is no longer needed. */
  readonly signal?: AbortSignal;
  readonly clock: Clock;
}

/** Rejects if there is no reply: after the timeout, or when the recursor cannot be reached. */
export type Exchange = <T>(transport: 'udp' | 'tcp', options: ExchangeOptions<T>) => Promise<T>;

/**
 * After this many other messages on a socket, somebody is guessing ids. The caller then uses TCP,
 * where that does not work (RFC 5452 section 9.2).
 */
const wrongMessagesMax = 10;
/** A datagram may be lost, so the query is sent again after this time. */
const resendMs = 1_500;

export class GuessedReplies extends Error {
  override readonly name = 'GuessedReplies';
}

export const exchange: Exchange = (transport, options) =>
  new Promise((resolve, reject) => {
    const { clock, signal, timeoutMs } = options;
    if (signal?.aborted) return reject(signal.reason);
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
      close();
    };
    const fail = (error: Error): void => {
      end();
      reject(error);
    };
    const abort = (): void => fail(new Error('the reply is no longer needed'));
    const late = `no reply ${transport === 'tcp' ? 'over TCP ' : ''}within ${Math.round(timeoutMs)} ms`;
    const timer = clock.after(timeoutMs, () => fail(new Error(late)));
    signal?.addEventListener('abort', abort);
    const close = (transport === 'udp' ? openUdp : openTcp)(options, {
      fail,
      succeed: (reply) => {
        end();
        resolve(reply);
      },
    });
  });

interface Outcome<T> {
  readonly succeed: (reply: T) => void;
  readonly fail: (error: Error) => void;
}

/** Returns the function that closes the socket. */
function openUdp<T>({ server, query, read, clock }: ExchangeOptions<T>, { succeed, fail }: Outcome<T>): () => void {
  const socket = createSocket(isIPv6(server.host) ? 'udp6' : 'udp4');
  let wrongMessages = 0;
  let resend: Timer | undefined;
  socket.on('error', fail);
  socket.on('message', (message) => {
    const reply = read(message);
    if (reply !== undefined) succeed(reply);
    else if (++wrongMessages >= wrongMessagesMax) fail(new GuessedReplies('too many messages that are not the reply'));
  });
  socket.on('connect', () => {
    socket.send(query);
    resend = clock.after(resendMs, () => socket.send(query));
  });
  socket.connect(server.port, server.host);
  return () => {
    resend?.cancel();
    socket.removeAllListeners();
    // Ignore late errors of a socket that is no longer needed.
    socket.on('error', () => {});
    socket.close();
  };
}

function openTcp<T>({ server, query, read }: ExchangeOptions<T>, { succeed, fail }: Outcome<T>): () => void {
  const socket = connect({ host: server.host, port: server.port, noDelay: true });
  const frames = new FrameReader();
  const prefix = Buffer.alloc(2);
  prefix.writeUInt16BE(query.length);
  socket.write(Buffer.concat([prefix, query]));
  socket.on('error', fail);
  socket.on('close', () => fail(new Error('the recursor closed the connection')));
  socket.on('data', (chunk: Buffer) => {
    frames.push(chunk, (message) => {
      const reply = read(message);
      if (reply === undefined) fail(new Error('the reply over TCP is malformed'));
      else succeed(reply);
      return false;
    });
  });
  return () => socket.destroy();
}

// One HTTP/2 connection of a light client, from a loopback address of its own. It compresses headers
// as the product's client does, opens its windows wide, and ignores those of the member: a host
// never has more than one start's requests unanswered. light-channel.ts replaces a lost one.

import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import {
  clientPreface,
  encodeFrame,
  encodeSettings,
  Flag,
  FrameType,
  frameBytesMaxDefault,
  Setting,
  windowDefault,
  windowMax,
} from '../../../common/wire/http2/frame.ts';
import { type FrameSink, FrameSplitter } from '../../../common/wire/http2/frame-splitter.ts';
import { type HeaderField, makeField } from '../../../common/wire/http2/header-field.ts';
import { HpackDecoder } from '../../../common/wire/http2/hpack-decoder.ts';
import { HpackEncoder, RepeatedFields } from '../../../common/wire/http2/hpack-encoder.ts';
import { framed, MessageCutter } from './messages.ts';
import type { Head } from './script.ts';

/** gRPC's status of a call whose connection or stream was lost. */
export const unavailable = 14;
const headerListBytesMax = 65_536;
const plainTimeoutMs = 5_000;
/** All connections of a process read into it. */
const input = Buffer.allocUnsafeSlow(2 ** 16);
const opening = Buffer.concat([
  clientPreface,
  encodeSettings([
    [Setting.ENABLE_PUSH, 0],
    [Setting.INITIAL_WINDOW_SIZE, windowMax],
  ]),
  encodeFrame(FrameType.WINDOW_UPDATE, 0, 0, uint32(windowMax - windowDefault)),
]);

export interface StreamListener {
  /** The message is valid only during the call. */
  message(message: Buffer): void;
  /** `status` is gRPC's, and `text` says why if it is not 0. */
  ended(status: number, text: string): void;
}

export interface Way {
  readonly port: number;
  readonly localAddress: string;
  readonly secureContext: SecureContext | undefined;
}

/** Sends a request of HTTP/1.1 on a connection of its own, and discards the answer. */
export function sendPlain(way: Way, request: Buffer): void {
  const socket = dial(way, 'http/1.1', () => true);
  socket.on('error', () => {});
  socket.setTimeout(plainTimeoutMs, () => socket.destroy());
  socket.write(request);
}

function dial(
  { port, localAddress, secureContext }: Way,
  protocol: string,
  callback: (bytes: number) => boolean,
): Socket {
  const place = { host: '127.0.0.1', port, localAddress, onread: { buffer: input, callback } };
  return secureContext === undefined
    ? connect(place)
    : connectTls({ ...place, secureContext, ALPNProtocols: [protocol] });
}

export class LightConnection implements FrameSink {
  halted = false;
  /** The member has sent something. */
  isEstablished = false;
  readonly #socket: Socket;
  readonly #onLost: (reason: string) => void;
  readonly #encoder = new HpackEncoder();
  readonly #decoder = new HpackDecoder({ headerListBytesMax });
  readonly #repeated = new Map<readonly HeaderField[], RepeatedFields>();
  readonly #streams = new Map<number, { readonly listener: StreamListener; readonly cutter: MessageCutter }>();
  readonly #output: Buffer[] = [];
  #nextId = 1;

  /** `onLost` is called once, before the streams end. */
  constructor(way: Way, onLost: (reason: string) => void) {
    this.#onLost = onLost;
    const splitter = new FrameSplitter(this);
    const callback = (bytes: number): boolean => {
      this.isEstablished = true;
      splitter.push(input.subarray(0, bytes), 0);
      return true;
    };
    this.#socket = dial(way, 'h2', callback);
    this.#socket.setNoDelay();
    this.#socket.on('error', (error: NodeJS.ErrnoException) => this.close(error.code ?? error.message));
    this.#socket.on('close', () => this.close('closed by the member'));
    this.#write(opening);
  }

  /** Returns the id of the stream. `token` replaces the recorded one. */
  open(head: Head, token: string, listener: StreamListener): number {
    const id = this.#nextId;
    this.#nextId += 2;
    this.#streams.set(id, { listener, cutter: new MessageCutter() });
    if (!this.#repeated.has(head.repeated)) this.#repeated.set(head.repeated, new RepeatedFields(head.repeated));
    const extra = head.extra.map((field) => (field.name === 'token' ? makeField('token', token, true) : field));
    const block = this.#encoder.encode(this.#repeated.get(head.repeated)!, extra);
    this.#write(encodeFrame(FrameType.HEADERS, Flag.END_HEADERS, id, block));
    return id;
  }

  send(id: number, message: Buffer, isLast: boolean): void {
    const body = framed(message);
    for (let at = 0; at < body.length; at += frameBytesMaxDefault) {
      const end = at + frameBytesMaxDefault;
      const flags = isLast && end >= body.length ? Flag.END_STREAM : 0;
      this.#write(encodeFrame(FrameType.DATA, flags, id, body.subarray(at, end)));
    }
  }

  ping(payload: Buffer): void {
    this.#write(encodeFrame(FrameType.PING, 0, 0, payload));
  }

  close(reason: string): void {
    if (this.halted) return;
    this.halted = true;
    this.#socket.destroy();
    this.#onLost(reason);
    for (const id of [...this.#streams.keys()]) this.#end(id, unavailable, 'connection lost');
  }

  frame(type: number, flags: number, id: number, source: Buffer, start: number, end: number): void {
    switch (type) {
      case FrameType.DATA: {
        const stream = this.#streams.get(id);
        stream?.cutter.push(source.subarray(start, end), stream.listener.message);
        break;
      }
      case FrameType.HEADERS: {
        const fields = this.#decoder.decode(source, start, end);
        if ((flags & Flag.END_STREAM) === 0) break;
        const trailer = (wanted: string): string | undefined => fields.find(({ name }) => name === wanted)?.value;
        this.#end(id, Number(trailer('grpc-status') ?? unavailable), trailer('grpc-message') ?? '');
        break;
      }
      case FrameType.SETTINGS:
      case FrameType.PING:
        if ((flags & Flag.ACK) === 0)
          this.#write(encodeFrame(type, Flag.ACK, 0, source.subarray(start, type === FrameType.PING ? end : start)));
        break;
      case FrameType.RST_STREAM:
        this.#end(id, unavailable, 'stream reset');
        break;
      case FrameType.GOAWAY:
        this.close('GOAWAY');
        break;
    }
  }

  #end(id: number, status: number, text: string): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.listener.ended(status, text);
  }

  /** All frames of one turn are written together. */
  #write(frame: Buffer): void {
    if (this.#output.push(frame) > 1) return;
    process.nextTick(() => {
      const bytes = Buffer.concat(this.#output.splice(0));
      if (!this.halted) this.#socket.write(bytes);
    });
  }
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

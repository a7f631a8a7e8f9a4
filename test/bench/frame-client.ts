// A gRPC client for very many small messages. It only parses frame headers and message lengths, and
// decodes nothing, so that the load generator stays cheaper than the servers that it measures. It
// opens its windows wide. It sends little and ignores the peer's windows, so callers must keep less
// than about ten thousand bytes unanswered per connection.

import { connect, type Socket } from 'node:net';
import { assert } from '../../common/runtime/assert.ts';
import {
  clientPreface,
  encodeFrame,
  encodeSettings,
  Flag,
  FrameType,
  frameBytesMaxDefault,
  frameHeaderBytes,
  readUint32,
  Setting,
  windowMax,
} from '../../common/wire/http2/frame.ts';
import { makeField } from '../../common/wire/http2/header-field.ts';
import { encodeStateless } from '../../common/wire/http2/hpack-encoder.ts';

/** Bytes received on a connection or stream before its window is extended by the same amount. */
const renewBytes = 2 ** 29;
const messageHeadBytes = 5;
/** Bytes per read; much larger than the largest frame. */
const inputBytes = 2 ** 18;

/** A message is `source[start, end)`, valid only during the call. */
export type MessageListener = (source: Buffer, start: number, end: number) => void;

export interface CallListener {
  readonly answer: MessageListener;
  readonly ended: () => void;
}

interface OpenStream {
  readonly message: MessageListener;
  /** For a unary call; the server does not end other streams. */
  readonly ended: (() => void) | undefined;
  /** An incomplete message, with the length known so far: at first, only its head. */
  gathering: Buffer | undefined;
  gathered: number;
  received: number;
  messages: number;
}

export class FrameClient {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #streams = new Map<number, OpenStream>();
  /** Header blocks by path. */
  readonly #heads = new Map<string, Buffer>();
  readonly #failed: (error: Error) => void;
  #nextId = 1;
  /** Reused for every read; its first `#kept` bytes are an incomplete frame. */
  readonly #input = Buffer.allocUnsafeSlow(inputBytes);
  #kept = 0;
  #received = 0;
  #corked = false;

  /**
   * `address` is `host:port`. `failed` is called if the connection or a stream ends without
   * `close`.
   */
  constructor(address: string, failed: (error: Error) => void) {
    const [host, port] = address.split(':');
    this.#authority = address;
    this.#failed = failed;
    const callback = (bytes: number): boolean => {
      this.#receive(bytes);
      return true;
    };
    const onread = { buffer: () => this.#input.subarray(this.#kept), callback };
    this.#socket = connect({ host: host!, port: Number(port), noDelay: true, onread });
    this.#socket.on('error', (error) => failed(error));
    this.#socket.on('close', () => failed(new Error(`${address}: the connection was closed`)));
    this.#write(clientPreface);
    this.#write(
      encodeSettings([
        [Setting.ENABLE_PUSH, 0],
        [Setting.INITIAL_WINDOW_SIZE, windowMax],
      ]),
    );
    this.#renew(0, renewBytes * 2);
  }

  /** Opens a stream; returns its id for `send`. */
  open(path: string, message: MessageListener): number {
    return this.#begin(path, message, undefined);
  }

  /**
   * Makes a unary call: one response and its end, or a failure. The request must fit into one
   * frame.
   */
  call(path: string, request: Buffer, listener: CallListener): void {
    this.#send(this.#begin(path, listener.answer, listener.ended), request, Flag.END_STREAM);
  }

  #begin(path: string, message: MessageListener, ended: (() => void) | undefined): number {
    const id = this.#nextId;
    this.#nextId += 2;
    this.#streams.set(id, { message, ended, gathering: undefined, gathered: 0, received: 0, messages: 0 });
    this.#write(encodeFrame(FrameType.HEADERS, Flag.END_HEADERS, id, this.#head(path)));
    return id;
  }

  #head(path: string): Buffer {
    let head = this.#heads.get(path);
    if (head === undefined) {
      const fields = [
        [':method', 'POST'],
        [':scheme', 'http'],
        [':path', path],
        [':authority', this.#authority],
        ['content-type', 'application/grpc'],
        ['te', 'trailers'],
      ].map(([name, value]) => makeField(name!, value!));
      head = encodeStateless(fields);
      this.#heads.set(path, head);
    }
    return head;
  }

  /** The message must fit into one frame. */
  send(id: number, message: Buffer): void {
    this.#send(id, message, 0);
  }

  #send(id: number, message: Buffer, flags: number): void {
    assert(messageHeadBytes + message.length <= frameBytesMaxDefault, `a message of ${message.length} bytes`);
    const body = Buffer.allocUnsafe(messageHeadBytes + message.length);
    body[0] = 0;
    body.writeUInt32BE(message.length, 1);
    message.copy(body, messageHeadBytes);
    this.#write(encodeFrame(FrameType.DATA, flags, id, body));
  }

  close(): void {
    this.#socket.removeAllListeners();
    this.#socket.on('error', () => {});
    this.#socket.destroy();
  }

  /** Everything written in one turn is sent together. */
  #write(bytes: Buffer): void {
    if (!this.#corked) {
      this.#corked = true;
      this.#socket.cork();
      setImmediate(() => {
        this.#corked = false;
        this.#socket.uncork();
      });
    }
    this.#socket.write(bytes);
  }

  #receive(bytes: number): void {
    const source = this.#input;
    const filled = this.#kept + bytes;
    let at = 0;
    while (filled - at >= frameHeaderBytes) {
      const end = at + frameHeaderBytes + source.readUIntBE(at, 3);
      if (end > filled) break;
      this.#frame(source, at, end);
      at = end;
    }
    source.copyWithin(0, at, filled);
    this.#kept = filled - at;
    this.#received += bytes;
    if (this.#received >= renewBytes) {
      this.#renew(0, this.#received);
      this.#received = 0;
    }
  }

  #frame(source: Buffer, at: number, end: number): void {
    const [type, flags] = [source[at + 3]!, source[at + 4]!];
    const id = readUint32(source, at + 5);
    const start = at + frameHeaderBytes;
    switch (type) {
      case FrameType.DATA:
        if ((flags & Flag.PADDED) !== 0) this.#failed(new Error('padded DATA, which no gRPC server sends'));
        this.#data(id, source, start, end);
        break;
      case FrameType.HEADERS:
        if ((flags & Flag.END_STREAM) !== 0) this.#end(id);
        break;
      case FrameType.SETTINGS:
        if ((flags & Flag.ACK) === 0) this.#write(encodeFrame(FrameType.SETTINGS, Flag.ACK, 0, Buffer.alloc(0)));
        break;
      case FrameType.PING:
        if ((flags & Flag.ACK) === 0)
          this.#write(encodeFrame(FrameType.PING, Flag.ACK, 0, Buffer.from(source.subarray(start, end))));
        break;
      case FrameType.RST_STREAM:
      case FrameType.GOAWAY:
        this.#failed(new Error(`the server ended stream ${id} or the connection (frame type ${type})`));
        break;
    }
  }

  #end(id: number): void {
    const stream = this.#streams.get(id);
    // A rejected call has a status instead of a message.
    if (stream?.ended === undefined || stream.messages !== 1) this.#failed(new Error(`the server ended stream ${id}`));
    else {
      this.#streams.delete(id);
      stream.ended();
    }
  }

  #data(id: number, source: Buffer, start: number, end: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#failed(new Error(`DATA on stream ${id}, which was not opened`));
      return;
    }
    stream.received += end - start;
    if (stream.received >= renewBytes) {
      this.#renew(id, stream.received);
      stream.received = 0;
    }
    let at = stream.gathering === undefined ? start : gather(stream, source, start, end);
    while (end - at >= messageHeadBytes) {
      const stop = at + messageHeadBytes + readUint32(source, at + 1);
      if (stop > end) break;
      stream.messages++;
      stream.message(source, at + messageHeadBytes, stop);
      at = stop;
    }
    if (at === end) return;
    stream.gathering = Buffer.allocUnsafe(messageHeadBytes);
    stream.gathered = 0;
    gather(stream, source, at, end);
  }

  #renew(id: number, bytes: number): void {
    const increment = Buffer.alloc(4);
    increment.writeUInt32BE(bytes);
    this.#write(encodeFrame(FrameType.WINDOW_UPDATE, 0, id, increment));
  }
}

/**
 * Copies the bytes that belong to the incomplete message; returns the offset after them. Each byte
 * is copied once.
 */
function gather(stream: OpenStream, source: Buffer, start: number, end: number): number {
  for (let at = start; ;) {
    const bytes = stream.gathering!;
    const taken = source.copy(bytes, stream.gathered, at, end);
    at += taken;
    stream.gathered += taken;
    if (stream.gathered < bytes.length) return at;
    const whole = messageHeadBytes + readUint32(bytes, 1);
    if (bytes.length === whole) {
      stream.gathering = undefined;
      stream.messages++;
      stream.message(bytes, messageHeadBytes, whole);
      return at;
    }
    stream.gathering = Buffer.allocUnsafe(whole);
    bytes.copy(stream.gathering);
  }
}

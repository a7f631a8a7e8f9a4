// The response to one request of an HTTP/1 client, as bytes: its head, and a framing that this
// client understands. Small pieces are collected until `flush`, so most responses are one write.

import { ClientBytes } from '../sockets/client-bytes.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import type { ClientRequest, Peer, RequestListener } from './client-request.ts';
import { linesOf, type RawHeaders } from './header-fields.ts';
import type { Http1Connection } from './http1-connection.ts';
import type { RequestHead } from './request-fields.ts';
import type { ResponseHead } from './response-head.ts';

/** Longer pieces are cheaper to write as buffers than as text. */
const joinedBytesMax = 8 * 1024;

export class Http1Request implements ClientRequest {
  readonly head: RequestHead;
  readonly body: ClientBytes;
  readonly peer: Peer;
  listener: RequestListener | undefined;
  /** How the body of the response ends; undefined until its head is sent. */
  framing: 'counted' | 'chunked' | 'close' | undefined;
  isAnswered = false;
  isReleased = false;
  /** Whether another request may follow. */
  isPersistent: boolean;
  readonly #owner: Http1Connection;
  #unwritten = '';
  #isContinued = false;

  constructor(owner: Http1Connection, head: RequestHead) {
    this.#owner = owner;
    this.head = head;
    this.peer = owner.peer;
    this.body = new ClientBytes(owner);
    this.isPersistent = head.isPersistent;
  }

  sendHead({ status, reason, headers, oddLines = '', framing, upgrade }: ResponseHead): void {
    const { version, expectsContinue } = this.head;
    const options = upgrade === '' ? [] : ['Upgrade'];
    let text = `HTTP/1.1 ${status} ${reason}\r\n${linesOf(headers)}${upgrade && `Upgrade: ${upgrade}\r\n`}`;
    if (status >= 200) {
      this.framing = typeof framing === 'number' ? 'counted' : version === '1.0' ? 'close' : 'chunked';
      if (this.framing === 'close') this.#owner.writer.resetUnlessEnded();
      if (this.framing === 'chunked') text += 'Transfer-Encoding: chunked\r\n';
      // The client may now omit the body or send it: nobody knows where the next request begins.
      const isUncertain = expectsContinue && !this.#isContinued && !this.body.isComplete;
      if (this.framing === 'close' || isUncertain || this.#owner.isDismissed) this.isPersistent = false;
      if (!this.isPersistent) options.push('close');
      else if (version === '1.0') options.push('keep-alive');
    } else if (version === '1.0') return;
    this.#isContinued ||= status === 100;
    if (options.length > 0) text += `Connection: ${options.join(', ')}\r\n`;
    this.#unwritten += `${text}${oddLines}\r\n`;
  }

  sendData(chunk: Buffer): void {
    if (chunk.length === 0) return;
    if (this.framing === 'chunked') this.#unwritten += `${chunk.length.toString(16)}\r\n`;
    if (chunk.length <= joinedBytesMax) this.#unwritten += chunk.toString('latin1');
    else {
      const { socket } = this.peer;
      if (socket.writableCorked === 0) socket.cork();
      this.#write();
      this.#owner.writer.writeBorrowed(chunk);
    }
    if (this.framing === 'chunked') this.#unwritten += '\r\n';
  }

  sendEnd(trailers: RawHeaders): void {
    this.isAnswered = true;
    if (this.framing === 'chunked') this.#unwritten += `0\r\n${linesOf(trailers)}\r\n`;
  }

  flush(): boolean {
    const { socket } = this.peer;
    this.#write();
    socket.uncork();
    return socket.writableLength < socket.writableHighWaterMark;
  }

  release(): void {
    if (this.isReleased) return;
    this.isReleased = true;
    this.listener = undefined;
    // A broken response may end with a reset, which would drop what is held.
    if (this.isAnswered) {
      this.#owner.writes.hold(this.peer.socket);
      this.#write();
    } else this.flush();
    this.body.forget();
    this.#owner.released();
  }

  takeOver(): SocketWriter {
    this.listener = undefined;
    this.flush();
    return this.#owner.takeOver();
  }

  #write(): void {
    if (this.#unwritten !== '') this.#owner.writer.write(this.#unwritten);
    this.#unwritten = '';
  }
}

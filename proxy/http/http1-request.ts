// The response to one request of an HTTP/1 client, as bytes: its head, and a framing that this
// client understands. Small pieces are collected until `flush`, so most responses are one write.

import { ClientBytes } from '../sockets/client-bytes.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import type { ClientRequest, Peer, RequestListener } from './client-request.ts';
import { linesOf } from './field-lines.ts';
import type { RawHeaders } from './header-fields.ts';
import type { RequestHead } from './request-head.ts';
import type { ResponseHead } from './response-head.ts';
import type { TurnWrites } from './turn-writes.ts';

/** The connection on which the request has arrived. */
interface RequestOwner {
  readonly peer: Peer;
  readonly writer: SocketWriter;
  readonly writes: TurnWrites;
  readonly isDismissed: boolean;
  pause(): void;
  resume(): void;
  released(): void;
  takeOver(): SocketWriter;
}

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
  readonly #owner: RequestOwner;
  #isContinued = false;

  constructor(owner: RequestOwner, head: RequestHead) {
    this.#owner = owner;
    this.head = head;
    this.peer = owner.peer;
    this.body = new ClientBytes(owner);
    this.isPersistent = head.isPersistent;
  }

  sendHead(head: ResponseHead): void {
    const { status, reason, lines, oddLines = '', framing, isSwitch, upgrade } = head;
    const { version, expectsContinue } = this.head;
    const options = upgrade === '' ? [] : ['Upgrade'];
    let text = `HTTP/1.1 ${status} ${reason}\r\n${lines}${upgrade && `Upgrade: ${upgrade}\r\n`}`;
    if (status >= 200 && !isSwitch) {
      this.framing = typeof framing === 'number' ? 'counted' : version === '1.0' ? 'close' : 'chunked';
      if (this.framing === 'close') this.#owner.writer.resetUnlessEnded();
      if (this.framing === 'chunked') text += 'Transfer-Encoding: chunked\r\n';
      // The client may now omit the body or send it: nobody knows where the next request begins.
      const isUncertain = expectsContinue && !this.#isContinued && !this.body.isComplete;
      if (this.framing === 'close' || isUncertain || this.#owner.isDismissed) this.isPersistent = false;
      if (!this.isPersistent) options.push('close');
      else if (version === '1.0') options.push('keep-alive');
    } else if (status >= 200) {
      // The body passes unchanged.
      if (framing === 'chunked') text += 'Transfer-Encoding: chunked\r\n';
      if (!head.isPersistent) options.push('close');
    } else if (version === '1.0') return;
    this.#isContinued ||= status === 100;
    if (options.length > 0) text += `Connection: ${options.join(', ')}\r\n`;
    this.#owner.writer.add(`${text}${oddLines}\r\n`);
  }

  sendData(chunk: Buffer): void {
    if (chunk.length === 0) return;
    const { writer } = this.#owner;
    if (this.framing === 'chunked') writer.add(`${chunk.length.toString(16)}\r\n`);
    writer.add(chunk);
    if (this.framing === 'chunked') writer.add('\r\n');
  }

  sendEnd(trailers: RawHeaders): void {
    this.isAnswered = true;
    if (this.framing === 'chunked') this.#owner.writer.add(`0\r\n${linesOf(trailers)}\r\n`);
  }

  flush(): boolean {
    return this.#owner.writer.flush();
  }

  release(): void {
    if (this.isReleased) return;
    this.isReleased = true;
    this.listener = undefined;
    // A broken response may end with a reset, which would drop what is held.
    if (this.isAnswered) this.#owner.writes.hold(this.#owner.writer);
    else this.flush();
    this.body.forget();
    this.#owner.released();
  }

  takeOver(): SocketWriter {
    this.listener = undefined;
    return this.#owner.takeOver();
  }
}

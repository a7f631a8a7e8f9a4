// Reads one request of an HTTP/1 client: its head, its body without the framing, and its trailers.
// llhttp finds the parts, and stops at the end of the request. What follows belongs to the next
// request, or to another protocol. Pure: bytes in, fields out.

import { none } from '../sockets/short-lists.ts';
import { type FieldLines, linesOf } from './field-lines.ts';
import { forwardedTrailers, MessageError, type RawHeaders, trimmed } from './header-fields.ts';
import { Llhttp, type LlhttpError, type LlhttpHead, type LlhttpListener } from './llhttp.ts';
import { readRequestHead } from './request-fields.ts';
import type { RequestHead } from './request-head.ts';

/** Of the target, names and values in a head, and again in the trailers. */
const textBytesMax = 64 * 1024;

export class RequestParser {
  head: RequestHead | undefined;
  /** Set when the request is complete. */
  trailers: RawHeaders | undefined;
  /** Set if the request is invalid. The connection is then unusable. */
  error: MessageError | undefined;
  readonly #parts = new RequestParts();
  /** Exists from the first byte of the request until its last. */
  #llhttp: Llhttp | undefined;

  /** Returns how many bytes it has used: none once the request is complete or invalid. */
  read(chunk: Buffer): number {
    let used = 0;
    try {
      while (used < chunk.length && !this.#isOver) used += this.#parse(used === 0 ? chunk : chunk.subarray(used));
    } catch (error) {
      if (!(error instanceof MessageError)) throw error;
      this.error = error;
    }
    if (this.#isOver) this.close();
    return used;
  }

  /** The parts of the body that have arrived since the last call. */
  takeBody(): readonly Buffer[] {
    const { body } = this.#parts;
    return body.length === 0 ? none : body.splice(0);
  }

  /** Frees the memory of a request that stays incomplete. */
  close(): void {
    this.#llhttp?.close();
    this.#llhttp = undefined;
  }

  get #isOver(): boolean {
    return this.trailers !== undefined || this.error !== undefined;
  }

  #parse(chunk: Buffer): number {
    const parts = this.#parts;
    this.#llhttp ??= new Llhttp(parts);
    const used = this.#llhttp.execute(chunk);
    if (parts.isTooLong) throw new MessageError(`the request has more than ${textBytesMax} bytes of headers`, 431);
    if (parts.rawHead !== undefined) this.head ??= headOf(parts.rawHead);
    if (typeof used !== 'number') throw messageError(used, chunk);
    if (parts.isComplete) this.trailers = forwardedTrailers(parts.fields());
    return used;
  }
}

interface RawHead {
  readonly method: string;
  readonly url: string;
  readonly version: string;
  readonly lines: FieldLines;
}

/** Joins the pieces that llhttp reports. */
class RequestParts implements LlhttpListener {
  rawHead: RawHead | undefined;
  readonly body: Buffer[] = [];
  isComplete = false;
  isTooLong = false;
  #url = '';
  /** Names and values in turn: of the head, and then of the trailers. */
  #fields: string[] = [];
  #textBytes = 0;

  url(text: string): void {
    this.#count(text);
    this.#url += text;
  }

  name(text: string): void {
    this.#add(text, this.#fields.length % 2 === 0);
  }

  value(text: string): void {
    this.#add(text, this.#fields.length % 2 === 1);
  }

  head({ method, version, lines }: LlhttpHead): void {
    this.rawHead = { method, url: this.#url, version, lines: lines ?? linesOf(this.fields()) };
    this.#fields = [];
    this.#textBytes = 0;
  }

  data(chunk: Buffer): void {
    this.body.push(chunk);
  }

  end(): void {
    this.isComplete = true;
  }

  /** The fields of the section that has just ended. */
  fields(): RawHeaders {
    return this.#fields.length === 0 ? none : this.#fields.map((text) => trimmed(text, 0));
  }

  #add(text: string, isNew: boolean): void {
    this.#count(text);
    this.#fields.push(isNew ? text : this.#fields.pop()! + text);
  }

  #count(text: string): void {
    this.#textBytes += text.length;
    this.isTooLong ||= this.#textBytes > textBytesMax;
  }
}

function headOf({ method, url, version, lines }: RawHead): RequestHead {
  if (version !== '1.0' && version !== '1.1') throw new MessageError(`HTTP/${version} is not supported`, 505);
  const head = readRequestHead({ method, url, version }, lines);
  // Chunks are framed again, so an instance that changes the protocol early would get broken ones.
  return head.framing === 'chunked' ? { ...head, upgrade: '' } : head;
}

function messageError({ code, reason }: LlhttpError, chunk: Buffer): MessageError {
  const isMethod = code === 'HPE_INVALID_METHOD' && /^[\w-]+ \S+ HTTP\//.test(chunk.toString('latin1'));
  if (isMethod) return new MessageError('the HTTP port does not know this method; a TCP route passes it', 501);
  return new MessageError(`invalid request: ${reason}`);
}

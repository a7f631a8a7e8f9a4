// Splits the bytes from an instance into the parts of a response (RFC 9112): head, body without its
// framing, trailers. Pure: bytes in, calls out. After a MessageError, the connection is unusable.

import { none } from '../sockets/short-lists.ts';
import { type FieldLines, linesOf, regularEnd } from './field-lines.ts';
import { fieldsWhere, forwardedTrailers, MessageError, parseFields, type RawHeaders } from './header-fields.ts';

/** A number of bytes; in chunks; or everything until the connection closes. */
export type Framing = number | 'chunked' | 'close';

export interface RawResponseHead {
  /** Its groups are the minor version, the status and the reason. */
  readonly startLine: RegExpExecArray;
  readonly lines: FieldLines;
  /** The lines that are no fields, with their ends. */
  readonly oddLines: string;
}

export interface MessageReceiver {
  /** Returns how the body ends, or `interim` if another head follows. */
  head(raw: RawResponseHead): Framing | 'interim';
  /** A part of the chunk that was passed to `read`. */
  data(chunk: Buffer): void;
}

/** For a head, and for trailers. */
const sectionBytesMax = 64 * 1024;
/** How many bytes become text at once: a usual head, and little of its body. */
const textBytes = 512;

const carriageReturn = 0x0d;
const statusLine = /^HTTP\/1\.([0-9]) +([1-9][0-9][0-9])(?: (.*))?$/;

type State = 'head' | 'length' | 'chunk size' | 'chunk' | 'chunk end' | 'trailers' | 'close' | 'complete';

/** How far a response has been read, for the next process. Later releases read this form. */
export interface ReaderPosition {
  readonly state: State;
  readonly partial: string;
  /** Absent if the body ends with the connection. */
  readonly left?: number | undefined;
}

export class MessageReader {
  /** Valid when the message is complete. */
  trailers: RawHeaders = none;
  readonly #receiver: MessageReceiver;
  #state: State = 'head';
  #startLine: RegExpExecArray | undefined;
  /** The lines of the head after its first, or of the trailers. Each ends with CRLF. */
  #section = '';
  /** Whether `#section` is `FieldLines` as it stands. */
  #isRegular = true;
  /** The start of a line whose end has not arrived. */
  #partial = '';
  #sectionBytes = 0;
  /** Bytes that the body or the current chunk still has. */
  #left = 0;

  constructor(receiver: MessageReceiver) {
    this.#receiver = receiver;
  }

  get isComplete(): boolean {
    return this.#state === 'complete';
  }

  /** The body ends with the connection. */
  get isUntilClose(): boolean {
    return this.#state === 'close';
  }

  /** Undefined in the middle of a head or of trailers. */
  get position(): ReaderPosition | undefined {
    if (this.#startLine !== undefined || this.#state === 'trailers' || this.isComplete) return undefined;
    return { state: this.#state, partial: this.#partial, left: Number.isFinite(this.#left) ? this.#left : undefined };
  }

  continueAt({ left = Number.POSITIVE_INFINITY, partial, state }: ReaderPosition): void {
    this.#state = state;
    this.#partial = partial;
    this.#left = left;
  }

  /** The next bytes begin a message. */
  reset(): void {
    this.#state = 'head';
    this.trailers = none;
  }

  /** Stops at the end of the message. Returns how many bytes it has used. */
  read(chunk: Buffer): number {
    let at = 0;
    while (at < chunk.length && this.#state !== 'complete') {
      at = this.#isInBody
        ? this.#readBody(chunk, at)
        : at + this.#readLines(chunk.toString('latin1', at, at + textBytes));
    }
    return at;
  }

  get #isInBody(): boolean {
    return this.#state === 'length' || this.#state === 'chunk' || this.#state === 'close';
  }

  /** Returns how many characters it has used. */
  #readLines(text: string): number {
    let at = 0;
    while (at < text.length && !this.#isInBody && !this.isComplete) {
      if (this.#startLine !== undefined && this.#partial === '') at = this.#readRegular(text, at);
      if (at < text.length) at = this.#readLine(text, at);
    }
    return at;
  }

  /** Takes all lines at once that need no repair. */
  #readRegular(text: string, start: number): number {
    const end = regularEnd(text, start);
    this.#count(end - start);
    this.#section += text.slice(start, end);
    return end;
  }

  #count(bytes: number): void {
    this.#sectionBytes += bytes;
    if (this.#sectionBytes > sectionBytesMax) throw new MessageError(`headers larger than ${sectionBytesMax} bytes`);
  }

  #readBody(chunk: Buffer, start: number): number {
    const end = Math.min(chunk.length, start + this.#left);
    this.#left -= end - start;
    if (this.#left === 0) this.#state = this.#state === 'chunk' ? 'chunk end' : 'complete';
    this.#receiver.data(chunk.subarray(start, end));
    return end;
  }

  #readLine(lines: string, start: number): number {
    const feed = lines.indexOf('\n', start);
    const end = feed < 0 ? lines.length : feed;
    const isFirst = this.#state === 'head' && this.#startLine === undefined;
    this.#count(end - start + (feed < 0 ? 0 : 1));
    const text = this.#partial + lines.slice(start, end);
    if (feed < 0) {
      // Another protocol, such as TLS, may never send a line feed.
      if (isFirst && this.#partial === '' && /^[^\r!-~]/.test(text)) notHttp(text);
      this.#partial = text;
      return end;
    }
    this.#partial = '';
    // Old scripts end lines with LF only.
    const line = text.charCodeAt(text.length - 1) === carriageReturn ? text.slice(0, -1) : text;
    // Empty lines may come before the status line (section 2.2).
    if (isFirst && line !== '') this.#startLine = statusLine.exec(line) ?? notHttp(line);
    if (line.includes('\r') || line.includes('\0')) throw new MessageError('a line has CR or NUL in it');
    if (this.#state === 'chunk size' || this.#state === 'chunk end') this.#readChunkLine(line);
    else if (!isFirst && line !== '') this.#addLine(`${line}\r\n`);
    else if (!isFirst) this.#endSection();
    return end + 1;
  }

  #addLine(line: string): void {
    this.#section += line;
    this.#isRegular &&= regularEnd(line, 0) > 0;
  }

  #readChunkLine(line: string): void {
    this.#sectionBytes = 0;
    if (this.#state === 'chunk end') {
      if (line !== '') throw new MessageError('a chunk is longer than its size');
      this.#state = 'chunk size';
      return;
    }
    const size = /^0{0,16}([0-9A-Fa-f]{1,12})[ \t]*(?:;.*)?$/.exec(line)?.[1];
    if (size === undefined) throw new MessageError('invalid chunk size');
    this.#left = Number.parseInt(size, 16);
    this.#state = this.#left === 0 ? 'trailers' : 'chunk';
  }

  #endSection(): void {
    const section = this.#section;
    const isRegular = this.#isRegular;
    const startLine = this.#startLine;
    this.#section = '';
    this.#isRegular = true;
    this.#sectionBytes = 0;
    this.#startLine = undefined;
    if (startLine === undefined) {
      this.trailers = forwardedTrailers(fieldsOf(section));
      this.#state = 'complete';
      return;
    }
    const framing = this.#receiver.head(
      isRegular ? { startLine, lines: section, oddLines: '' } : repaired(startLine, section),
    );
    if (framing === 'interim') return;
    this.#left = typeof framing === 'number' ? framing : Number.POSITIVE_INFINITY;
    if (typeof framing === 'number') this.#state = framing === 0 ? 'complete' : 'length';
    else this.#state = framing === 'chunked' ? 'chunk size' : 'close';
  }
}

function fieldsOf(section: string): RawHeaders {
  return parseFields(section.split('\r\n').slice(0, -1));
}

function repaired(startLine: RegExpExecArray, section: string): RawResponseHead {
  const fields = fieldsOf(section);
  const odd = fields.filter((_, index) => index % 2 === 1 && fields[index - 1] === '');
  const lines = linesOf(fieldsWhere(fields, (name) => name !== ''));
  return { startLine, lines, oddLines: odd.map((line) => `${line}\r\n`).join('') };
}

function notHttp(line: string): never {
  throw new MessageError(`not an HTTP/1.1 response: ${JSON.stringify(line.slice(0, 80))}`);
}

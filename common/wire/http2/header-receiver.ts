// Received header blocks: assembles and decodes them (always, because decoding changes the table),
// and handles them as a request, a response, or trailers (RFC 9113 sections 4.3 and 8.1).
// header-rules.ts checks whether they are well-formed.

import { ConnectionError, ErrorCode, frameSizeError, protocolError } from './error-code.ts';
import { Flag, paddingOf } from './frame.ts';
import type { HeaderField } from './header-field.ts';
import { parseRequest, parseResponse, type RequestHead, unknownLength, validTrailers } from './header-rules.ts';
import { HpackDecoder } from './hpack-decoder.ts';
import type { Http2Limits } from './limits.ts';
import type { ReceivingConnection } from './receiving-connection.ts';
import type { Http2Stream } from './stream.ts';

export class HeaderReceiver {
  readonly #connection: ReceivingConnection;
  readonly #limits: Http2Limits;
  readonly #decoder: HpackDecoder;
  readonly #assembler: HeaderAssembler;
  /**
   * The head created from the decoder's last list of fields: repeated calls produce the same list
   * object.
   */
  #lastFields: readonly HeaderField[] | undefined = undefined;
  #lastHead: RequestHead | undefined = undefined;

  constructor(connection: ReceivingConnection, limits: Http2Limits) {
    this.#connection = connection;
    this.#limits = limits;
    this.#decoder = new HpackDecoder(limits);
    this.#assembler = new HeaderAssembler(limits);
  }

  /** The stream with an incomplete header block, or 0: only its CONTINUATION frames may follow. */
  get openBlock(): number {
    return this.#assembler.streamId;
  }

  frame(flags: number, id: number, source: Buffer, start: number, end: number): void {
    if (id === 0) throw protocolError('HEADERS on stream 0');
    let from = start;
    let to = end;
    if ((flags & (Flag.PADDED | Flag.PRIORITY)) !== 0) {
      if ((flags & Flag.PADDED) !== 0) {
        to -= paddingOf(source, start, end);
        from++;
      }
      // Section 5.3.2: skip the priority fields, which are obsolete.
      if ((flags & Flag.PRIORITY) !== 0) from += 5;
      if (from > end) throw frameSizeError('HEADERS');
      if (from > to) throw protocolError('padding longer than the frame');
    }
    const endStream = (flags & Flag.END_STREAM) !== 0;
    if ((flags & Flag.END_HEADERS) !== 0) this.#headerBlock(id, endStream, source, from, to);
    else this.#assembler.begin(id, endStream, source.subarray(from, to));
  }

  continuation(flags: number, id: number, source: Buffer, start: number, end: number): void {
    if (this.#assembler.streamId === 0) throw protocolError('CONTINUATION without HEADERS');
    this.#assembler.continue(source.subarray(start, end));
    if ((flags & Flag.END_HEADERS) === 0) return;
    const block = this.#assembler.finish();
    this.#headerBlock(id, this.#assembler.endStream, block, 0, block.length);
  }

  #headerBlock(id: number, endStream: boolean, source: Buffer, start: number, end: number): void {
    // Always decode the block, even if the stream is ignored: it changes the table (section 4.3).
    const fields = this.#decoder.decode(source, start, end);
    const stream = this.#connection.streams.get(id);
    if (stream !== undefined) this.#moreHeaders(stream, endStream, fields);
    else if (this.#connection.isIdle(id)) this.#request(id, endStream, fields);
    else this.#headersAfterEnd(id);
  }

  #headersAfterEnd(id: number): void {
    const { closedStreams } = this.#connection;
    // Section 5.1: frames may have been in transit when we reset the stream.
    if (closedStreams.mayBeLate(id)) return;
    if (closedStreams.wasEnded(id)) {
      throw new ConnectionError(ErrorCode.STREAM_CLOSED, `HEADERS on closed stream ${id}`);
    }
    // Section 5.1.1: the id is smaller than a previous one.
    throw protocolError(`HEADERS on unexpected stream ${id}`);
  }

  #request(id: number, endStream: boolean, fields: readonly HeaderField[]): void {
    const connection = this.#connection;
    if (connection.role === 'client' || id % 2 === 0) throw protocolError(`HEADERS on unexpected stream ${id}`);
    connection.peerLastId = id;
    if (id > connection.goawayLastId) {
      // Section 6.8: after our GOAWAY, new streams are ignored; the peer retries them elsewhere.
      connection.closedStreams.add(id, true);
      return;
    }
    if (connection.streams.size >= this.#limits.concurrentStreamsMax) {
      connection.refuse(id, ErrorCode.REFUSED_STREAM);
      return;
    }
    if (this.#decoder.oversized) {
      connection.rejectOversized(id, endStream);
      return;
    }
    const head = this.#head(fields);
    if (head === undefined || (endStream && head.contentLength > 0)) {
      connection.refuse(id, ErrorCode.PROTOCOL_ERROR);
      return;
    }
    connection.lastProcessedId = id;
    const stream = connection.addStream(id);
    stream.bytesExpected = head.contentLength;
    stream.remoteEnded = endStream;
    if (endStream) connection.hasServed = true;
    stream.receiver = connection.events.request(stream, head, endStream);
  }

  #head(fields: readonly HeaderField[]): RequestHead | undefined {
    if (fields === this.#lastFields) return this.#lastHead;
    this.#lastFields = fields;
    this.#lastHead = parseRequest(fields);
    return this.#lastHead;
  }

  /** Trailers or, on a client, the response. */
  #moreHeaders(stream: Http2Stream, endStream: boolean, fields: readonly HeaderField[]): void {
    const connection = this.#connection;
    if (stream.remoteEnded) {
      connection.abort(stream, ErrorCode.STREAM_CLOSED, 'HEADERS after the end of the stream');
      return;
    }
    if (this.#decoder.oversized) {
      connection.abort(stream, ErrorCode.ENHANCE_YOUR_CALM, 'header list too large');
      return;
    }
    if (connection.role === 'client' && !stream.headReceived) {
      this.#response(stream, endStream, fields);
      return;
    }
    if (!endStream || !validTrailers(fields) || !isComplete(stream)) {
      connection.abort(stream, ErrorCode.PROTOCOL_ERROR, 'malformed trailers');
      return;
    }
    stream.endRemote();
    stream.receiver.trailers(fields);
  }

  #response(stream: Http2Stream, endStream: boolean, fields: readonly HeaderField[]): void {
    const head = parseResponse(fields);
    const informational = head !== undefined && head.status < 200;
    const length = head === undefined || stream.isHead ? unknownLength : head.contentLength;
    if (head === undefined || (informational && endStream) || (endStream && length > 0)) {
      this.#connection.abort(stream, ErrorCode.PROTOCOL_ERROR, 'malformed response');
      return;
    }
    if (!informational) {
      stream.headReceived = true;
      stream.bytesExpected = length;
    }
    if (endStream) stream.endRemote();
    stream.receiver.headers(head, endStream);
  }
}

function isComplete(stream: Http2Stream): boolean {
  return stream.bytesExpected === unknownLength || stream.bytesExpected === 0;
}

/**
 * Assembles a header block from HEADERS and CONTINUATION frames (RFC 9113 section 4.3), within limits. Most blocks fit
 * into one frame and are not handled here.
 */
class HeaderAssembler {
  /**
   * The stream with an incomplete block; 0 if there is none, in which case any frame but
   * CONTINUATION may arrive.
   */
  streamId = 0;
  endStream = false;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #continuations = 0;
  readonly #limits: Http2Limits;

  constructor(limits: Http2Limits) {
    this.#limits = limits;
  }

  begin(streamId: number, endStream: boolean, fragment: Uint8Array): void {
    this.streamId = streamId;
    this.endStream = endStream;
    this.#continuations = 0;
    this.#add(fragment);
  }

  continue(fragment: Uint8Array): void {
    this.#continuations++;
    if (this.#continuations > this.#limits.continuationsMax) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'too many CONTINUATION frames');
    }
    this.#add(fragment);
  }

  /** Returns the whole block and resets the assembler. */
  finish(): Buffer {
    const block = Buffer.concat(this.#pieces);
    this.streamId = 0;
    this.#pieces = [];
    this.#bytes = 0;
    return block;
  }

  #add(fragment: Uint8Array): void {
    this.#bytes += fragment.length;
    if (this.#bytes > this.#limits.headerBlockBytesMax) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'header block too large');
    }
    this.#pieces.push(Buffer.from(fragment));
  }
}

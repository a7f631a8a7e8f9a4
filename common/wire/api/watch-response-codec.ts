// Encodes watch responses for a fan-out: thousands in a row that differ only in the watch id. The
// header is encoded only when it changes. Events are encoded twice at most, and copied into every later
// response that has the same array. The bytes are identical to those of the generated codec.

import { eachInSteps, type Steps } from '../../runtime/tasks/steps.ts';
import { type Codec, encode } from '../protobuf/codec.ts';
import { delimitedSize, varintSize, writeVarint } from '../protobuf/wire.ts';
import { Event, ResponseHeader, WatchResponse } from './generated/messages.ts';

/** Field numbers and wire types of WatchResponse. */
const tag = { header: 0x0a, watchId: 0x10, event: 0x5a };
/** Larger events are encoded again each time, so that they are not kept in memory. */
const keptBytesMax = 1024 * 1024;
/**
 * Number of encoded arrays to keep: watchers that are slightly behind get old and new events
 * alternately.
 */
const keptMax = 4;

/** The events of a response. */
interface Encoded {
  readonly events: readonly Event[];
  readonly bytes: number;
  isWritten: boolean;
  /** Made for the second response, because most events go to only one. A target may be used again by its owner. */
  copy: Buffer | undefined;
}

/** Long arrays of events with their bytes. */
const encodedAhead = new WeakMap<readonly Event[], Buffer>();

/** Makes a later response with this array cost almost nothing. */
export function* encodeAhead(events: readonly Event[]): Steps {
  let [bytes, at] = [0, 0];
  yield* eachInSteps(events, (event) => (bytes += 1 + delimitedSize(Event.size(event))));
  const target = Buffer.allocUnsafe(bytes);
  yield* eachInSteps(events, (event) => (at = writeEvent(event, target, at)));
  encodedAhead.set(events, target);
}

export class WatchResponseCodec implements Codec<WatchResponse> {
  readonly name = WatchResponse.name;
  #header: ResponseHeader = ResponseHeader.create();
  /** Includes its tag and length. */
  #headerField = headerField(this.#header);
  #current = unwritten([]);
  readonly #kept: Encoded[] = [this.#current];
  #keptNext = 0;
  /** Those of the message that is about to be written, if it has any. */
  #ahead: Buffer | undefined;

  size(message: WatchResponse): number {
    const { header, watchId, events } = message;
    this.#ahead = events === this.#current.events || events.length === 0 ? undefined : encodedAhead.get(events);
    if (this.#ahead !== undefined) return WatchResponse.size({ ...message, events: [] }) + this.#ahead.length;
    if (header === undefined || !carriesEventsOnly(message)) return WatchResponse.size(message);
    if (!sameHeader(header, this.#header)) {
      this.#header = header;
      this.#headerField = headerField(header);
    }
    if (events !== this.#current.events) this.#current = this.#encodedOf(events);
    return this.#headerField.length + (watchId === 0 ? 0 : 1 + varintSize(watchId)) + this.#current.bytes;
  }

  mayWait({ events }: WatchResponse): boolean {
    return events.length > 0;
  }

  #encodedOf(events: readonly Event[]): Encoded {
    for (const known of this.#kept) if (known.events === events) return known;
    const encoded = unwritten(events);
    this.#kept[this.#keptNext] = encoded;
    this.#keptNext = (this.#keptNext + 1) % keptMax;
    return encoded;
  }

  pieces(message: WatchResponse): readonly Buffer[] | undefined {
    const ahead = this.#ahead;
    this.#ahead = undefined;
    // The events are the last field.
    return ahead && [encode(WatchResponse, { ...message, events: [] }), ahead];
  }

  /** As for every codec, call this directly after `size` of the same message. */
  write(message: WatchResponse, target: Buffer, offset: number): number {
    const pieces = this.pieces(message);
    if (pieces !== undefined) return pieces.reduce((at, piece) => at + piece.copy(target, at), offset);
    if (message.header === undefined || !carriesEventsOnly(message))
      return WatchResponse.write(message, target, offset);
    const header = this.#headerField;
    let at = offset;
    for (let i = 0; i < header.length; i++) target[at++] = header[i]!;
    if (message.watchId !== 0) {
      target[at++] = tag.watchId;
      at = writeVarint(target, at, message.watchId);
    }
    return this.#writeEvents(target, at);
  }

  #writeEvents(target: Buffer, offset: number): number {
    const current = this.#current;
    if (current.copy !== undefined) return offset + current.copy.copy(target, offset);
    let at = offset;
    for (const event of current.events) at = writeEvent(event, target, at);
    if (current.isWritten && current.bytes <= keptBytesMax) current.copy = Buffer.from(target.subarray(offset, at));
    current.isWritten = true;
    return at;
  }

  read(source: Buffer, start: number, end: number): WatchResponse {
    return WatchResponse.read(source, start, end);
  }
}

function writeEvent(event: Event, target: Buffer, offset: number): number {
  target[offset] = tag.event;
  return Event.write(event, target, writeVarint(target, offset + 1, Event.size(event)));
}

function carriesEventsOnly(message: WatchResponse): boolean {
  const { created, canceled, compactRevision, cancelReason, fragment, events } = message;
  return events.length > 0 && !created && !canceled && !fragment && compactRevision === 0 && cancelReason === '';
}

function sameHeader(a: ResponseHeader, b: ResponseHeader): boolean {
  return (
    a.revision === b.revision && a.raftTerm === b.raftTerm && a.memberId === b.memberId && a.clusterId === b.clusterId
  );
}

function headerField(header: ResponseHeader): Buffer {
  const bytes = encode(ResponseHeader, header);
  // Four numbers take less than 127 bytes, so the length takes one byte.
  return Buffer.concat([Buffer.of(tag.header, bytes.length), bytes]);
}

function unwritten(events: readonly Event[]): Encoded {
  let bytes = 0;
  for (const event of events) bytes += 1 + delimitedSize(Event.size(event));
  return { events, bytes, isWritten: false, copy: undefined };
}

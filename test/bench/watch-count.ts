// Parses just enough of a WatchResponse to count its events: decoding millions of them would
// measure the decoder.

/** Reused for all messages. */
export interface WatchCount {
  watchId: number;
  created: boolean;
  canceled: boolean;
  events: number;
}

/**
 * Field and wire type of etcdserverpb.WatchResponse; all fields that it can have are below 16, so a
 * tag is one byte.
 */
const tag = { watchId: 0x10, created: 0x18, canceled: 0x20, event: 0x5a };
const wireTypeBits = 7;
const lengthDelimited = 2;

export function countWatch(source: Buffer, start: number, end: number, count: WatchCount): void {
  count.watchId = 0;
  count.created = false;
  count.canceled = false;
  count.events = 0;
  for (let at = start; at < end;) {
    const field = source[at++]!;
    // Everything in a WatchResponse that is not length-delimited is a varint, and so is a length.
    let number = 0;
    let scale = 1;
    let byte: number;
    do {
      byte = source[at++]!;
      number += (byte & 0x7f) * scale;
      scale *= 128;
    } while (byte >= 0x80);
    if ((field & wireTypeBits) === lengthDelimited) at += number;
    if (field === tag.event) count.events++;
    else if (field === tag.watchId) count.watchId = number;
    else if (field === tag.created) count.created = number !== 0;
    else if (field === tag.canceled) count.canceled = number !== 0;
  }
}

// Reads one segment: its complete groups, and whether the bytes after the last of them are a torn
// tail or damage. Pure.
//
// A crash can leave only the newest group unsynced (record.ts), so a tail is torn if nothing from a
// later group follows the first bad record. Sectors may reach the disk out of order: good records
// of the same group may follow the bad one, but then one of its sectors never arrived and reads as
// zeros (etcd-io/etcd wal/decoder.go draws the same line). Anything else is damage to synced bytes,
// which is never cut off (Protocol-Aware Recovery, FAST '18).

import { LogCorrupted } from './log-corrupted.ts';
import {
  claimedBytes,
  decodeRecord,
  type LogRecord,
  type RecordFrame,
  RecordUnreadable,
  readFrame,
  recordAlignment,
  recordHeaderBytes,
} from './record.ts';

export interface SegmentRecord {
  readonly offset: number;
  readonly record: LogRecord;
}

export interface SegmentContent {
  /** Records of complete groups only. */
  readonly records: SegmentRecord[];
  /** Where the last complete group starts and ends. */
  readonly lastGroup: { readonly number: number; readonly offset: number; readonly end: number };
  /** Length of the torn tail after that group; 0 if only free space follows. */
  readonly tornBytes: number;
}

const sectorBytes = 512;
/**
 * Bytes that a scan after damage may checksum before it gives up and refuses to call the tail torn.
 */
const scanBytesMax = 1024 * 1024 * 1024;

/** Throws LogCorrupted. `isNewest`: only the newest segment may have a torn tail. */
export function readSegment(
  bytes: Buffer,
  segment: { file: string; sequence: number; isNewest: boolean },
): SegmentContent {
  const records: SegmentRecord[] = [];
  let whole = 0;
  let lastGroup = { number: -1, offset: 0, end: 0 };
  let offset = 0;
  for (;;) {
    const frame = readFrame(bytes, offset, segment.sequence);
    if (frame === null) break;
    if (frame.group !== lastGroup.number + 1) {
      throw new LogCorrupted(`group ${frame.group} follows group ${lastGroup.number}`, { file: segment.file, offset });
    }
    records.push({ offset, record: decode(frame, segment.file) });
    offset = frame.end;
    if (frame.endsGroup) {
      lastGroup = { number: frame.group, offset: lastGroup.end, end: offset };
      whole = records.length;
    }
  }
  if (lastGroup.number < 0) {
    throw new LogCorrupted('the segment header cannot be read', { file: segment.file, offset: 0 });
  }
  const tornBytes = usedBytes(bytes, lastGroup.end) - lastGroup.end;
  if (tornBytes > 0) {
    if (!segment.isNewest) {
      throw new LogCorrupted('a record does not verify and newer segments follow', { file: segment.file, offset });
    }
    checkTornTail(bytes, { ...segment, offset, group: lastGroup.number + 1 });
  }
  records.length = whole;
  return { records, lastGroup, tornBytes };
}

/** The file's length without the reserved but unwritten zeros at its end; at least `from`. */
function usedBytes(bytes: Buffer, from: number): number {
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end--;
  return end;
}

/**
 * Returns if the tail, starting at the first bad record, is torn; throws LogCorrupted if it is
 * damaged.
 */
function checkTornTail(bytes: Buffer, bad: { file: string; sequence: number; offset: number; group: number }): void {
  let badFrom = bad.offset;
  let budget = scanBytesMax;
  let at = bad.offset + recordAlignment;
  while (at + recordHeaderBytes <= bytes.length) {
    budget -= claimedBytes(bytes, at);
    if (budget < 0) throw new LogCorrupted('a record does not verify and the rest cannot be searched', bad);
    const frame = readFrame(bytes, at, bad.sequence);
    if (frame === null) {
      at += recordAlignment;
      continue;
    }
    if (frame.group !== bad.group) {
      throw new LogCorrupted(`a record does not verify and synced records follow at offset ${at}`, bad);
    }
    // Adjacent good records have no gap between them: only unverified bytes are searched for a lost
    // sector.
    if (at > badFrom && !hasLostSector(bytes, badFrom, at)) {
      throw new LogCorrupted(`a record does not verify and good ones follow at offset ${at}`, bad);
    }
    badFrom = frame.end;
    at = frame.end;
  }
}

/**
 * Whether [from, to) contains a sector that never arrived: zeros from `from`, or from the sector's
 * start, to its end. A sector that extends past `to` did arrive, because a good record starts in
 * it.
 */
function hasLostSector(bytes: Buffer, from: number, to: number): boolean {
  let start = from;
  for (;;) {
    const end = start - (start % sectorBytes) + sectorBytes;
    if (end > to) return false;
    if (bytes.subarray(start, end).every((byte) => byte === 0)) return true;
    start = end;
  }
}

function decode(frame: RecordFrame, file: string): LogRecord {
  try {
    return decodeRecord(frame);
  } catch (error) {
    if (error instanceof RecordUnreadable) throw new LogCorrupted(error.message, { file, offset: frame.offset });
    throw error;
  }
}

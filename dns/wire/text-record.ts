// TXT records.

import type { Name } from './name.ts';
import { RecordType } from './protocol.ts';
import type { ResourceRecord } from './record.ts';

/** RFC 1035 section 3.3: a character-string has at most 255 octets. */
const characterStringOctetsMax = 255;

/**
 * A TXT record with these strings, in order, except for those that are too long. Without any, it
 * has one empty string (RFC 6763).
 */
export function txtRecord(name: Name, ttl: number, strings: readonly string[]): ResourceRecord {
  const parts: Buffer[] = [];
  for (const text of strings) {
    const octets = Buffer.from(text);
    if (octets.length <= characterStringOctetsMax) parts.push(Buffer.of(octets.length), octets);
  }
  const octets = parts.length === 0 ? Buffer.of(0) : Buffer.concat(parts);
  return { name, type: RecordType.TXT, ttl, data: { kind: 'octets', octets } };
}

// OPT records of responses (RFC 6891).

import { type ExtendedError, RecordType } from './protocol.ts';

/** The size that we announce for UDP. Queries are small; this is the value of DNS Flag Day 2020. */
const advertisedOctets = 1232;

/** RFC 8914. */
const extendedErrorOption = 15;

export interface OptFields {
  readonly dnssecOk: boolean;
  /** All twelve bits; the lower four are also in the header. */
  readonly rcode: number;
  readonly extendedError: ExtendedError | undefined;
}

/**
 * Builds the whole record. The DO bit is copied from the query (RFC 3225 section 3), although we
 * sign nothing.
 */
export function optRecord({ dnssecOk, rcode, extendedError }: OptFields): Buffer {
  const dataOctets = extendedError === undefined ? 0 : 6;
  const record = Buffer.alloc(11 + dataOctets);
  record.writeUInt16BE(RecordType.OPT, 1);
  record.writeUInt16BE(advertisedOctets, 3);
  record[5] = rcode >>> 4;
  record[7] = dnssecOk ? 0x80 : 0;
  record.writeUInt16BE(dataOctets, 9);
  if (extendedError !== undefined) {
    record.writeUInt16BE(extendedErrorOption, 11);
    record.writeUInt16BE(2, 13);
    record.writeUInt16BE(extendedError, 15);
  }
  return record;
}

// The part of ASN.1's DER encoding (X.690) that certificates and revocation lists consist of. Pure.

/** Tags of X.690, with the bit for constructed values where they have it. */
export const tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectIdentifier: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
}

/** Nothing in a certificate or a revocation list needs more than four octets for its length. */
const lengthOctetsMax = 4;

/** The values that follow each other in `bytes`. Throws if they are cut off or not DER. */
export function readValues(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const { value, end } = readValue(bytes, at);
    values.push(value);
    at = end;
  }
  return values;
}

/** Reads one value that starts at `at`; `end` is the position after it. */
export function readValue(bytes: Buffer, at = 0): { readonly value: DerValue; readonly end: number } {
  const [valueTag, first] = [bytes[at], bytes[at + 1]];
  if (valueTag === undefined || first === undefined) throw new Error('the DER data ends early');
  // Certificates have no tags above 30, which take several octets.
  if ((valueTag & 0x1f) === 0x1f) throw new Error('unexpected DER tag');
  let start = at + 2;
  let length = first;
  if (first >= 0x80) {
    const octets = first & 0x7f;
    if (octets === 0 || octets > lengthOctetsMax || start + octets > bytes.length) {
      throw new Error('malformed DER length');
    }
    length = bytes.readUIntBE(start, octets);
    start += octets;
  }
  const end = start + length;
  if (end > bytes.length) throw new Error('the DER data ends early');
  return { value: { tag: valueTag, content: bytes.subarray(start, end) }, end };
}

export function der(valueTag: number, ...contents: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(contents);
  return Buffer.concat([Buffer.from([valueTag]), encodeLength(content.length), content]);
}

export function sequence(...contents: readonly Uint8Array[]): Buffer {
  return der(tag.sequence, ...contents);
}

/** A context-specific tag around `contents`. */
export function explicit(number: number, ...contents: readonly Uint8Array[]): Buffer {
  return der(0xa0 | number, ...contents);
}

/** `magnitude`: big-endian and not negative. */
export function integer(magnitude: Uint8Array): Buffer {
  const firstSet = magnitude.findIndex((octet) => octet !== 0);
  const digits = firstSet < 0 ? Buffer.from([0]) : magnitude.subarray(firstSet);
  // A leading bit that is set would make the number negative.
  return der(tag.integer, ...(digits[0]! >= 0x80 ? [Buffer.from([0]), digits] : [digits]));
}

/** `dotted`: `2.5.4.3`. */
export function objectIdentifier(dotted: string): Buffer {
  const [first, second, ...others] = dotted.split('.').map(Number);
  const octets = [first! * 40 + second!];
  for (const arc of others) {
    const groups = [arc & 0x7f];
    for (let rest = arc >>> 7; rest > 0; rest >>>= 7) groups.unshift((rest & 0x7f) | 0x80);
    octets.push(...groups);
  }
  return der(tag.objectIdentifier, Buffer.from(octets));
}

export function bitString(bytes: Uint8Array, unusedBits = 0): Buffer {
  return der(tag.bitString, Buffer.from([unusedBits]), bytes);
}

/** RFC 5280 section 4.1.2.5: two digits for years until 2049, four from 2050 on. */
export function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+Z$|[-:T]/g, '');
  const isShort = Number(digits.slice(0, 4)) < 2050;
  return isShort
    ? der(tag.utcTime, Buffer.from(`${digits.slice(2)}Z`))
    : der(tag.generalizedTime, Buffer.from(`${digits}Z`));
}

function encodeLength(length: number): Buffer {
  if (length < 0x80) return Buffer.from([length]);
  const octets: number[] = [];
  for (let rest = length; rest > 0; rest = Math.floor(rest / 256)) octets.unshift(rest % 256);
  return Buffer.from([0x80 | octets.length, ...octets]);
}

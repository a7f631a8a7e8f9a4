// Reads certificate revocation lists (RFC 5280 section 5) for the serial numbers in them. As in
// etcd, a list counts without its signature and for as long as its file exists: if it counted only
// until its next update is due, a forgotten update would lock everybody out.

import { type DerValue, readValue, readValues, tag } from './der.ts';
import { derOfBlock, pemBlocks } from './pem-blocks.ts';

/** Serial numbers as in `X509Certificate.serialNumber`: upper-case hexadecimal digits. */
export type RevokedSerials = ReadonlySet<string>;

/** `bytes`: one list in DER, or one or several in PEM. Throws if any of them is malformed. */
export function readRevocationList(bytes: Buffer): RevokedSerials {
  const blocks = pemBlocks(bytes.toString('latin1'), 'X509 CRL');
  const lists = blocks.length === 0 ? [bytes] : blocks.map(derOfBlock);
  return new Set(lists.flatMap(serialsOf));
}

function serialsOf(list: Buffer): string[] {
  const { value } = readValue(list);
  const [toBeSigned] = readValues(sequenceContent(value));
  const fields = readValues(sequenceContent(toBeSigned));
  // version (optional), signature, issuer, thisUpdate, nextUpdate (optional), revokedCertificates
  // (optional), extensions (optional)
  const thisUpdate = fields.findIndex(isTime);
  if (thisUpdate < 0) throw new Error('not a certificate revocation list');
  const afterTimes = fields.slice(thisUpdate).find((field) => !isTime(field));
  if (afterTimes?.tag !== tag.sequence) return [];
  return readValues(afterTimes.content).map((entry) => serialOf(readValues(sequenceContent(entry))[0]));
}

function sequenceContent(value: DerValue | undefined): Buffer {
  if (value?.tag !== tag.sequence) throw new Error('not a certificate revocation list');
  return value.content;
}

function isTime({ tag: valueTag }: DerValue): boolean {
  return valueTag === tag.utcTime || valueTag === tag.generalizedTime;
}

function serialOf(value: DerValue | undefined): string {
  if (value?.tag !== tag.integer) throw new Error('a revoked certificate has no serial number');
  return normalSerial(value.content.toString('hex'));
}

/** Without leading zeros, whose number differs between programs. */
export function normalSerial(hex: string): string {
  return hex.toUpperCase().replace(/^0+(?=.)/, '');
}

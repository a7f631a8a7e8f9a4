// Converts metadata between header fields and maps (gRPC over HTTP/2, "Custom-Metadata"). Values of
// names that end in `-bin` are binary: base64 on the wire, latin1 strings in the map. Names used by
// the protocol itself are not metadata.

import { type HeaderField, HeaderKind, makeField } from '../http2/header-field.ts';

const reserved = new Set(['te', 'content-type', 'content-length', 'host']);
const isReserved = (name: string): boolean => name.startsWith(':') || name.startsWith('grpc-') || reserved.has(name);
const base64 = /^[A-Za-z0-9+/_-]*={0,2}$/;

/** Several values of the same name are joined with commas, as in HTTP (RFC 9110 section 5.3). */
export function readMetadata(fields: readonly HeaderField[]): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const { name, value } of fields) {
    if (isReserved(name)) continue;
    const text = name.endsWith('-bin') ? (decodeBinary(value) ?? '') : value;
    const before = metadata.get(name);
    metadata.set(name, before === undefined ? text : `${before},${text}`);
  }
  return metadata;
}

/** The first `-bin` field that is not valid base64, if any. */
export function malformedBinary(fields: readonly HeaderField[]): HeaderField | undefined {
  return fields.find((field) => field.name.endsWith('-bin') && decodeBinary(field.value) === undefined);
}

/** With or without padding; one field may have several values, separated by commas. */
function decodeBinary(value: string): string | undefined {
  const parts = value.split(',').map((part) => part.trim());
  if (!parts.every((part) => base64.test(part))) return undefined;
  return parts.map((part) => Buffer.from(part, 'base64').toString('latin1')).join(',');
}

/**
 * Converts a map to header fields. All of them are marked as secrets that no proxy keeps in its
 * tables (RFC 7541 section 7.1.3): some are secret, and forwarded ones may have had that mark.
 * Fields that HTTP/2 forbids, or uses itself, are omitted: the peer would reset the call and, in
 * the end, the connection that a proxy shares among its clients.
 */
export function writeMetadata(metadata: ReadonlyMap<string, string>): HeaderField[] {
  const fields: HeaderField[] = [];
  for (const [name, value] of metadata) {
    const text = name.endsWith('-bin') ? Buffer.from(value, 'latin1').toString('base64').replace(/==?$/, '') : value;
    const field = makeField(name, text, true);
    if (field.kind === HeaderKind.REGULAR && !isReserved(name)) fields.push(field);
  }
  return fields;
}

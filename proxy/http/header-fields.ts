// Header fields of HTTP/1.1 as text, and which of them describe one connection and not the message:
// a proxy removes these and writes its own (RFC 9110 section 7.6.1). All text is latin1, one
// character for each byte, so values pass unchanged. Pure.

import { none } from '../sockets/short-lists.ts';

/** Names and values in turn. */
export type RawHeaders = readonly string[];

/** Why a message cannot be forwarded. `status` is for a client that has sent it. */
export class MessageError extends Error {
  override readonly name = 'MessageError';
  readonly status: number;

  constructor(message: string, status = 400) {
    super(message);
    this.status = status;
  }
}

export const connectionFields: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'proxy-authenticate',
  'proxy-authorization',
  'te',
  'transfer-encoding',
  'upgrade',
]);
/** Trailers must not change how the message is read or where it goes (RFC 9110 section 6.5.1). */
const notInTrailers = new Set(['content-length', 'host', 'expect', 'trailer', 'content-type', 'content-encoding']);

const fieldName = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
/** A line that no client can take for a field that frames the message, or for the rest of one. */
const harmlessLine = /^[!-~\x80-\xff][\t -~\x80-\xff]*$/;

export function isConnectionField(lowerName: string): boolean {
  return connectionFields.has(lowerName);
}

/**
 * Names and values. Repairs space before a colon, and folded lines (RFC 9112 section 5). A line that is
 * no field, such as `Cache Control: no`, becomes a value with an empty name.
 */
export function parseFields(lines: readonly string[]): string[] {
  const fields: string[] = [];
  for (const line of lines) {
    // A bare name and its next line could together spell a field.
    if (
      fields.length > 0 &&
      isBlank(line, 0) &&
      (fields.at(-2) !== '' || !fieldName.test(trimmed(fields.at(-1)!, 0)))
    ) {
      fields.push(trimmed(`${fields.pop()} ${trimmed(line, 0)}`, 0));
      continue;
    }
    const colon = line.indexOf(':');
    let nameEnd = Math.max(colon, 0);
    while (isBlank(line, nameEnd - 1)) nameEnd--;
    const name = line.slice(0, nameEnd);
    if (fieldName.test(name)) fields.push(name, trimmed(line, colon + 1));
    else if (harmlessLine.test(line)) fields.push('', line);
    else throw invalidLine(line);
  }
  return fields;
}

/** The value may be a secret. */
export function invalidLine(line: string): MessageError {
  return new MessageError(
    `invalid header: ${JSON.stringify(line.slice(0, Math.max(line.indexOf(':'), 0)).slice(0, 80))}`,
  );
}

function isBlank(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code === 0x20 || code === 0x09;
}

/** `String.trim` would also remove the byte A0, which ends many characters of UTF-8. */
export function trimmed(text: string, from: number): string {
  let start = from;
  let end = text.length;
  while (isBlank(text, start)) start++;
  while (end > start && isBlank(text, end - 1)) end--;
  return text.slice(start, end);
}

/** The value of a field that may be repeated. */
export function joined(before: string, value: string): string {
  return before === '' ? value : `${before}, ${value}`;
}

/** The items of a list such as `keep-alive, Upgrade`, in lower case. */
export function itemsOf(value: string): readonly string[] {
  if (value === '') return none;
  // Splitting is slow, and most lists have one item.
  return value.includes(',') ? value.split(',').map(itemOf) : [itemOf(value)];
}

function itemOf(text: string): string {
  return trimmed(text, 0).toLowerCase();
}

/** The fields whose name in lower case passes the test. */
export function fieldsWhere(fields: RawHeaders, test: (lowerName: string) => boolean): RawHeaders {
  return fields.filter((_, index) => test(fields[index - (index % 2)]!.toLowerCase()));
}

/** The trace id in a valid `traceparent` (W3C Trace Context, section 3.2). */
export function traceIdOf(traceparent = ''): string | undefined {
  const [, version, id, more] =
    /^([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(-|$)/.exec(traceparent) ?? [];
  return version === 'ff' || (version === '00' && more !== '') ? undefined : id;
}

export function forwardedTrailers(trailers: RawHeaders): RawHeaders {
  if (trailers.length === 0) return none;
  return fieldsWhere(trailers, (name) => name !== '' && !isConnectionField(name) && !notInTrailers.has(name));
}

/** `before`: the value of an earlier Content-Length of the same message. */
export function parseLength(value: string, before: number | undefined): number {
  if (!/^[0-9]{1,15}$/.test(value)) throw new MessageError('invalid Content-Length');
  if (before !== undefined && before !== Number(value)) throw new MessageError('different Content-Length headers');
  return Number(value);
}

// The header fields of a client's request as the proxy needs them, and the head of the request that
// it sends to an instance instead (RFC 9110 section 7.6). Everything is written from parsed
// fields, so the instance cannot see another request in it than the proxy did. Pure.

import { isConnectionField, lowerNameOf, namedFields, type RawHeaders } from './connection-fields.ts';
import type { RequestTarget } from './request-target.ts';

export interface RequestFields {
  /** All values of Host. */
  readonly hosts: readonly string[];
  /** The end-to-end fields, one per line, without those that `headText` writes itself. */
  readonly lines: string;
  readonly contentLength: string | undefined;
  /** `chunked`, or several codings: `gzip, chunked`. */
  readonly transferCoding: string | undefined;
  /** The client waits for `100 Continue` before it sends the body. */
  readonly expectsContinue: boolean;
  readonly takesTrailers: boolean;
  readonly via: string;
  readonly forwardedFor: string;
}

/** Fields that `headText` writes. */
const ownFields = new Set(['host', 'content-length', 'expect', 'via']);
const forwardedFields = new Set(['x-forwarded-for', 'x-forwarded-proto', 'x-forwarded-host']);

/** `setsForwarded`: the proxy writes the X-Forwarded fields itself. */
export function readFields(raw: RawHeaders, setsForwarded: boolean): RequestFields {
  const hosts: string[] = [];
  let lines = '';
  let connection: string | undefined;
  let contentLength: string | undefined;
  let transferCoding: string | undefined;
  let expectsContinue = false;
  let takesTrailers = false;
  let via = '';
  let forwardedFor = '';
  for (let index = 0; index + 1 < raw.length; index += 2) {
    const name = raw[index]!;
    const value = raw[index + 1]!;
    const lowerName = lowerNameOf(name);
    if (lowerName === undefined) continue;
    if (isConnectionField(lowerName)) {
      if (lowerName === 'connection') connection = joined(connection, value);
      else if (lowerName === 'transfer-encoding') transferCoding = joined(transferCoding, value);
      else if (lowerName === 'te') takesTrailers ||= /\btrailers\b/i.test(value);
    } else if (ownFields.has(lowerName)) {
      if (lowerName === 'host') hosts.push(value);
      else if (lowerName === 'content-length') contentLength = value;
      else if (lowerName === 'expect') expectsContinue = true;
      else via = joined(via, value);
    } else if (setsForwarded && forwardedFields.has(lowerName)) {
      if (lowerName === 'x-forwarded-for') forwardedFor = joined(forwardedFor, value);
    } else {
      lines += `${name}: ${value}\r\n`;
    }
  }
  const named = namedFields(connection);
  if (named.size > 0)
    lines = lines.replace(/^([^:\r\n\u2028\u2029]+):.*\r\n/gm, (line, name) =>
      named.has(name.toLowerCase()) ? '' : line,
    );
  return { hosts, lines, contentLength, transferCoding, expectsContinue, takesTrailers, via, forwardedFor };
}

function joined(before: string | undefined, value: string): string {
  return before === undefined || before === '' ? value : `${before}, ${value}`;
}

export interface HeadOptions {
  readonly method: string;
  readonly target: RequestTarget;
  readonly fields: RequestFields;
  readonly body: 'none' | 'counted' | 'chunked';
  /** This proxy in Via: `1.1 rollcall-5f3a`. */
  readonly via: string;
  /** The address of the client, if the instance gets X-Forwarded fields. */
  readonly forwardedFor: string | undefined;
  /** The client uses TLS. */
  readonly isSecure: boolean;
  /** The protocol of an upgrade. */
  readonly upgrade?: string;
}

/** The head for the instance, as latin1 text. */
export function headText({ method, target, fields, body, via, forwardedFor, isSecure, upgrade }: HeadOptions): string {
  const { path, authority } = target;
  const viaBefore = fields.via === '' ? '' : `${fields.via}, `;
  let text = `${method} ${path} HTTP/1.1\r\nHost: ${authority.text}\r\n${fields.lines}Via: ${viaBefore}${via}\r\n`;
  if (body === 'counted') text += `Content-Length: ${fields.contentLength}\r\n`;
  else if (body === 'chunked') text += 'Transfer-Encoding: chunked\r\n';
  else if (fields.contentLength !== undefined) text += 'Content-Length: 0\r\n';
  if (fields.expectsContinue && body !== 'none') text += 'Expect: 100-continue\r\n';
  if (upgrade !== undefined) text += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
  else if (fields.takesTrailers) text += 'Connection: TE\r\nTE: trailers\r\n';
  if (forwardedFor !== undefined) {
    const chain = fields.forwardedFor === '' ? forwardedFor : `${fields.forwardedFor}, ${forwardedFor}`;
    text += `X-Forwarded-For: ${chain}\r\nX-Forwarded-Proto: ${isSecure ? 'https' : 'http'}\r\nX-Forwarded-Host: ${authority.text}\r\n`;
  }
  return `${text}\r\n`;
}

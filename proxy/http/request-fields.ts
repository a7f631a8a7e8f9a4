// The header fields of a client's request as the proxy needs them, and the head of the request that
// it sends to an instance instead (RFC 9110 section 7.6). Everything is written from parsed
// fields, so the instance cannot see another request in it than the proxy did. Pure.

import { none, withItem } from '../sockets/short-lists.ts';
import { type FieldLines, KnownFields, linesOf, linesWhere, splitLines } from './field-lines.ts';
import {
  fieldsWhere,
  isConnectionField,
  itemsOf,
  joined,
  MessageError,
  parseLength,
  type RawHeaders,
} from './header-fields.ts';
import type { RequestHead } from './request-head.ts';
import type { RequestTarget } from './request-target.ts';

const connectionLogin = /^(?:ntlm|negotiate|nego2|kerberos)\b/i;

/** Throws a MessageError if it is uncertain where the request ends (RFC 9112 section 6). */
export function readRequestHead(line: Pick<RequestHead, 'method' | 'url' | 'version'>, lines: FieldLines): RequestHead {
  const { method, url, version } = line;
  let hosts: readonly string[] = none;
  const fields = new KnownFields(lines);
  let connection = '';
  let upgrade = '';
  let via = '';
  let cdnLoop = '';
  let cookie = '';
  let expectsContinue = false;
  let takesTrailers = false;
  let logsIn = false;
  let isForProxy = false;
  let coding: string | undefined;
  let length: number | undefined;
  let maxForwards: number | undefined;
  while (fields.next()) {
    const { name, value } = fields;
    if (name === 'host') hosts = withItem(hosts, value);
    else if (name === 'content-length') length = parseLength(value, length);
    else if (name === 'transfer-encoding') coding = coding === undefined ? value : `${coding}, ${value}`;
    else if (name === 'connection') connection = joined(connection, value);
    else if (name === 'upgrade') upgrade = joined(upgrade, value);
    else if (name === 'via') via = joined(via, value);
    else if (name === 'proxy-authorization') isForProxy = true;
    else if (name === 'te') takesTrailers ||= /\btrailers\b/i.test(value);
    else if (name === 'expect' && value.toLowerCase() === '100-continue') expectsContinue = version !== '1.0';
    // RFC 9113 section 8.2.3: HTTP/1.1 has all cookies in one field.
    else if (name === 'cookie' && version === '2') cookie = cookie === '' ? value : `${cookie}; ${value}`;
    else if (name === 'max-forwards' && (method === 'OPTIONS' || method === 'TRACE') && /^[0-9]{1,9}$/.test(value)) {
      maxForwards = Number(value);
    } else if (!isConnectionField(name)) {
      logsIn ||= name === 'authorization' && connectionLogin.test(value);
      if (name === 'cdn-loop') cdnLoop = joined(cdnLoop, value);
      continue;
    }
    fields.drop();
  }
  const kept = cookie === '' ? fields.kept : fields.kept + linesOf(['cookie', cookie]);
  if (coding !== undefined) {
    if (length !== undefined) throw new MessageError('the request has both Transfer-Encoding and Content-Length');
    if (version === '1.0') throw new MessageError('HTTP/1.0 has no Transfer-Encoding');
    if (coding.toLowerCase() !== 'chunked')
      throw new MessageError('the only supported Transfer-Encoding is chunked', 501);
  }
  const options = itemsOf(connection);
  const named = options.every((item) => item === 'keep-alive') ? undefined : new Set(options);
  return {
    method,
    url,
    version,
    hosts,
    lines: named === undefined ? kept : linesWhere(kept, (name) => !named.has(name)),
    framing: coding === undefined ? length : 'chunked',
    isPersistent: !options.includes('close') && (version !== '1.0' || options.includes('keep-alive')),
    expectsContinue,
    takesTrailers,
    upgrade: version === '1.1' && options.includes('upgrade') ? withoutHttp2(upgrade) : '',
    logsIn,
    maxForwards,
    isForProxy,
    hasOddUpgrade:
      upgrade !== '' && withoutHttp2(upgrade) !== '' && (coding !== undefined || !options.includes('upgrade')),
    via,
    cdnLoop,
  };
}

/** After a change to HTTP/2, all requests of the client would go to one instance, unchecked. */
function withoutHttp2(upgrade: string): string {
  const protocols = upgrade.split(',').filter((protocol) => !/^[ \t]*(?:h2c?\b|HTTP\/)/i.test(protocol));
  return protocols.join(',').replace(/^[ \t]+/, '');
}

/** What `--http-forwarded` tells an instance. */
export interface Origin {
  readonly address: string;
  readonly isSecure: boolean;
  /** The host as the client wrote it. */
  readonly host: string;
}

/** Adds the client to X-Forwarded-For, and replaces its claims about protocol and host. */
export function withForwarded(fields: RawHeaders, { address, isSecure, host }: Origin): RawHeaders {
  const claimed = fieldsWhere(fields, (name) => name === 'x-forwarded-for').filter((_, index) => index % 2 === 1);
  const chain = [...claimed.filter((value) => value !== ''), address].join(', ');
  const others = fieldsWhere(fields, (name) => !/^x-forwarded-(?:for|proto|host)$/.test(name));
  const proto = isSecure ? 'https' : 'http';
  return [...others, 'X-Forwarded-For', chain, 'X-Forwarded-Proto', proto, 'X-Forwarded-Host', host];
}

export interface Forwarding {
  readonly target: RequestTarget;
  /**
   * This proxy in Via: `1.1 rollcall-5f3a`. Undefined for a client that knows of no proxy. Servers answer
   * differently if there is a Via, so CDN-Loop counts that passage.
   */
  readonly via: string | undefined;
  readonly origin: Origin | undefined;
}

/** The head for the instance. */
export function headText(head: RequestHead, { target, via, origin }: Forwarding): string {
  const { method, framing, upgrade, maxForwards } = head;
  const lines = origin === undefined ? head.lines : linesOf(withForwarded(splitLines(head.lines), origin));
  let text = `${method} ${target.path} HTTP/1.1\r\nHost: ${target.authority.text}\r\n${lines}`;
  if (framing === 'chunked') text += 'Transfer-Encoding: chunked\r\n';
  else if (framing !== undefined) text += `Content-Length: ${framing}\r\n`;
  if (head.expectsContinue) text += 'Expect: 100-continue\r\n';
  if (maxForwards !== undefined) text += `Max-Forwards: ${maxForwards - 1}\r\n`;
  if (upgrade !== '') text += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
  else if (head.takesTrailers) text += 'Connection: TE\r\nTE: trailers\r\n';
  if (via !== undefined) return `${text}Via: ${joined(head.via, via)}\r\n\r\n`;
  return `${text}${head.via && `Via: ${head.via}\r\n`}CDN-Loop: rollcall\r\n\r\n`;
}

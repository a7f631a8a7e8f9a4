// Finds out which host a request is for. A client names it in `Host`, in an absolute URL if it uses
// the port as its http_proxy, or in CONNECT. The rules are strict, because a target that two
// programs read differently lets a client reach what it may not (RFC 9112 sections 3.2 and 11.2).
// Pure.

import type { RequestHead } from './request-head.ts';

export interface Authority {
  /** As the client wrote it: `Web.service.rollcall.internal:8080`. */
  readonly text: string;
  /** Without the port, and IPv6 addresses without brackets. */
  readonly host: string;
  /** Undefined if the client named none. */
  readonly port: number | undefined;
}

export interface RequestTarget {
  readonly authority: Authority;
  /** The path and query for the instance, or `*`. */
  readonly path: string;
}

const authorityForm = /^(?:([A-Za-z0-9._~-]+)|\[([0-9A-Fa-f:.]+)\])(?::([0-9]{1,5}))?$/;
/** Visible characters: anything else could end the request line early. */
const pathForm = /^[!-~\x80-\xff]+$/;
const httpUrl = /^http:\/\//i;

export function parseAuthority(text: string): Authority | undefined {
  const match = authorityForm.exec(text);
  if (match === null) return undefined;
  const port = match[3] === undefined ? undefined : Number(match[3]);
  if (port !== undefined && (port === 0 || port > 65_535)) return undefined;
  return { text, host: match[1] ?? match[2]!, port };
}

/** A text says why the request is invalid. */
export function parseTarget({
  method,
  url,
  hosts,
}: Pick<RequestHead, 'method' | 'url' | 'hosts'>): RequestTarget | string {
  if (hosts.length > 1) return 'there is more than one Host header';
  if (!pathForm.test(url)) return 'the request target has characters that HTTP does not allow';
  if (method === 'CONNECT') {
    const authority = parseAuthority(url);
    return authority?.port === undefined ? 'CONNECT needs host:port' : { authority, path: '' };
  }
  if (url.startsWith('/') || (url === '*' && method === 'OPTIONS')) {
    // The other forms name their host, and HTTP/1.0 needs no Host with them.
    if (hosts[0] === undefined) return 'the Host header is missing';
    const authority = parseAuthority(hosts[0]);
    return authority === undefined ? 'the Host header is not a valid host' : { authority, path: url };
  }
  if (!httpUrl.test(url)) return 'the request target is neither a path nor an http:// URL (https needs CONNECT)';
  // RFC 9112 section 3.2.2: the host of the URL replaces the Host header.
  const rest = url.slice('http://'.length);
  const end = rest.search(/[/?#]/);
  const authority = parseAuthority(end < 0 ? rest : rest.slice(0, end));
  if (authority === undefined) return 'the URL has no valid host';
  const path = end < 0 ? '' : rest.slice(end);
  // Section 3.2.4: a proxy turns this URL without a path into `*`.
  if (path === '' && method === 'OPTIONS') return { authority, path: '*' };
  return { authority, path: path.startsWith('/') ? path : `/${path}` };
}

// Which parts of a request go on to Consul, and which parts of its answer come back. Pure.

import type { IncomingHttpHeaders } from 'node:http';

/** Our name in `Via` (RFC 9110 section 7.6.3). */
const pseudonym = 'rollcall-consul-forward';
/** RFC 5842 section 7.2. A host answers it to a forwarded request, and Consul never does. */
export const loopStatus = 508;

const requestHeader = /^(?:accept|accept-encoding|cache-control|content-type|user-agent|x-consul-.*)$/;
/** Those of one connection, and those that the browser policy of this host sets. */
const ownHeader = /^(?:connection|keep-alive|trailer|transfer-encoding|upgrade|proxy-.*|access-control-.*)$/i;

export interface Target {
  /** Encoded as the client sent it. */
  readonly path: string;
  /** `name=value`, encoded as the client sent them. */
  readonly parameters: readonly string[];
}

/** Splits the target of a request line. No URL parser is used, because those rewrite keys. */
export function readTarget(url: string): Target {
  const escaped = url
    .replace(/^https?:\/\/[^/?]*/i, '')
    .replace(/[#\x80-\xff]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);
  const mark = escaped.indexOf('?');
  if (mark === -1) return { path: escaped, parameters: [] };
  return { path: escaped.slice(0, mark), parameters: escaped.slice(mark + 1).split('&') };
}

export function withoutParameters({ path, parameters }: Target, names: readonly string[]): Target {
  const isKept = (pair: string): boolean => !names.some((name) => new URLSearchParams(pair).has(name));
  return { path, parameters: parameters.filter(isKept) };
}

export function formatTarget({ path, parameters }: Target): string {
  return parameters.length === 0 ? path : `${path}?${parameters.join('&')}`;
}

export function wasForwarded({ via }: IncomingHttpHeaders): boolean {
  return via?.includes(pseudonym) === true;
}

export function headersForConsul(headers: IncomingHttpHeaders, token: string | undefined): IncomingHttpHeaders {
  const passed = Object.entries(headers).filter(([name]) => requestHeader.test(name) && name !== 'x-consul-token');
  return {
    ...Object.fromEntries(passed),
    ...(token === undefined ? {} : { 'x-consul-token': token }),
    via: `${headers.via === undefined ? '' : `${headers.via}, `}1.1 ${pseudonym}`,
  };
}

/** Names keep their case, because scripts search for `X-Consul-Index`. */
export function headersForClient(rawHeaders: readonly string[]): (readonly [name: string, value: string])[] {
  return rawHeaders.flatMap((name, at) =>
    at % 2 === 1 || ownHeader.test(name) ? [] : [[name, rawHeaders[at + 1] ?? ''] as const],
  );
}

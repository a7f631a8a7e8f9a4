// Which request follows a redirect of an HTTP check. The rules are those of Go's client, and so of
// Consul's checks, except for what may have a secret: no `Referer` is sent, and no other origin gets
// the check's headers or its body. Pure.

import { isIP } from 'node:net';
import type { HttpAnswer } from '../../common/http/answer-reader.ts';

/** One request of a probe. */
export interface HttpHop {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly body: string;
  /** The name to ask for, which the certificate must have; by default, that of the URL. */
  readonly tlsServerName?: string | undefined;
}

/** RFC 9110 section 15.4. */
const repeatingCodes: readonly number[] = [307, 308];
const fetchingCodes: readonly number[] = [301, 302, 303];
const bodyHeader = /^content-(?:encoding|language|location|type)$/i;

/** Undefined if the response is the result. `first` is the URL of the check. What one hop drops stays dropped. */
export function redirected(hop: HttpHop, { code, location = '' }: HttpAnswer, first: URL): HttpHop | undefined {
  const isRepeat = repeatingCodes.includes(code);
  if (!(isRepeat || fetchingCodes.includes(code)) || location === '') return undefined;
  // The header has one character for each byte, and servers send UTF-8.
  const reference = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  if (!URL.canParse(reference, hop.url.href)) return undefined;
  const url = new URL(reference, hop.url);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') return undefined;
  const isUpgrade = url.hostname === first.hostname && first.protocol === 'http:' && url.protocol === 'https:';
  const isTrusted = url.origin === first.origin || isUpgrade;
  const namesHost = URL.canParse(reference) || url.host !== hop.url.host;
  const isDropped = (name: string): boolean =>
    !isTrusted || (!isRepeat && bodyHeader.test(name)) || (namesHost && name.toLowerCase() === 'host');
  // Go asks every server for the check's name, which a server with another name could not prove.
  const hasOtherName = url.hostname !== first.hostname && isIP(hostOf(url)) === 0;
  return {
    url,
    method: isRepeat || hop.method === 'HEAD' ? hop.method : 'GET',
    headers: Object.fromEntries(Object.entries(hop.headers).filter(([name]) => !isDropped(name))),
    body: isRepeat && isTrusted ? hop.body : '',
    tlsServerName: hasOtherName ? undefined : hop.tlsServerName,
  };
}

/** Without the brackets of an IPv6 address. */
export function hostOf({ hostname }: URL): string {
  return hostname.startsWith('[') ? hostname.slice(1, -1) : hostname;
}

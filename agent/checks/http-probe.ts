// An HTTP check: 2xx is passing, 429 is warning, and everything else is critical (Consul's rule).
// Redirects are followed unless the definition disables that. Every probe opens
// a new connection, because a check tests whether a client could connect now. The summary of a
// failure has the message of the body, if there is one (body-message.ts).

import { isIP, type LookupFunction } from 'node:net';
import type { HttpAnswer } from '../../common/http/answer-reader.ts';
import { askHttp, type HttpQuestion } from '../../common/http/ask-http.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import { bodyMessage } from './body-message.ts';
import { basicAuthorization, secretMasker, shownUrl } from './check-secrets.ts';
import { type Probe, type ProbeResult, probeFailure, probeOutput, probeOutputBytesMax, probeResult } from './probe.ts';
import { openProbeSocket, type Restricted, type SocketTarget } from './probe-socket.ts';

/** How many redirects to follow; the limit of Go and Consul. */
const redirectsMax = 10;

export interface HttpTarget {
  readonly url: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly body: string;
  readonly tlsSkipVerify: boolean;
  /** The name to ask for, which the certificate must have; by default, that of the URL. */
  readonly tlsServerName?: string;
  readonly followRedirects: boolean;
}

/** Without `lookup`, the system resolves host names. */
export function httpProbe(target: HttpTarget & Restricted, lookup: LookupFunction): Probe {
  const wording = new SteadyWording();
  return async (signal, progress = {}) => {
    const first = new URL(target.url);
    let hop: HttpHop = { ...target, url: first };
    // A redirect is followed at once, while the server finishes its body.
    const transfers: Promise<void>[] = [];
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const asked = hop;
      const { body, headers, method, url } = asked;
      const nextAfter = (answer: HttpAnswer): HttpHop | undefined =>
        target.followRedirects ? redirected(asked, answer, first) : undefined;
      let answer: HttpAnswer;
      try {
        const place = { ...socketTarget(target, asked), refusalAt: target.refusalAt };
        answer = await new Promise((resolve, reject) => {
          const transfer = askHttp(openProbeSocket(place, lookup), {
            method,
            path: url.pathname + url.search,
            headers: requestHeaders(url, headers),
            body,
            bodyBytesMax: probeOutputBytesMax,
            signal,
            onHead(soFar) {
              if (nextAfter(soFar()) !== undefined) resolve(soFar());
              else progress.atTimeout = () => report(target, asked, soFar(), wording);
            },
          });
          transfers.push(transfer.then(resolve, reject));
        });
      } catch (error) {
        return probeFailure(headOf(target, asked), error);
      }
      const next = nextAfter(answer);
      if (next === undefined) {
        await Promise.all(transfers);
        return report(target, asked, answer, wording);
      }
      hop = next;
    }
    return probeResult('critical', `${headOf(target, { ...target, url: first })}: more than ${redirectsMax} redirects`);
  };
}

/** Where a request connects to. */
export function socketTarget({ tlsSkipVerify }: HttpTarget, { tlsServerName = '', url }: HttpHop): SocketTarget {
  const host = hostOf(url);
  if (url.protocol !== 'https:') return { host, port: Number(url.port || 80) };
  return { host, port: Number(url.port || 443), tls: { serverName: tlsServerName, skipVerify: tlsSkipVerify } };
}

export function requestHeaders(url: URL, own: HttpTarget['headers']): HttpQuestion['headers'] {
  const authorization = basicAuthorization(url);
  // A definition may spell one name in several ways.
  const given = new Map<string, readonly string[]>();
  for (const [name, values] of Object.entries(own)) {
    if (values.length > 0) given.set(name.toLowerCase(), [...(given.get(name.toLowerCase()) ?? []), ...values]);
  }
  if (given.get('host')?.[0] === '') given.delete('host');
  return {
    host: [url.host],
    ...(authorization === undefined ? {} : { authorization: [authorization] }),
    ...Object.fromEntries(given),
  };
}

function report(target: HttpTarget, hop: HttpHop, answer: HttpAnswer, wording: SteadyWording): ProbeResult {
  const status = httpCheckStatus(answer.code);
  const masked = secretMasker(target);
  const statusLine = masked(`${answer.code} ${answer.reason}`.trim());
  const body = masked(answer.body.toString('utf8'));
  if (status === 'passing') wording.reset();
  const { contentType } = answer;
  const why = status === 'passing' ? '' : wording.next(bodyMessage({ statusLine, contentType, body }));
  const head = `${headOf(target, hop)}: ${statusLine}`;
  const { summary } = probeResult(status, why === '' ? statusLine : `${statusLine}: ${why}`);
  return { status, summary, output: probeOutput(body === '' ? head : `${head} Output: ${body}`) };
}

/** A redirect may carry a secret of the request into its path. */
function headOf(target: HttpTarget, { method, url }: HttpHop): string {
  const shown = shownUrl(url);
  return `HTTP ${method} ${url.href === target.url ? shown : secretMasker(target)(shown)}`;
}

export function httpCheckStatus(code: number): CheckStatus {
  if (code >= 200 && code <= 299) return 'passing';
  return code === 429 ? 'warning' : 'critical';
}

/** One request of a probe. */
interface HttpHop {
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

/**
 * Which request follows a redirect of an HTTP check. The rules are those of Go's client, and so of Consul's checks,
 * except for what may have a secret: no `Referer` is sent, and no other origin gets the check's headers or its body.
 * Undefined if the response is the result. `first` is the URL of the check. What one hop drops stays dropped.
 */
function redirected(hop: HttpHop, { code, location = '' }: HttpAnswer, first: URL): HttpHop | undefined {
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
function hostOf({ hostname }: URL): string {
  return hostname.startsWith('[') ? hostname.slice(1, -1) : hostname;
}

/** A failing service may have several reasons in turn. After more than this, none is shown. */
const wordingsMax = 4;
const omitted = '…';

/**
 * Keeps the text of repeated failures the same although it has times, counters or request ids: every change of the
 * text would be written to the registry. What differs from one response to the next is left out, so the text never has
 * an old value.
 *
 * Worked example:
 *   response  request 8f3a: no database   request 91bc: no database   request 07d1: no database
 *   text      request 8f3a: no database   request …: no database      request …: no database
 */
export class SteadyWording {
  /** Words and what is between them. */
  #parts: readonly string[] = [];
  #wordings = 0;

  /** Returns the text to show for `message`; empty if the messages have nothing in common. */
  next(message: string): string {
    if (this.#wordings > wordingsMax) return '';
    const parts = message.split(/([\s,;:=()[\]{}"']+)/);
    const common = commonParts(this.#parts, parts);
    if (common === undefined) this.#wordings++;
    this.#parts = common ?? parts;
    return this.#wordings > wordingsMax ? '' : this.#parts.join('');
  }

  /** The next message begins a new series. */
  reset(): void {
    this.#parts = [];
    this.#wordings = 0;
  }
}

/** Undefined if `after` says something else than `before`. */
function commonParts(before: readonly string[], after: readonly string[]): readonly string[] | undefined {
  if (before.length !== after.length) return undefined;
  let otherWords = 0;
  const common = after.map((part, index) => {
    const earlier = before[index]!;
    if (part === earlier || earlier === omitted) return earlier;
    // Ids and numbers are expected to differ.
    if (!/\d/.test(part) || !/\d/.test(earlier)) otherWords++;
    return omitted;
  });
  return otherWords > after.length / 8 ? undefined : common;
}

// An HTTP check: 2xx is passing, 429 is warning, and everything else is critical (Consul's rule).
// Redirects of GET and HEAD are followed unless the definition disables that. Custom headers and
// the body are sent only to the first origin, because they may have credentials. Every probe opens
// a new connection, because a check tests whether a client could connect now. The summary of a
// failure has the message of the body, if there is one (body-message.ts).

import type { LookupFunction } from 'node:net';
import type { HttpAnswer } from '../../common/http/answer-reader.ts';
import { askHttp, type HttpQuestion } from '../../common/http/ask-http.ts';
import type { CheckStatus } from '../../registry/model/instance.ts';
import { bodyMessage } from './body-message.ts';
import { basicAuthorization, secretMasker, shownUrl } from './check-secrets.ts';
import { type Probe, type ProbeResult, probeFailure, probeOutput, probeOutputBytesMax, probeResult } from './probe.ts';
import { openProbeSocket, type Restricted, type SocketTarget } from './probe-socket.ts';
import { SteadyWording } from './steady-wording.ts';

/** How many redirects to follow; the limit of Go and Consul. */
const redirectsMax = 10;
const redirectCodes: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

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
    let url = first;
    // A redirect is followed at once, while the server finishes its body.
    const transfers: Promise<void>[] = [];
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const asked = url;
      const isFirstOrigin = url.origin === first.origin;
      let answer: HttpAnswer;
      try {
        const place = { ...socketTarget(target, url, isFirstOrigin), refusalAt: target.refusalAt };
        answer = await new Promise((resolve, reject) => {
          const transfer = askHttp(openProbeSocket(place, lookup), {
            method: target.method,
            path: url.pathname + url.search,
            headers: requestHeaders(url, isFirstOrigin ? target.headers : {}),
            body: isFirstOrigin ? target.body : '',
            bodyBytesMax: probeOutputBytesMax,
            signal,
            onHead(soFar) {
              if (redirectTarget(target, asked, soFar()) !== undefined) resolve(soFar());
              else progress.atTimeout = () => report(target, asked, soFar(), wording);
            },
          });
          transfers.push(transfer.then(resolve, reject));
        });
      } catch (error) {
        return probeFailure(headOf(target, url), error);
      }
      const next = redirectTarget(target, url, answer);
      if (next === undefined) {
        await Promise.all(transfers);
        return report(target, url, answer, wording);
      }
      url = next;
    }
    return probeResult('critical', `${headOf(target, first)}: more than ${redirectsMax} redirects`);
  };
}

/** Where a request for `url` connects to. Another origin has a server name of its own. */
export function socketTarget(target: HttpTarget, url: URL, isFirstOrigin: boolean): SocketTarget {
  const host = url.hostname.startsWith('[') ? url.hostname.slice(1, -1) : url.hostname;
  if (url.protocol !== 'https:') return { host, port: Number(url.port || 80) };
  const serverName = isFirstOrigin ? (target.tlsServerName ?? '') : '';
  return { host, port: Number(url.port || 443), tls: { serverName, skipVerify: target.tlsSkipVerify } };
}

export function requestHeaders(url: URL, own: HttpTarget['headers']): HttpQuestion['headers'] {
  const authorization = basicAuthorization(url);
  const given = Object.entries(own).filter(([, values]) => values.length > 0);
  return {
    host: [url.host],
    ...(authorization === undefined ? {} : { authorization: [authorization] }),
    ...Object.fromEntries(given.map(([name, values]) => [name.toLowerCase(), values])),
  };
}

/** The target of the redirect, or undefined if this response is the result. */
function redirectTarget(target: HttpTarget, url: URL, answer: HttpAnswer): URL | undefined {
  if (!target.followRedirects || (target.method !== 'GET' && target.method !== 'HEAD')) return undefined;
  if (!redirectCodes.has(answer.code) || answer.location === undefined) return undefined;
  if (!URL.canParse(answer.location, url.href)) return undefined;
  const next = new URL(answer.location, url);
  return next.protocol === 'http:' || next.protocol === 'https:' ? next : undefined;
}

function report(target: HttpTarget, url: URL, answer: HttpAnswer, wording: SteadyWording): ProbeResult {
  const status = httpCheckStatus(answer.code);
  const masked = secretMasker(target);
  const statusLine = masked(`${answer.code} ${answer.reason}`.trim());
  const body = masked(answer.body.toString('utf8'));
  if (status === 'passing') wording.reset();
  const { contentType } = answer;
  const why = status === 'passing' ? '' : wording.next(bodyMessage({ statusLine, contentType, body }));
  const head = `${headOf(target, url)}: ${statusLine}`;
  const { summary } = probeResult(status, why === '' ? statusLine : `${statusLine}: ${why}`);
  return { status, summary, output: probeOutput(body === '' ? head : `${head} Output: ${body}`) };
}

/** A redirect may carry a secret of the request into its path. */
function headOf(target: HttpTarget, url: URL): string {
  const shown = shownUrl(url);
  return `HTTP ${target.method} ${url.href === target.url ? shown : secretMasker(target)(shown)}`;
}

export function httpCheckStatus(code: number): CheckStatus {
  if (code >= 200 && code <= 299) return 'passing';
  return code === 429 ? 'warning' : 'critical';
}

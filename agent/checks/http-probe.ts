// An HTTP check: 2xx is passing, 429 is warning, and everything else is critical (Consul's rule).
// Redirects are followed unless the definition disables that (http-redirect.ts). Every probe opens
// a new connection, because a check tests whether a client could connect now. The summary of a
// failure has the message of the body, if there is one (body-message.ts).

import type { LookupFunction } from 'node:net';
import type { HttpAnswer } from '../../common/http/answer-reader.ts';
import { askHttp, type HttpQuestion } from '../../common/http/ask-http.ts';
import type { CheckStatus } from '../../registry/model/instance.ts';
import { bodyMessage } from './body-message.ts';
import { basicAuthorization, secretMasker, shownUrl } from './check-secrets.ts';
import { type HttpHop, hostOf, redirected } from './http-redirect.ts';
import { type Probe, type ProbeResult, probeFailure, probeOutput, probeOutputBytesMax, probeResult } from './probe.ts';
import { openProbeSocket, type Restricted, type SocketTarget } from './probe-socket.ts';
import { SteadyWording } from './steady-wording.ts';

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

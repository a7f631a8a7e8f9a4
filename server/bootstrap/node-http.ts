// The HTTP requests of a bootstrap: plain or TLS, directly or through an HTTP proxy (--discovery-proxy).
// Every exchange has its own connection.

import { throughProxy } from '../../common/http/http-proxy.ts';
import { fetchText } from '../../common/http/send-request.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { type ClientTls, defaultClientTls } from '../../common/tls/client-tls.ts';
import type { HttpExchange } from './http-exchange.ts';
import type { NameResolver } from './name-resolver.ts';
import { socketLookup } from './node-names.ts';

/** Size limit for a response. Member lists and discovery responses are far smaller. */
const answerBytesMax = 4 * 1024 * 1024;

export interface NodeHttpOptions {
  readonly clock: Clock;
  readonly names: NameResolver;
  /** `http://host:port` or `host:port` of a proxy for all requests. */
  readonly proxy?: string;
  /** For https; default: public CAs, no certificate. */
  readonly tls?: ClientTls;
}

/** Throws UsageError for a bad proxy address. */
export function nodeHttp(options: NodeHttpOptions): HttpExchange {
  const proxy = options.proxy === undefined || options.proxy === '' ? undefined : parseProxy(options.proxy);
  const { clock, names, tls = defaultClientTls } = options;
  const lookup = { lookup: socketLookup(names) };
  return async ({ socketPath, url, ...rest }, signal) => {
    const place = socketPath === undefined || proxy !== undefined ? lookup : { path: socketPath };
    const direct = { ...rest, url: new URL(url), place, clock, signal, tls };
    const request = proxy === undefined ? direct : await throughProxy(proxy, direct);
    const { headers, status, text } = await fetchText({ ...request, bytesMax: answerBytesMax });
    return {
      status,
      headers: new Map(Object.entries(headers).map(([name, value]) => [name, String(value)])),
      body: text,
    };
  };
}

function parseProxy(text: string): URL {
  const url = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`;
  if (!URL.canParse(url) || new URL(url).protocol !== 'http:') {
    throw new UsageError(`--discovery-proxy: invalid proxy address "${text}": expected http://HOST:PORT`);
  }
  return new URL(url);
}

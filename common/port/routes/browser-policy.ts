// Protects against web pages. A browser sends the requests of any page that its user opens, from
// inside the user's network and machine, so a request from this machine is not necessarily one that
// its user wants. There are two attacks and two checks:
//
// - A page of another origin posts a form or opens a WebSocket. Browsers send both without asking
//   the server first, but they say where the request comes from, in `Origin` and `Sec-Fetch-Site`,
//   which no other client sends.
// - DNS rebinding: the page's own host name suddenly resolves to 127.0.0.1, so that the browser
//   sees a request within one origin. Only `Host` reveals it. etcd's --host-whitelist is the same
//   defense (CVE-2018-5702 is the best-known case).
//
// The rules are pure except for the local address of the request's socket. Each listener sends the
// refusal in its own format.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import { isLoopback, parseHostPort } from '../../config/host-port.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { RequestHead } from '../../wire/http2/header-rules.ts';
import { answer, type ErrorAnswer } from './error-answer.ts';

/** The values of `browserOptions`. */
export interface BrowserRules {
  /** etcd's --cors: whole origins, or `*` for all. Default none. */
  readonly corsOrigins?: readonly string[];
  /**
   * etcd's --host-whitelist: host names, or `*` for all. Without it, requests that arrive on
   * loopback must name an IP address or `localhost`; other requests may use any name, because a
   * server for other machines may have any name.
   */
  readonly hostWhitelist?: readonly string[];
  /** Host names that this server advertises to clients; always allowed. Default none. */
  readonly ownHosts?: readonly string[];
}

/** The headers that these rules read, in lower case. */
interface BrowserHeaders {
  host?: string | undefined;
  origin?: string | undefined;
  'sec-fetch-site'?: string | string[] | undefined;
  'sec-fetch-mode'?: string | string[] | undefined;
  'sec-fetch-dest'?: string | string[] | undefined;
}

/** The dashboard sends it with each of its requests. */
const pageHeader = 'x-rollcall-page';
/** How many characters of a client's header a refusal quotes. */
const quotedMax = 200;
const probePath = /^\/(health|proxy\/health|(livez|readyz)(\/[a-z_]+)?)$/;

export class BrowserPolicy {
  readonly #origins: AllowedOrigins;
  readonly #setCorsHeaders: SetCorsHeaders;
  readonly #hosts: ReadonlySet<string>;
  readonly #anyHost: boolean;
  /** Host names were listed, so other names are refused on every address. */
  readonly #isStrict: boolean;
  /**
   * The last `Host` header that is allowed on every address; clients repeat it with each request.
   */
  #goodHost: string | undefined;

  constructor({ corsOrigins = [], hostWhitelist = [], ownHosts = [] }: BrowserRules) {
    this.#origins = new AllowedOrigins(corsOrigins);
    this.#setCorsHeaders = corsPolicy(this.#origins);
    this.#anyHost = hostWhitelist.includes('*');
    this.#hosts = new Set([...hostWhitelist, ...ownHosts].map(hostNameOf));
    this.#isStrict = hostWhitelist.length > 0;
  }

  /**
   * Returns the response that refuses the request, or undefined to serve it. Sets CORS headers in
   * both cases.
   */
  judge(request: IncomingMessage, response: ServerResponse): ErrorAnswer | undefined {
    this.#setCorsHeaders(request, response);
    return this.refusal(request);
  }

  /** The refusal of a WebSocket handshake, to which CORS does not apply. */
  refusal(request: IncomingMessage): ErrorAnswer | undefined {
    const problem = isOfOwnPage(request) ? undefined : this.#originProblem(request.headers, request.method);
    if (problem !== undefined) return answer(Status.PERMISSION_DENIED, problem);
    return this.#hostRefusal(request);
  }

  /**
   * The refusal of a gRPC call. Its :authority is not checked, because clients put anything there:
   * the first of their endpoints, a path, or the name of a load balancer. A rebound name cannot
   * come this way, because browsers speak HTTP/2 only over TLS.
   */
  callRefusal({ authority, fields, method }: RequestHead): ApiError | undefined {
    const headers: BrowserHeaders = { host: authority };
    for (const { name, value } of fields) {
      if (name === 'origin' || name === 'sec-fetch-site') headers[name] = value;
    }
    const problem = this.#originProblem(headers, method);
    return problem === undefined ? undefined : new ApiError(Status.PERMISSION_DENIED, problem);
  }

  /**
   * Returns why the page that sent a request may not do so; undefined if it may or if no page sent
   * it.
   */
  #originProblem(headers: BrowserHeaders, method: string | undefined): string | undefined {
    const { origin, 'sec-fetch-site': site } = headers;
    if (origin !== undefined) {
      // A reverse proxy may have replaced `Host`. The browser knows better, and no page can set this header.
      if (site === 'same-origin' || this.#origins.has(origin) || isSameHost(origin, headers.host)) return undefined;
      return `pages of the origin ${quoted(origin)} may not use this server; to allow them, add the origin to --cors`;
    }
    // `same-site` is no safer: all ports of this machine are one site, and so are all hosts of a
    // company.
    if ((site !== 'cross-site' && site !== 'same-site') || this.#origins.any || isFollowedLink(headers, method)) {
      return undefined;
    }
    return `pages of other origins may not use this server (Sec-Fetch-Site: ${site}); to allow all, set --cors to *`;
  }

  #hostRefusal(request: IncomingMessage): ErrorAnswer | undefined {
    const { headers, socket } = request;
    const { host } = headers;
    // Browsers always send `Host`.
    if (host === undefined || host === this.#goodHost || this.#anyHost) return undefined;
    const name = hostNameOf(host);
    if (name === '' || name === 'localhost' || isIP(name) !== 0 || this.#hosts.has(name)) {
      this.#goodHost = host;
      return undefined;
    }
    // With TLS, the browser has already checked the name against the certificate.
    if ('encrypted' in socket || !(this.#isStrict || isLoopback(socket.localAddress ?? ''))) return undefined;
    if (!this.#isStrict && isMonitoring(request)) return undefined;
    // etcd uses the same status.
    return answer(
      Status.PERMISSION_DENIED,
      `the host name ${quoted(name)} is not allowed, to prevent DNS rebinding attacks; ` +
        'to allow it, add it to --host-whitelist, or use an IP address or localhost',
      421,
    );
  }
}

/**
 * Monitors use the name of the host, which Debian resolves to a loopback address. A page learns
 * nothing from the probes, but metrics name services, so browsers do not get those.
 */
function isMonitoring({ headers, method, url = '' }: IncomingMessage): boolean {
  if (method !== 'GET' && method !== 'HEAD') return false;
  const [path = ''] = url.split('?', 1);
  if (path !== '/metrics') return probePath.test(path);
  return headers['accept-language'] === undefined && !headers['user-agent']?.startsWith('Mozilla/');
}

/**
 * Without TLS, browsers send no `Sec-Fetch-Site`, and a reverse proxy may have replaced `Host`. Another origin
 * cannot set this header, because no preflight allows it. The scripts of the dashboard contain no data.
 */
function isOfOwnPage({ headers, method, url = '' }: IncomingMessage): boolean {
  if (headers.origin === undefined || headers['sec-fetch-site'] !== undefined) return false;
  return headers[pageHeader] !== undefined || (method === 'GET' && /^\/ui\/[a-z-]+\.js$/.test(url));
}

/** The user followed a link to this server; the page with the link cannot read the response. */
function isFollowedLink(headers: BrowserHeaders, method: string | undefined): boolean {
  return method === 'GET' && headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
}

/** Compares only host and port, because a TLS terminator in between may have changed the scheme. */
function isSameHost(origin: string, host: string | undefined): boolean {
  const match = /^(https?):\/\/(.+)$/.exec(origin);
  if (match === null || host === undefined) return false;
  const defaultPort = match[1] === 'https' ? /:443$/ : /:80$/;
  return match[2] === host.toLowerCase().replace(defaultPort, '');
}

/** The name or address in a Host header or a whitelist entry, without port and brackets. */
function hostNameOf(host: string): string {
  const bare = host.toLowerCase().replace(/^\[(.*)\]$/, '$1');
  return (parseHostPort(bare)?.host ?? bare).replace(/\.$/, '');
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, quotedMax));
}

type SetCorsHeaders = (request: IncomingMessage, response: ServerResponse) => void;

/** The values of --cors: whole origins (`https://ui.example`), or `*` for all. */
class AllowedOrigins {
  readonly any: boolean;
  readonly #origins: ReadonlySet<string>;

  constructor(origins: readonly string[]) {
    this.any = origins.includes('*');
    // Browsers send neither upper case nor a trailing slash, but users write both.
    this.#origins = new Set(origins.map((origin) => origin.toLowerCase().replace(/\/$/, '')));
  }

  get none(): boolean {
    return this.#origins.size === 0;
  }

  has(origin: string): boolean {
    return this.any || this.#origins.has(origin);
  }
}

/**
 * Like etcd's --cors, which answers every OPTIONS request with 200 and these headers, so preflights
 * need nothing else. Sets no headers if no origins are allowed.
 */
function corsPolicy(allowed: AllowedOrigins): SetCorsHeaders {
  if (allowed.none) return () => {};
  return (request, response) => {
    // The response depends on the origin, and caches must know that (fetch.spec.whatwg.org, CORS
    // protocol and HTTP caches).
    if (!allowed.any) response.setHeader('Vary', 'Origin');
    const origin = allowed.any ? '*' : request.headers.origin;
    if (origin === undefined || !allowed.has(origin)) return;
    response.setHeader('Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE');
    response.setHeader('Access-Control-Allow-Origin', origin);
    response.setHeader('Access-Control-Allow-Headers', 'accept, content-type, authorization');
  };
}

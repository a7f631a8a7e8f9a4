// The key space of etcd's v2 API (`/v2/keys`), which the v3 calls cannot reach: the proxy passes
// these HTTP requests on unchanged, as etcd's own proxy did. The members decide what they support
// and who may do what.

import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Context } from 'koa';
import type { EndpointStatus } from '../common/client/cluster-client.ts';
import { type EndpointAddress, parseEndpoint } from '../common/client/endpoints/endpoint-address.ts';
import { peerNetwork } from '../common/host/peer-network.ts';
import { sendRequest } from '../common/http/send-request.ts';
import { setJsonBody } from '../common/port/routes/json-answer.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { readBoundedBody } from '../common/port/v2-api/bounded-body.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../common/runtime/limits/fair-share.ts';
import { hiddenName, shownName } from '../common/runtime/limits/holder-names.ts';
import type { LimitList } from '../common/runtime/limits/limit-list.ts';
import type { ClientTls } from '../common/tls/client-tls.ts';
import { apiError, isApiError } from '../common/wire/api/errors.ts';
import { extendProxyPath, proxyPathName } from '../common/wire/api/proxy-path.ts';
import { isConnectionField } from './http/header-fields.ts';
import type { UsersGate } from './users-gate.ts';

export interface V2ForwardingOptions {
  /** This proxy in the path of a request, which ends loops. */
  readonly name: string;
  readonly endpoints: () => readonly EndpointStatus[];
  readonly tls: ClientTls;
  readonly connectMs: number;
  /** Refuse everything but reads. */
  readonly isReadonly: boolean;
  readonly gate?: UsersGate | undefined;
  readonly bodyBytesMax: number;
  readonly clock: Clock;
  readonly limitList?: LimitList | undefined;
}

const root = '/v2/keys';
/** Without credentials, a member would take the proxy's certificate for those of the client. */
const nobody = 'anonymous';
const bodyMs = 30_000;
/** Long polls (`?wait=true`) stay open for as long as their clients want. */
const requestsMax = 1_000;

export function addV2ForwardingRoutes(router: Routes, options: V2ForwardingOptions): void {
  const forwarding = new V2Forwarding(options);
  router.all(root, 'cluster', (context) => forwarding.serve(context));
  router.all(`${root}/{*path}`, 'cluster', (context) => forwarding.serve(context));
}

/** Basic authentication has a password, so not even a digest of it is used. */
function holderOf({ path, req }: Context): Holder {
  const [first, ...rest] = path
    .slice(root.length)
    .split('/')
    .filter((segment) => segment !== '');
  const address = shownName('address', peerNetwork(req.socket.remoteAddress));
  return [address, shownName('key', first), hiddenName('rest', rest.join('/'))];
}

class V2Forwarding {
  readonly #options: V2ForwardingOptions;
  readonly #requests = new FairShare({ name: 'v2 requests', max: requestsMax });

  constructor(options: V2ForwardingOptions) {
    this.#options = options;
    options.limitList?.add(this.#requests);
  }

  async serve(context: Context): Promise<void> {
    if (this.#options.isReadonly && context.method !== 'GET' && context.method !== 'HEAD') {
      refuse(context, 501, apiError('readonlyProxy').message);
      return;
    }
    const release = this.#requests.take(holderOf(context));
    if (release === undefined) {
      refuse(context, 503, `more than ${requestsMax} requests of the v2 API are in progress`);
      return;
    }
    try {
      await this.#forward(context);
    } finally {
      release();
    }
  }

  async #forward(context: Context): Promise<void> {
    const { name, clock, bodyBytesMax, connectMs, tls, gate } = this.#options;
    try {
      await gate?.admit();
    } catch (error) {
      refuse(context, isApiError(error, 'portNotChosen') ? 403 : 503, messageOf(error));
      return;
    }
    let path: string;
    let body: Buffer;
    try {
      path = extendProxyPath(String(context.get(proxyPathName)), name);
      body = await readBoundedBody(context.req, clock, { what: 'body', bytesMax: bodyBytesMax, withinMs: bodyMs });
    } catch (error) {
      refuse(context, 400, messageOf(error));
      return;
    }
    const headers: OutgoingHttpHeaders = { ...headersOf(context.req), [proxyPathName]: path };
    if (tls.certificate() !== undefined) headers.authorization ||= nobody;
    const problems: string[] = [];
    const leaving = new AbortController();
    context.res.once('close', () => leaving.abort());
    const request = {
      clock,
      tls,
      connectMs,
      body,
      method: context.method,
      target: context.req.url!,
      signal: leaving.signal,
    };
    for (const { authority, path, scheme, url } of this.#inOrder()) {
      let isConnected = false;
      try {
        const { body: answer } = await sendRequest({
          ...request,
          url: new URL(`${scheme}://${authority}`),
          place: path === undefined ? undefined : { path },
          headers: { ...headers, host: authority, 'content-length': body.length },
          timeoutMs: Number.POSITIVE_INFINITY,
          onConnected: () => {
            isConnected = true;
          },
        });
        return await passOn(answer, context);
      } catch (error) {
        if (leaving.signal.aborted) return;
        problems.push(`${url}: ${messageOf(error)}`);
        // The member may have made the change, and then it must not be made again.
        if (isConnected && context.method !== 'GET' && context.method !== 'HEAD') break;
      }
    }
    refuse(context, 503, `rollcall: no member has answered: ${problems.join('; ') || 'none is known yet'}`);
  }

  /** The members that work come first. */
  #inOrder(): EndpointAddress[] {
    const known = this.#options.endpoints();
    const ready = known.filter(({ state }) => state === 'ready');
    return [...ready, ...known.filter((each) => !ready.includes(each))].map(({ endpoint }) => parseEndpoint(endpoint));
  }
}

/** Resolves when the response has been sent. */
async function passOn(answer: IncomingMessage, context: Context): Promise<void> {
  const { res } = context;
  context.respond = false;
  res.writeHead(answer.statusCode!, withoutCors(headersOf(answer)));
  // The headers of a long poll tell the client the index from which it waits.
  res.flushHeaders();
  // If either side breaks off, the other one notices.
  await pipeline(answer, res).catch(() => {});
}

/** Without the fields that describe the connection. */
function headersOf({ headers }: IncomingMessage): OutgoingHttpHeaders {
  const kept = Object.entries(headers).filter(
    ([name]) => !isConnectionField(name) && !name.startsWith(':') && name !== 'host' && name !== 'expect',
  );
  return Object.fromEntries(kept);
}

/** etcd allows every web page to read the answer; here, the proxy's own --cors decides. */
function withoutCors(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith('access-control-')));
}

function refuse(context: Context, status: number, message: string): void {
  context.status = status;
  setJsonBody(context, { message });
}

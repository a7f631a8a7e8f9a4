// The routes that a host with --consul-forward passes to Consul, so that a lock has one home. They
// replace those of the local store. Consul judges token, method, parameters and body.

import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Context } from 'koa';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import type { HttpResponse } from '../../common/http/send-request.ts';
import type { Logger } from '../../common/log.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { Refusal } from '../refusal.ts';
import { tokenIn } from '../requests/api-access.ts';
import { cleanPathOrRedirect } from '../requests/clean-path.ts';
import { readBody } from '../requests/json-body.ts';
import { type LongPolls, pollWait } from '../requests/long-polls.ts';
import { first } from '../requests/read-query.ts';
import { askerOf, waiterOf } from '../requests/request-holder.ts';
import type { ConsulUpstream, UpstreamRequest } from './consul-upstream.ts';
import {
  formatTarget,
  headersForClient,
  headersForConsul,
  loopStatus,
  readTarget,
  type Target,
  wasForwarded,
  withoutParameters,
} from './forwarded-message.ts';

const roots = ['/v1/kv', '/v1/txn', '/v1/session', '/v1/event'] as const;
/** Consul adds up to a sixteenth to a wait. */
const waitSlack = { factor: 17 / 16, ms: 5_000 } as const;

export interface ForwardRoutesOptions {
  readonly upstream: ConsulUpstream;
  readonly acls?: HostAcls | undefined;
  readonly bodies: BodyReader;
  readonly polls: Pick<LongPolls, 'wait'>;
  readonly log: Logger;
}

interface Forwarding extends ForwardRoutesOptions {
  readonly root: string;
  readonly onSession: (body: Buffer) => void;
}

export function addForwardRoutes(router: Routes, options: ForwardRoutesOptions): void {
  const onSession = sessionWarning(options);
  for (const root of roots) {
    const handler = (context: Context): Promise<void> => forward(context, { ...options, root, onSession });
    router.get(`${root}{/*rest}`, reads('nothing'), handler);
    for (const method of ['put', 'post', 'delete'] as const)
      router[method](`${root}{/*rest}`, writes('nothing'), handler);
  }
}

/** For every host: one that answered would be a second home for locks, or part of a loop. */
export function refuseForwarded({ headers }: IncomingMessage): void {
  if (wasForwarded(headers)) throw new Refusal(loopStatus, 'this is a host of Rollcall; --consul-forward needs Consul');
}

function sessionWarning({ log, upstream: { url } }: ForwardRoutesOptions): Forwarding['onSession'] {
  let hasWarned = false;
  return (body) => {
    if (hasWarned || !outlivesHost(body, url)) return;
    hasWarned = true;
    log.warn(
      `a program creates sessions without Node and TTL; they belong to the Consul agent at ${url.origin}, ` +
        'and if that is on another machine, their locks stay when this host dies',
    );
  };
}

async function forward(context: Context, options: Forwarding): Promise<void> {
  const { method, req, res } = context;
  const target = withoutParameters(readTarget(context.originalUrl), ['token']);
  const path = cleanPathOrRedirect(context, target.path);
  if (path === undefined) return;
  // The router ignores case, and Consul does not.
  if (!`${path}/`.startsWith(`${options.root}/`)) throw new Refusal(404, `no such path: ${context.path}`);
  const token = tokenIn(req.headers) ?? options.acls?.secretFor('default');
  if (/[^ -~]/.test(token ?? '')) throw new Refusal(400, 'the token has characters that are not printable ASCII');
  if (res.closed) return;
  const client = new AbortController();
  res.once('close', () => client.abort());
  const body = method === 'GET' ? Buffer.alloc(0) : await readBody(options.bodies, req);
  if (method === 'PUT' && path === '/v1/session/create') options.onSession(body);
  const request = {
    method,
    body,
    headers: headersForConsul(req.headers, token),
    holder: askerOf(context),
    signal: client.signal,
  };
  const waitMs = waitOf(context);
  const { body: answer } = await (waitMs === undefined
    ? options.upstream.send({ ...request, kind: 'other', target: formatTarget(target) })
    : blockingAnswer(request, { ...options, target, waitMs, waiter: waiterOf(context) }));
  // The guard has answered, because the token was revoked meanwhile.
  if (res.headersSent) return;
  context.respond = false;
  res.statusCode = answer.statusCode ?? 500;
  for (const [name, value] of headersForClient(answer.rawHeaders)) res.appendHeader(name, value);
  // A failure closes the client's connection, so that it does not take a part for the whole.
  await pipeline(answer, res).catch(() => {});
}

/** How long Consul may take; undefined unless the request is a blocking query. */
function waitOf({ method, query }: Context): number | undefined {
  if (method !== 'GET' || !(Number(first(query.index)) > 0)) return undefined;
  const askedMs = parseDuration(first(query.wait) ?? '') ?? 0;
  return (askedMs > 0 ? askedMs : pollWait.defaultMs) * waitSlack.factor + waitSlack.ms;
}

interface BlockingQuery extends ForwardRoutesOptions {
  readonly target: Target;
  readonly waitMs: number;
  readonly waiter: ReturnType<typeof waiterOf>;
}

/**
 * The query also waits among those of this host, and ends like them. If that wait is over first,
 * the client gets Consul's current answer.
 */
async function blockingAnswer(
  request: Omit<UpstreamRequest, 'kind' | 'target'>,
  { polls, target, upstream, waiter, waitMs }: BlockingQuery,
): Promise<HttpResponse> {
  const [atConsul, here] = [new AbortController(), new AbortController()];
  request.signal.addEventListener('abort', () => atConsul.abort(), { once: true });
  const answer = await Promise.race([
    upstream.send({ ...request, kind: 'blocking', target: formatTarget(target), signal: atConsul.signal }),
    polls.wait({ key: ':forwarded', ...waiter, waitMs, isKnown: () => true, signal: here.signal }),
  ]).finally(() => here.abort());
  if (answer !== undefined) return answer;
  atConsul.abort();
  const current = formatTarget(withoutParameters(target, ['index', 'wait']));
  return upstream.send({ ...request, kind: 'current', target: current });
}

/**
 * A session without `Node` belongs to the Consul agent that is asked. If that agent is on another machine, only a TTL
 * ends the session when this host dies. The request is passed on as it is, because Consul may no longer know a node
 * with the name of this host. Whether the body of `session/create`, sent to `consul`, makes a session that may outlive
 * this host.
 */
export function outlivesHost(body: Buffer, consul: URL): boolean {
  const host = consul.hostname.replace(/^\[|\]$/g, '');
  if (host === 'localhost' || isLoopback(host)) return false;
  try {
    const fields = Object.entries(body.length === 0 ? {} : (JSON.parse(body.toString()) ?? {}));
    return !fields.some(([name, value]) => /^(?:node|ttl)$/i.test(name) && value && value !== '0s');
  } catch {
    // Consul refuses it.
    return false;
  }
}

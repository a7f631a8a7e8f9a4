// The routes of the local HTTP API: Consul's agent endpoints, and our own /health, /livez, /readyz
// and /metrics. They translate requests to calls of AgentControl and its results to Consul's
// format, and decide nothing about services.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { posix } from 'node:path';
import type { RouterContext } from '@koa/router';
import type { Context, Next } from 'koa';
import type { Access } from '../access/acl/access.ts';
import type { HostAcls } from '../access/acl/host-acls.ts';
import { toRead, toReadAll, toWrite } from '../access/acl/rights.ts';
import { reads, writes } from '../access/acl/route-needs.ts';
import type { Logger } from '../common/log.ts';
import type { Audience } from '../common/metrics/hidden-services.ts';
import { createKoa } from '../common/port/gateway/create-koa.ts';
import type { BrowserPolicy } from '../common/port/routes/browser-policy.ts';
import { setJsonBody } from '../common/port/routes/json-answer.ts';
import { Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Declaration } from '../common/runtime/route-declaration.ts';
import { addCatalogRoutes } from './api/catalog-routes.ts';
import { addCheckRoutes } from './api/check-routes.ts';
import { compressAnswer } from './api/compressed-answers.ts';
import { addEmptyLists } from './api/empty-lists.ts';
import { addExternalRoutes, type ExternalRoutesOptions } from './api/external-routes.ts';
import { type HotAnswer, HotAnswers } from './api/hot-answers.ts';
import { addKvRoutes } from './api/kv-routes.ts';
import { addRunRoutes } from './api/run-routes.ts';
import { addServiceRoutes } from './api/service-routes.ts';
import { addSessionRoutes, type SessionChecks, type SessionRoutesOptions } from './api/session-routes.ts';
import { addStatusRoutes, type ClusterStatus } from './api/status-routes.ts';
import { addTxnRoutes, type TxnRoutesOptions } from './external/txn-routes.ts';
import type { ConsulUpstream } from './forward/consul-upstream.ts';
import { addForwardRoutes, refuseForwarded } from './forward/forward-routes.ts';
import type { ConsulKv } from './kv/consul-kv.ts';
import { asRefusal, Refusal } from './refusal.ts';
import type { ControlOptions } from './requests/agent-control.ts';
import { type ApiAccess, tokenIn } from './requests/api-access.ts';
import { apiGuards, type GuardOptions, takeToken } from './requests/api-guards.ts';
import { agentSelf, agentVersion } from './requests/consul-shapes.ts';
import { answerNotOffered } from './requests/not-offered.ts';
import type { RegistrySource } from './requests/read-sources.ts';
import type { ReadUses } from './requests/read-uses.ts';
import { answerDone, answerText } from './requests/text-answers.ts';

export interface AgentRoutesOptions extends ControlOptions, Pick<GuardOptions, 'confirmAcls'> {
  /** The datacenter of this agent. */
  readonly datacenter: string;
  /** Whether other parts of this host do not listen yet. */
  readonly isStarting?: () => boolean;
  /** When a repeated answer is sent. Default: at once. */
  readonly scheduleHotAnswer?: (send: () => void) => void;
  readonly registry: RegistrySource;
  readonly uses?: ReadUses | undefined;
  readonly cluster: ClusterStatus;
  readonly external: ExternalRoutesOptions['external'];
  readonly kv: ConsulKv;
  /** Gets the requests for keys, transactions, sessions and events, in place of `kv`. */
  readonly upstream?: ConsulUpstream | undefined;
  readonly transactions: TxnRoutesOptions['transactions'];
  readonly sessionChecks: SessionChecks;
  readonly refusalOfSessions?: SessionRoutesOptions['refusalOfSessions'];
  readonly dashboard: { addRoutes(router: Routes): void };
  readonly browsers: BrowserPolicy;
  readonly access: ApiAccess;
  readonly acls?: HostAcls | undefined;
  readonly audience?: Audience;
  /** Adds the routes that need more of the process than its services and the registry. */
  readonly addManagement?: (router: Routes) => void;
  readonly onOutcome?: (context: Context, refusal?: Refusal) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface AgentRequestListener {
  (request: IncomingMessage, response: ServerResponse): void;
  readonly declarations: readonly Declaration[];
}

export function agentRequestListener(options: AgentRoutesOptions): AgentRequestListener {
  const { access, browsers, log, scheduleHotAnswer = (send) => send(), upstream } = options;
  const guards = apiGuards(access, options);
  const router = new Routes(guards);
  addServiceRoutes(router, options);
  addCheckRoutes(router, options);
  addRunRoutes(router, options);
  addProcessRoutes(router, options);
  const hot = new HotAnswers(() => options.registry.isCurrent);
  const ownNode = (): string => options.control.self().node;
  addCatalogRoutes(router, {
    ...options,
    ownNode,
    polls: options.control.polls,
    hot,
    hasForeignIndexes: upstream !== undefined,
  });
  addExternalRoutes(router, options);
  addStatusRoutes(router, options.cluster);
  const { polls } = options.control;
  addEmptyLists(router, polls);
  options.addManagement?.(router);
  const forwarded = new Routes(apiGuards(access));
  if (upstream === undefined) {
    addKvRoutes(router, { ...options, polls });
    addTxnRoutes(router, options);
    addSessionRoutes(router, { ...options, polls, checks: options.sessionChecks });
  } else addForwardRoutes(forwarded, { ...options, polls, upstream });
  options.dashboard.addRoutes(router);
  // Where people who know Consul look for its page.
  router.get('/', 'public', (context) => context.redirect('ui/'));
  const app = createKoa(log);
  app.use(async (context, next) => {
    const refusal = browsers.judge(context.req, context.res);
    if (refusal !== undefined) {
      answerText(context, refusal.httpStatus, refusal.message);
      return;
    }
    takeToken(context);
    try {
      refuseForwarded(context.req);
      await next();
      options.onOutcome?.(context);
      if (context.status === 404 && context.body == null && context.respond !== false) answerUnknownPath(context);
    } catch (thrown) {
      const error = asRefusal(thrown);
      if (!(error instanceof Refusal)) throw error;
      options.onOutcome?.(context, error);
      // RFC 9110 section 15.5.9: the server does not wait for the rest of the request.
      if (error.status === 408) context.set('Connection', 'close');
      answerText(context, error.status, error.message);
    }
  });
  // Before all that would change an answer of Consul.
  if (upstream !== undefined) app.use(forwarded.middleware());
  app.use(compressAnswer);
  app.use((context, next) => answerNotOffered(context, next, access.hasAcls));
  app.use(answerOtherMethods);
  app.use(router.middleware());
  // Strangers do not learn which paths exist. A browser's preflight never has credentials.
  app.use(async (context: RouterContext, next) => {
    if (context.method !== 'OPTIONS')
      await guards[['GET', 'HEAD'].includes(context.method) ? 'read' : 'write'](context, next, 'nothing');
  });
  const route = app.callback();
  const isAllowed = (request: IncomingMessage, response: ServerResponse, { services }: HotAnswer): boolean =>
    browsers.judge(request, response) === undefined &&
    access.refusal('read', request) === undefined &&
    (!access.hasAcls || seesAll(access.callerOf(request, '').access, services));
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    const answer = hot.find(request);
    if (answer === undefined || !isAllowed(request, response, answer)) {
      void route(request, response);
      return;
    }
    answer.use?.count(request);
    const index = answer.read && options.acls?.indexOf(tokenIn(request.headers), answer.read);
    scheduleHotAnswer(() => answer.send(response, index));
  };
  return Object.assign(listener, { declarations: [...forwarded.declarations, ...router.declarations] });
}

/** Whether nothing would be left out of an answer about these services, or about all. */
function seesAll({ has, rules }: Access, services: readonly string[] | undefined): boolean {
  if (rules?.showsAll()) return true;
  return has(toReadAll('node')) && services?.every((name) => has(toRead('service', name))) === true;
}

/** As in Consul, a slash too many (`//v1/agent/self`) leads to the right path. */
function answerUnknownPath(context: Context): void {
  const clean = posix.normalize(context.path);
  if (clean === context.path) {
    answerText(context, 404, `no such path: ${context.path}`);
    return;
  }
  context.status = 301;
  context.set('Location', clean + context.search);
  context.body = '';
}

function addProcessRoutes(router: Routes, { audience, control, isStarting }: AgentRoutesOptions): void {
  router.get(
    '/v1/agent/self',
    reads(() => [toRead('agent', control.self().node)]),
    (context) => {
      setJsonBody(context, agentSelf(control.self(), control.services()));
    },
  );
  router.get('/v1/agent/version', reads('nothing'), (context) => {
    setJsonBody(context, agentVersion);
  });
  router.put(
    '/v1/agent/reload',
    writes(() => [toWrite('agent', control.self().node)]),
    async (context) => {
      const [first, ...others] = await control.reload();
      const more = others.length === 0 ? '' : `; the log has ${others.length} more`;
      if (first !== undefined) throw new Refusal(500, `invalid definitions: ${first}${more}`);
      answerDone(context);
    },
  );
  router.get('/metrics', 'public', async (context) => {
    context.type = 'text/plain; version=0.0.4; charset=utf-8';
    context.body = await control.metricsText(audience?.(context.req));
  });
  router.get('/livez', 'public', (context) => answerText(context, 200, 'ok'));
  for (const path of ['/health', '/readyz']) {
    router.get(path, 'public', (context) => {
      const whole = control.notReady() ?? (isStarting?.() ? 'other parts of this host are starting' : undefined);
      // The details after the colon may name a service or a node.
      const reason = whole !== undefined && audience?.(context.req) !== undefined ? whole.split(':', 1)[0] : whole;
      context.status = reason === undefined ? 200 : 503;
      setJsonBody(context, reason === undefined ? { health: 'true', reason: '' } : { health: 'false', reason });
    });
  }
}

/**
 * Answers requests whose path exists, but not for their method: with 405 and the methods that it has, or with 200 if
 * that was the question. Runs after the routes.
 */
async function answerOtherMethods(context: RouterContext, next: Next): Promise<void> {
  await next();
  const { matched = [], method } = context;
  const [first] = matched;
  if (first === undefined || context.status !== 404 || context.body != null) return;
  // Of several patterns that match the path, the first is the most specific.
  const methods = matched.filter(({ path }) => path === first.path).flatMap((layer) => layer.methods);
  const allowed = ['OPTIONS', ...new Set(methods.filter((each) => each !== 'HEAD'))];
  context.set('Allow', allowed.join(','));
  context.status = method === 'OPTIONS' ? 200 : 405;
  context.body = method === 'OPTIONS' ? '' : `method ${method} not allowed`;
  if (method === 'OPTIONS') context.remove('Content-Type');
}

// The data of the dashboard over HTTP, below /ui/data. The port says who the client is, and its `Access` decides.
// Each read is answered by the view for the caller's rights and for the datacenter in the query.

import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import { type Need, toReadAny } from '../access/acl/rights.ts';
import { reads, writes } from '../access/acl/route-needs.ts';
import { limitsOf } from '../access/acl/sight.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import { refusingService } from '../common/client/refusing-service.ts';
import { withCalls } from '../common/client/with-calls.ts';
import { hiddenSecret } from '../common/consul/consul-api.ts';
import type { Logger } from '../common/log.ts';
import { errorAnswer, errorJson } from '../common/port/routes/error-answer.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import { apiError } from '../common/wire/api/errors.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { defaultPrefix } from '../registry/records/declaration.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import { withoutSecrets } from '../registry/records/secret-fields.ts';
import type { Dashboard } from './dashboard.ts';
import type { DashboardViews, WantedView } from './dashboard-views.ts';
import { dnsAnswer, virtualAnswer } from './dns-answer.ts';
import { drainState } from './drain-state.ts';
import { addFolderRoutes } from './folder-routes.ts';
import { allowedActions, changeInstance, instanceVerbs, permitAction } from './instance-actions.ts';
import { foundEvents, pastOf } from './journal-answers.ts';
import type { KeyPort } from './key-door.ts';
import { addKeyRoutes } from './key-routes.ts';
import type { Datacenters, Hello, ServiceDetails } from './messages.ts';
import { changeNode, nodeExtras } from './node-actions.ts';
import type { PageCaller } from './page-caller.ts';
import { toDrainNode, toSeeKey, toSeeTraffic } from './page-needs.ts';
import { addPageRoutes } from './page-routes.ts';
import { leasesOf, serviceDetails, whyUnchangeable } from './service-details.ts';
import { changeSplit, maySplit } from './split-change.ts';

export interface DashboardRoutesOptions {
  readonly views: DashboardViews;
  readonly callerOf: (request: IncomingMessage) => PageCaller;
  readonly keys: KeyPort;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dns?: () => DnsNeighbor | undefined;
}

/** A token that may see nothing is asked for another one. */
const overview = reads(({ query }) => [
  {
    ...toReadAny('service'),
    orElse: { ...toReadAny('key'), orElse: { ...toReadAny('service'), datacenter: String(query.site ?? '') } },
  },
]);

const timeoutMs = 3_000;
/** Prefixes that a page names to somebody who may not create a key. */
const writableMax = 20;

export function addDashboardRoutes(router: Routes, options: DashboardRoutesOptions): void {
  addPageRoutes(router);
  const { views, callerOf, clock, log, dns } = options;
  const answer = async (context: Context, read: (caller: PageCaller) => Promise<unknown>): Promise<void> => {
    context.set({ 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' });
    context.type = 'application/json';
    try {
      const body = await read(withoutSecretFields(callerOf(context.req)));
      if (body !== undefined) context.body = JSON.stringify(body);
    } catch (error) {
      const refusal = errorAnswer(error, log, context.path);
      context.status = refusal.httpStatus;
      context.body = errorJson(refusal);
    }
  };
  // `dc` and `datacenter` are Consul's, and the agent's guard judges them.
  const wantedBy = ({ query }: Context, caller: PageCaller): WantedView => ({
    datacenter: String(query.site ?? ''),
    rights: limitsOf(caller.access(), views.home.registry.catalog, String(query.site ?? '')),
    holder: caller.holder,
  });
  const show = (context: Context, read: (view: Dashboard, caller: PageCaller) => Promise<unknown>): Promise<void> =>
    answer(context, async (caller) => read(await views.loaded(wantedBy(context, caller)), caller));
  /** Other views know only what their own service shows them. */
  const readerOf = (view: Dashboard, caller: PageCaller): PageCaller =>
    view === views.home ? caller : { ...caller, service: view.service, call: () => outgoingCall({ timeoutMs }) };
  router.get('/ui/data/stream', overview, (context) =>
    answer(context, async (caller) => {
      const { res } = context;
      const standing = (): string => {
        const now = callerOf(context.req);
        return JSON.stringify([wantedBy(context, now).rights?.digest, offersTo(now, views.home.hello)]);
      };
      const first = standing();
      const dashboard = await views.of(wantedBy(context, caller));
      if (!dashboard.hasRoomFor(caller.holder))
        throw new ApiError(Status.RESOURCE_EXHAUSTED, 'too many dashboards are open on this node');
      context.respond = false;
      if (context.req.socket.destroyed) return;
      // The page connects again, and then gets the view that is right for it.
      const review = (): void => void (standing() === first || res.end());
      const check = async (): Promise<void> => {
        await caller.check?.();
        // The page learns why its view is gone when it connects again.
        const view = await views.of(wantedBy(context, caller)).catch(() => undefined);
        if (view !== dashboard || standing() !== first) res.end();
      };
      dashboard.open(res, { ...caller, check }, offersTo(caller, dashboard.hello));
      // The route's guard hears of the same change, and must be first: it cuts off a page that may see nothing.
      const unfollow = caller.onRightsChange?.(() => queueMicrotask(review));
      if (unfollow !== undefined) res.once('close', unfollow);
      review();
    }),
  );
  router.get('/ui/data/datacenters', overview, (context) =>
    answer(context, async (): Promise<Datacenters> => {
      return { home: views.home.registry.resolver?.home.datacenter, others: await views.otherDatacenters() };
    }),
  );
  router.get('/ui/data/service/:label', overview, (context) =>
    show(context, async (dashboard, client) => {
      const caller = readerOf(dashboard, client);
      const { catalog } = dashboard.registry;
      const label = context.params.label ?? '';
      const isVacant = catalog.service(label) === undefined;
      const vacantName = isVacant ? (await dashboard.vacancies.of(label, caller))?.name : undefined;
      const name = catalog.service(label)?.name ?? vacantName ?? label;
      const leases = await leasesOf(caller.service, name, caller.call());
      const entries = dashboard.journal.history.lastEntriesOf(name);
      const troubles = dashboard.troubles.current.get(label)?.bySlot;
      const details = serviceDetails({ catalog, entries, label, leases, troubles, vacantName, nowMs: clock.wallMs() });
      if (details === undefined && dashboard.hello.isPartial)
        throw new ApiError(Status.NOT_FOUND, 'this service has no instance that your token may see');
      if (details === undefined)
        throw new ApiError(Status.NOT_FOUND, 'this service is not registered, and was not in the last day');
      const may = { ...allowedActions(client, catalog, details.name), split: maySplit(client, dashboard, label) };
      // The responder answers with its own token, and may fail over.
      if (dashboard !== views.home) return { ...details, may };
      const [asked, responder] = [labelOfService(details.name), dns?.()];
      const answers = { dns: await dnsAnswer(asked, responder), virtual: await virtualAnswer(asked, responder) };
      return { ...details, ...answers, may } satisfies ServiceDetails;
    }),
  );
  router.get('/ui/data/callers/:label', overview, (context) =>
    show(context, async ({ usage }) => (await usage.view()).callers(context.params.label ?? '')),
  );
  router.get('/ui/data/traffic/:label', overview, (context) =>
    show(context, async (view, caller) => {
      refuseRemote(view);
      const isAllowed = caller.access().may(toSeeTraffic);
      // The request for reports is a write, and the reports must pass the view.
      const service = isAllowed
        ? withCalls(caller.service, { watch: view.service.watch })
        : refusingService(() => apiError('permissionDenied'));
      return view.usage.traffic(context.params.label ?? '', { id: String(isAllowed), service });
    }),
  );
  router.get('/ui/data/map', overview, (context) =>
    show(context, async ({ usage }) => (await usage.view()).map(String(context.query.focus ?? ''))),
  );
  router.get('/ui/data/events', overview, (context) =>
    show(context, async (view) => {
      const words = String(context.query.words ?? '');
      return foundEvents(view, { words, untilMs: msIn(context, 'until'), offsetMs: msIn(context, 'offset') ?? 0 });
    }),
  );
  router.get('/ui/data/past', overview, (context) =>
    show(context, async (view) => {
      const atMs = msIn(context, 'at') ?? clock.wallMs();
      // A typed time means the end of its minute.
      if (atMs > clock.wallMs() + 120_000) throw new ApiError(Status.NOT_FOUND, 'that time has not come yet');
      return pastOf(view, atMs, context.query.service?.toString());
    }),
  );
  router.post(
    '/ui/data/instance/:verb',
    writes(() => [{ ...toReadAny('service'), level: 'write' }]),
    (context) =>
      show(context, async (dashboard, caller) => {
        refuseRemote(dashboard);
        const verb = instanceVerbs.find((each) => each === context.params.verb);
        if (verb === undefined) throw new ApiError(Status.NOT_FOUND, `expected one of ${instanceVerbs.join(', ')}`);
        const { service, slot } = context.query;
        const subject = { service: String(service), slot: String(slot) };
        const writer = dashboard.hello.name;
        const permit = await permitAction(caller, { verb, ...subject });
        const refusal = whyUnchangeable(dashboard.registry.catalog, { verb, ...subject });
        if (refusal !== undefined) throw new ApiError(Status.FAILED_PRECONDITION, refusal);
        await changeInstance(caller, { verb, ...subject, by: caller.name, writer, nowMs: clock.wallMs(), permit });
        return {};
      }),
  );
  router.get('/ui/data/nodes', overview, (context) =>
    show(context, (view, caller) => nodeExtras(caller, readerOf(view, caller))),
  );
  router.post(
    '/ui/data/node/:verb',
    writes(() => [toDrainNode()]),
    (context) =>
      show(context, async (dashboard, caller) => {
        refuseRemote(dashboard);
        const action = {
          verb: context.params.verb ?? '',
          node: String(context.query.node),
          writer: dashboard.hello.name,
        };
        await changeNode(caller, dashboard.registry.catalog, { ...action, nowMs: clock.wallMs() });
        return {};
      }),
  );
  router.post(
    '/ui/data/split/:label',
    writes(() => [{ ...toReadAny('service'), level: 'write' }]),
    (context) =>
      show(context, async (dashboard, caller) => {
        refuseRemote(dashboard);
        const { split, was } = context.query;
        await changeSplit(caller, dashboard, {
          label: context.params.label ?? '',
          split: String(split),
          was: String(was),
        });
        return {};
      }),
  );
  router.get('/ui/data/drain', overview, (context) =>
    show(context, async (view, caller) => {
      const { node, service, slot } = context.query;
      const subject = node === undefined ? { service: String(service), slot: String(slot) } : { node: String(node) };
      return (await drainState(readerOf(view, caller), view.registry.catalog, subject, clock.wallMs())) ?? false;
    }),
  );
  addFolderRoutes(router, { ...options, answer });
  addKeyRoutes(router, { ...options, answer });
}

function msIn({ query }: Context, name: string): number | undefined {
  if (query[name] === undefined) return undefined;
  if (Number.isSafeInteger(Number(query[name]))) return Number(query[name]);
  throw new ApiError(Status.INVALID_ARGUMENT, `${name}: expected a time in milliseconds`);
}

/** What the page may offer to this client. */
function offersTo(caller: PageCaller, { role }: Pick<Hello, 'role'>): Partial<Hello> {
  const { isEnforced, may, mode, rules } = caller.access();
  const mayAny = (level: Need['level']): boolean => may({ ...toReadAny('key'), level });
  const keys =
    caller.mayWrite && mayAny('write')
      ? 'write'
      : mayAny('read') || toSeeKey(Buffer.from(defaultPrefix)).every(may)
        ? 'read'
        : 'none';
  const writable = isEnforced && keys === 'write' ? rules?.writableKeys?.().slice(0, writableMax) : undefined;
  return {
    mayWrite: caller.mayWrite,
    account: caller.account,
    keys,
    writable,
    ...(role === 'agent' && mode !== 'off' && { hasAcls: true }),
  };
}

function withoutSecretFields(caller: PageCaller): PageCaller {
  const service = withCalls(caller.service, {
    async range(request, call) {
      const { kvs, ...rest } = await caller.service.range(request, call);
      return { ...rest, kvs: kvs.map((kv) => ({ ...kv, value: withoutSecrets(kv.key, kv.value, hiddenSecret) })) };
    },
  });
  return { ...caller, service };
}

function refuseRemote({ hello }: Dashboard): void {
  if (hello.datacenter === undefined) return;
  throw new ApiError(Status.FAILED_PRECONDITION, `this needs a dashboard in ${hello.datacenter} itself`);
}

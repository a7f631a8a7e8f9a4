// The dashboard over HTTP, below /ui: the page itself, which contains no data and is open to all,
// and the data below /ui/data, for which the port decides who may read and who may write.

import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import type { Logger } from '../common/log.ts';
import { errorAnswer, errorJson } from '../common/port/routes/error-answer.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { toWrite } from '../registry/acl/rights.ts';
import { reads, wholeCatalog, writes } from '../registry/acl/route-needs.ts';
import { labelOfService } from '../registry/model/dns-label.ts';
import type { Dashboard, PageCaller } from './dashboard.ts';
import { dnsAnswer, virtualAnswer } from './dns-answer.ts';
import { changeInstance, drainProgressOf, instanceVerbs } from './instance-actions.ts';
import { addKeyRoutes, type KeyPort } from './key-routes.ts';
import type { ServiceDetails } from './messages.ts';
import { PageFiles } from './page-files.ts';
import { rowsAt } from './past.ts';
import { leasesOf, serviceDetails, whyUnchangeable } from './service-details.ts';

export interface DashboardRoutesOptions {
  readonly dashboard: Dashboard;
  readonly callerOf: (request: IncomingMessage) => PageCaller;
  readonly keys: KeyPort;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dns?: () => DnsNeighbor | undefined;
}

/** The page shows the whole registry with its history, so ACLs let a token see all of it or nothing. */
const overview = reads(() => wholeCatalog);

/** The latest ones; `rollcall service history` prints all. */
const eventsMax = 500;

/**
 * Nothing from other origins, no inline script or style, no frames. Trusted types forbid turning
 * text into HTML, whatever the code does.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  ...['script-src', 'style-src', 'img-src', 'connect-src'].map((directive) => `${directive} 'self'`),
  ...['base-uri', 'form-action', 'frame-ancestors', 'trusted-types'].map((directive) => `${directive} 'none'`),
  "require-trusted-types-for 'script'",
].join('; ');

const pageHeaders = {
  'Content-Security-Policy': contentSecurityPolicy,
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cache-Control': 'no-cache',
};

export function addDashboardRoutes(router: Routes, options: DashboardRoutesOptions): void {
  addPageRoutes(router);
  addDataRoutes(router, options);
}

export function addPageRoutes(router: Routes): void {
  const files = new PageFiles();
  router.get('/ui', 'public', (context) => {
    if (context.path.endsWith('/')) return servePage(context, files, 'index.html');
    // Relative, so that it also works at another path of a reverse proxy.
    context.set('Location', 'ui/');
    context.status = 302;
    context.body = '';
    return undefined;
  });
  router.get('/ui/:file', 'public', (context) => servePage(context, files, context.params.file ?? ''));
}

async function servePage(context: Context, files: PageFiles, name: string): Promise<void> {
  if (!PageFiles.has(name)) return;
  const { type, plain, compressed, etag } = await files.get(name);
  context.set(pageHeaders);
  context.set('ETag', etag);
  context.vary('Accept-Encoding');
  context.type = type;
  context.status = 200;
  if (context.fresh) {
    context.status = 304;
    return;
  }
  const isCompressed = context.acceptsEncodings('gzip', 'identity') === 'gzip';
  if (isCompressed) context.set('Content-Encoding', 'gzip');
  context.body = isCompressed ? compressed : plain;
}

function addDataRoutes(router: Routes, options: DashboardRoutesOptions): void {
  const { dashboard, callerOf, clock, log, dns } = options;
  const answer = async (context: Context, read: (caller: PageCaller) => Promise<unknown>): Promise<void> => {
    context.set({ 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' });
    context.type = 'application/json';
    try {
      const body = await read(callerOf(context.req));
      if (body !== undefined) context.body = JSON.stringify(body);
    } catch (error) {
      const refusal = errorAnswer(error, log, context.path);
      context.status = refusal.httpStatus;
      context.body = errorJson(refusal);
    }
  };
  router.get('/ui/data/stream', overview, (context) =>
    answer(context, async (caller) => {
      if (!dashboard.hasRoom)
        throw new ApiError(Status.RESOURCE_EXHAUSTED, 'too many dashboards are open on this node');
      dashboard.open(context.res, caller);
      context.respond = false;
    }),
  );
  router.get('/ui/data/service/:label', overview, (context) =>
    answer(context, async (caller) => {
      const { catalog } = dashboard.registry;
      const label = context.params.label ?? '';
      const isVacant = catalog.service(label) === undefined;
      const vacantName = isVacant ? (await dashboard.vacancies.of(label, caller))?.name : undefined;
      const name = catalog.service(label)?.name ?? vacantName ?? label;
      const leases = await leasesOf(caller.service, name, caller.call());
      const entries = dashboard.journal.history.lastEntriesOf(name);
      const troubles = dashboard.troubles.current.get(label)?.bySlot;
      const details = serviceDetails({ catalog, entries, label, leases, troubles, vacantName, nowMs: clock.wallMs() });
      if (details === undefined)
        throw new ApiError(Status.NOT_FOUND, 'this service is not registered, and was not in the last day');
      const [asked, responder] = [labelOfService(details.name), dns?.()];
      const answers = { dns: await dnsAnswer(asked, responder), virtual: await virtualAnswer(asked, responder) };
      return { ...details, ...answers } satisfies ServiceDetails;
    }),
  );
  router.get('/ui/data/callers/:label', overview, (context) =>
    answer(context, async () => (await dashboard.usage.view()).callers(context.params.label ?? '')),
  );
  router.get('/ui/data/traffic/:label', overview, (context) =>
    answer(context, (caller) => dashboard.usage.traffic(context.params.label ?? '', caller.rights())),
  );
  router.get('/ui/data/map', overview, (context) =>
    answer(context, async () => (await dashboard.usage.view()).map(String(context.query.focus ?? ''))),
  );
  router.get('/ui/data/events', overview, (context) =>
    answer(context, async () => {
      const { journal } = dashboard;
      const untilMs = context.query.until === undefined ? Number.POSITIVE_INFINITY : Number(context.query.until);
      if (Number.isNaN(untilMs)) throw new ApiError(Status.INVALID_ARGUMENT, 'until: expected a time in milliseconds');
      const known = journal.entries();
      const end = known.findLastIndex(({ firstMs }) => firstMs <= untilMs) + 1;
      const entries = known.slice(Math.max(0, end - eventsMax), end).reverse();
      if (entries.length > 0 || journal.problem === undefined) return entries;
      throw new ApiError(Status.UNAVAILABLE, `the journal cannot be read: ${journal.problem}`);
    }),
  );
  router.get('/ui/data/past', overview, (context) =>
    answer(context, async () => {
      const atMs = Number(context.query.at);
      const { journal, registry } = dashboard;
      if (!Number.isFinite(atMs)) throw new ApiError(Status.INVALID_ARGUMENT, 'at: expected a time in milliseconds');
      if (journal.startMs === undefined || atMs < journal.startMs) {
        throw new ApiError(Status.NOT_FOUND, 'the journal does not reach back to that time');
      }
      return { at: atMs, services: rowsAt(journal.entries(), registry.catalog.instances(), atMs) };
    }),
  );
  router.post(
    '/ui/data/instance/:verb',
    writes(({ query }) => [toWrite('service', String(query.service))]),
    (context) =>
      answer(context, async (caller) => {
        const verb = instanceVerbs.find((each) => each === context.params.verb);
        if (verb === undefined) throw new ApiError(Status.NOT_FOUND, `expected one of ${instanceVerbs.join(', ')}`);
        const { service, slot } = context.query;
        const subject = { service: String(service), slot: String(slot) };
        const writer = dashboard.hello.name;
        const refusal = whyUnchangeable(dashboard.registry.catalog, { verb, ...subject });
        if (refusal !== undefined) throw new ApiError(Status.FAILED_PRECONDITION, refusal);
        await changeInstance(caller, { verb, ...subject, by: caller.name, writer, nowMs: clock.wallMs() });
        return {};
      }),
  );
  router.get('/ui/data/drain', overview, (context) =>
    answer(context, async (caller) => {
      const { service, slot } = context.query;
      return (await drainProgressOf(caller, { service: String(service), slot: String(slot) })) ?? null;
    }),
  );
  addKeyRoutes(router, { ...options, answer });
}

// The routes from which programs get the instances of names with their shares, to connect by themselves: this file
// has those of lists and of the copies of `run --uses`, and traefik-route.ts that of Traefik. Drains wait for these programs (registry/direct/DESIGN.md).

import type { RouterContext } from '@koa/router';
import { reads } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { parseOpenCalls } from '../../registry/direct/open-calls.ts';
import { resolvedListOf, resolvePath } from '../../registry/direct/resolved-list.ts';
import { copyPath, instancesOf, serviceCopyOf } from '../../registry/direct/service-copy.ts';
import type { DirectKind } from '../../registry/records/reports/usage-record.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { callerOf } from '../requests/caller.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { refusalFor } from '../requests/other-datacenters.ts';
import { first, readQuery } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';
import { AskedName, type NameSources } from './asked-name.ts';
import { type Delivery, labelOf, PollingClients } from './polling-clients.ts';
import { type CallerParts, ProgramCaller } from './program-callers.ts';
import { addTraefikRoute } from './traefik-route.ts';

/** A watch runs its command between two requests, for a minute at most. */
const watchPauseMs = 75_000;

export interface DirectRoutesOptions extends NameSources, CallerParts {
  readonly polls: CatalogPolls;
  readonly clock: Clock;
  readonly limitList?: LimitList | undefined;
}

interface Parts extends DirectRoutesOptions {
  readonly clients: PollingClients;
}

/** The caller closes the result. */
export function addDirectRoutes(router: Routes, options: DirectRoutesOptions): { close(): void } {
  const clients = new PollingClients({ clock: options.clock, directClients: options.registry.directClients });
  const parts = { ...options, clients };
  let waits = 0;
  options.limitList?.add(clients.limit);
  const serve = (form: Form) => async (context: RouterContext) => {
    const asked = new AskedName(context, context.params.name!, options);
    setJsonBody(context, await answerTo(asked, form, parts, `:resolve:${waits++}`));
  };
  router.get(`${resolvePath}/:name`, reads('per row'), serve(asList));
  router.get(`${copyPath}/:name`, reads('per row'), serve(asCopy));
  addTraefikRoute(router, parts);
  return clients;
}

/** One way to tell a client about a name. */
interface Form {
  kindOf(asked: AskedName): DirectKind | 'run';
  of(asked: AskedName, resolution: Known, resolver: Resolver, caller: ProgramCaller | undefined): Answer;
}

interface Answer {
  readonly body: { readonly hash: string };
  readonly delivery: Delivery;
}

const asList: Form = {
  kindOf: ({ context }) => (context.query.open === undefined ? 'watch' : 'sdk'),
  of(asked, resolution, resolver) {
    const [delivery, service] = [asked.delivery(resolution), resolver.serviceOf(asked.query.service)];
    const isRegistered = resolution.tier.whole.size > 0;
    return { body: resolvedListOf(service, delivery.targets, resolver.home.datacenter, isRegistered), delivery };
  },
};

const asCopy: Form = {
  kindOf: () => 'run',
  of({ name, query }, resolution, resolver, caller) {
    const refusal = caller?.refusalOf(resolver.serviceOf(query.service));
    const instances = instancesOf(resolution.tiers).filter(({ status }) => status !== 'draining');
    const delivery = { name, service: query.service, targets: [], instances };
    return { body: serviceCopyOf(resolver, query, resolution, refusal), delivery };
  },
};

/** A request with the hash of an answer says that its client uses that answer, and waits for another. */
async function answerTo(asked: AskedName, form: Form, parts: Parts, waitKey: string): Promise<Answer['body']> {
  const { context, name, query } = asked;
  const { clients, polls, registry } = parts;
  const { resolver } = registry;
  const [label, known, { waitMs }] = [labelOf(context), first(context.query.hash), readQuery(context.query)];
  const asker = label ? { label, subject: `${name} ${query.datacenter}` } : undefined;
  const earlier = asker && clients.known(context, asker);
  const isLeaving = context.query.leave !== undefined;
  if (isLeaving) earlier?.end();
  else earlier?.expectWithin(watchPauseMs);
  // Before the request may be refused.
  const isReviewed = !isLeaving && earlier?.caller !== undefined;
  if (isReviewed) await earlier.caller?.review(context);
  if ((await asked.prepare()) === 0) await asked.refuseIfService();
  const client = asker && !isLeaving ? clients.of(context, asker) : undefined;
  if (client && asked.caller !== undefined) client.caller ??= new ProgramCaller(asked.caller, parts);
  const caller = client?.caller;
  if (!isReviewed) await caller?.review(context);
  const calls = context.query.open === undefined ? undefined : parseOpenCalls([context.query.open].flat());
  const accept = (): void => {
    client?.accept();
    if (calls !== undefined) client?.report(calls);
  };
  const answer = (resolution: Known | Unavailable): Answer['body'] => {
    client?.expectWithin(watchPauseMs);
    if (known !== undefined && known === client?.hash) accept();
    asked.count(form.kindOf(asked), resolution);
    if (resolution.kind === 'unavailable') throw refusalFor(resolution.obstacle, resolver);
    const { body, delivery } = form.of(asked, resolution, resolver, caller);
    client?.offer([delivery]);
    if (client) client.hash = body.hash;
    if (body.hash === known) accept();
    return body;
  };
  const body = answer(await asked.settle());
  if (body.hash !== known) return body;
  const changed = (): void => polls.changed(waitKey);
  const isKnown = (): boolean => {
    const resolution = callerOf(context).access.isRefused ? undefined : asked.look();
    if (resolution === undefined) return false;
    return resolution.kind === 'unavailable' || form.of(asked, resolution, resolver, caller).body.hash === known;
  };
  const ends = [resolver.subscribe(query, changed), parts.hosts().onChange(changed)];
  // A copy also has the rules, and the verdict of an intention.
  if (form === asCopy) ends.push(onNewVersion(registry, changed), parts.guard?.onChange(changed) ?? (() => {}));
  client?.expectWithin(2 * waitMs + watchPauseMs);
  await holdRequest(polls, context, { key: waitKey, waitMs, isKnown }).finally(() => {
    for (const end of ends) end();
    client?.expectWithin(watchPauseMs);
  });
  if (context.writable && !context.req.socket.readableEnded)
    return answer(await asked.prepare().then(() => asked.settle()));
  client?.end();
  return body;
}

/** Calls `listener` whenever a rule, a policy or the state of a datacenter may have changed. */
function onNewVersion(registry: NameSources['registry'], listener: () => void): () => void {
  let { version } = registry.resolver;
  return registry.onChange(() => {
    if (version !== registry.resolver.version) listener();
    ({ version } = registry.resolver);
  });
}

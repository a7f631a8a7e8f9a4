// The routes from which programs get the instances of names with their shares, to connect by themselves: this file
// has the general one, and traefik-route.ts that of Traefik. Drains wait for these programs (registry/direct/DESIGN.md).

import { reads } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { type ResolvedList, resolvedListOf, resolvePath } from '../../registry/direct/resolved-list.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { callerOf } from '../requests/caller.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { refusalFor } from '../requests/other-datacenters.ts';
import { first, readQuery } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';
import { AskedName, type NameSources } from './asked-name.ts';
import { type Delivery, labelOf, PollingClients } from './polling-clients.ts';
import { addTraefikRoute } from './traefik-route.ts';

/** A watch runs its command between two requests, for a minute at most. */
const watchPauseMs = 75_000;

export interface DirectRoutesOptions extends NameSources {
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
  router.get(`${resolvePath}/:name`, reads('per row'), async (context) => {
    const asked = new AskedName(context, context.params.name!, options);
    setJsonBody(context, await resolvedFor(asked, parts, `:resolve:${waits++}`));
  });
  addTraefikRoute(router, parts);
  return clients;
}

/** A request with the hash of a list says that its client uses that list, and waits for another. */
async function resolvedFor(asked: AskedName, parts: Parts, waitKey: string): Promise<ResolvedList> {
  const { context, name, query } = asked;
  const { clients, polls, registry } = parts;
  const { resolver } = registry;
  const [label, known, { waitMs }] = [labelOf(context), first(context.query.hash), readQuery(context.query)];
  const listOf = (delivery: Delivery): ResolvedList =>
    resolvedListOf(resolver.serviceOf(query.service), delivery.targets, resolver.home.datacenter);
  const asker = label ? { label, subject: `${name} ${query.datacenter}` } : undefined;
  const earlier = asker && clients.known(context, asker);
  const isLeaving = context.query.leave !== undefined;
  if (isLeaving) earlier?.end();
  else earlier?.expectWithin(watchPauseMs);
  if ((await asked.prepare()) === 0) await asked.refuseIfService();
  const client = asker && !isLeaving ? clients.of(context, asker) : undefined;
  const answer = (resolution: Known | Unavailable): ResolvedList => {
    client?.expectWithin(watchPauseMs);
    if (known !== undefined && known === client?.hash) client.accept();
    asked.count('watch', resolution);
    if (resolution.kind === 'unavailable') throw refusalFor(resolution.obstacle, resolver);
    const delivery = asked.delivery(resolution);
    const list = listOf(delivery);
    client?.offer([delivery]);
    if (client) client.hash = list.hash;
    if (list.hash === known) client?.accept();
    return list;
  };
  const list = answer(await asked.settle());
  if (list.hash !== known) return list;
  const changed = (): void => polls.changed(waitKey);
  const isKnown = (): boolean => {
    const resolution = callerOf(context).access.isRefused ? undefined : asked.look();
    if (resolution === undefined) return false;
    return resolution.kind === 'unavailable' || listOf(asked.delivery(resolution)).hash === known;
  };
  const ends = [resolver.subscribe(query, changed), parts.hosts().onChange(changed)];
  client?.expectWithin(2 * waitMs + watchPauseMs);
  await holdRequest(polls, context, { key: waitKey, waitMs, isKnown }).finally(() => {
    for (const end of ends) end();
    client?.expectWithin(watchPauseMs);
  });
  if (context.writable && !context.req.socket.readableEnded)
    return answer(await asked.prepare().then(() => asked.settle()));
  client?.end();
  return list;
}

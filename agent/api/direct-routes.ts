// The routes from which programs get the instances of names with their shares, to connect by themselves: this file
// has the general one, and traefik-route.ts that of Traefik. Drains wait for these programs (registry/direct/DESIGN.md).

import { reads } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { type ResolvedList, resolvedListOf, resolvePath } from '../../registry/direct/resolved-list.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { callerOf } from '../requests/caller.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { refusalFor } from '../requests/other-datacenters.ts';
import { first, readQuery } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';
import { AskedName } from './asked-name.ts';
import { type Delivery, PollingClients } from './polling-clients.ts';
import { addTraefikRoute } from './traefik-route.ts';

/** A watch runs its command between two requests, for a minute at most. */
const watchPauseMs = 75_000;

export interface DirectRoutesOptions {
  readonly registry: RegistryReader;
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
    const asked = new AskedName(context, context.params.name!, options.registry);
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
  const [label, known, { waitMs }] = [first(context.query.client), first(context.query.hash), readQuery(context.query)];
  const listOf = (delivery: Delivery): ResolvedList =>
    resolvedListOf(resolver.serviceOf(query.service), delivery.allotments, resolver.home.datacenter);
  const asker = label ? { label, subject: `${name} ${query.datacenter}` } : undefined;
  const earlier = asker && clients.known(context, asker);
  const isLeaving = context.query.leave !== undefined;
  if (isLeaving) earlier?.end();
  else earlier?.expectWithin(watchPauseMs);
  await asked.prepare();
  const client = asker && !isLeaving ? clients.of(context, asker) : undefined;
  const answer = (): ResolvedList => {
    client?.expectWithin(watchPauseMs);
    if (known !== undefined && known === client?.hash) client.accept();
    const resolution = asked.look();
    asked.count('watch', resolution);
    if (resolution.kind === 'unavailable') throw refusalFor(resolution.obstacle, resolver);
    const delivery = asked.delivery(resolution);
    const list = listOf(delivery);
    client?.offer([delivery]);
    if (client) client.hash = list.hash;
    if (list.hash === known) client?.accept();
    return list;
  };
  const list = answer();
  if (list.hash !== known) return list;
  const isKnown = (): boolean => {
    const resolution = callerOf(context).access.isRefused ? undefined : asked.look();
    return (
      resolution !== undefined &&
      (resolution.kind === 'unavailable' || listOf(asked.delivery(resolution)).hash === known)
    );
  };
  const unsubscribe = resolver.subscribe(query, () => polls.changed(waitKey));
  client?.expectWithin(2 * waitMs + watchPauseMs);
  await holdRequest(polls, context, { key: waitKey, waitMs, isKnown }).finally(() => {
    unsubscribe();
    client?.expectWithin(watchPauseMs);
  });
  if (context.writable && !context.req.socket.readableEnded) return asked.prepare().then(answer);
  client?.end();
  return list;
}

// The routes from which programs get the instances of names with their shares, to connect by themselves: one for
// Traefik's HTTP provider, and one for all others. Drains wait for these programs (registry/direct/DESIGN.md).

import { hash } from 'node:crypto';
import type { Context } from 'koa';
import { knownCallerOf } from '../../access/acl/host-acls.ts';
import { toRead, toReadAny } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import { limitsOf, registeredNames, seenWith } from '../../access/acl/sight.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import {
  type DirectQuery,
  directAllotments,
  directNameCharsMax,
  queryOfName,
} from '../../registry/direct/direct-name.ts';
import { type ResolvedList, resolvedListOf, resolvePath } from '../../registry/direct/resolved-list.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { namedProtocol } from '../../registry/records/instances/named-ports.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { DirectKind } from '../../registry/records/reports/usage-record.ts';
import { weightOfShare } from '../../registry/resolve/allotments.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { tokenIn } from '../requests/api-access.ts';
import { callerOf } from '../requests/caller.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { datacenterIn, refusalFor } from '../requests/other-datacenters.ts';
import { first, readQuery } from '../requests/read-query.ts';
import { clientOf, holdRequest } from '../requests/request-holder.ts';
import { type Delivery, type PollingClient, PollingClients } from './polling-clients.ts';

/** A watch runs its command between two requests, for a minute at most. */
const watchPauseMs = 75_000;
/** Traefik counts as gone when it has missed three polls, within these bounds. */
const traefikPauseMs = { min: 20_000, max: 600_000 } as const;
const traefikNamesMax = 1_000;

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
  router.get('/v1/rollcall/traefik', reads('per row'), async (context) => {
    setJsonBody(context, traefikConfiguration(await deliveriesForTraefik(context, parts), options.registry));
  });
  return clients;
}

/** One name in a request. Each look is decided by the ACLs of that moment. */
class AskedName {
  readonly context: Context;
  readonly name: string;
  readonly query: DirectQuery;
  readonly #registry: RegistryReader;

  constructor(context: Context, name: string, registry: RegistryReader) {
    if (name === '' || name.length > directNameCharsMax) {
      throw new Refusal(400, `the name of a service has 1 to ${directNameCharsMax} characters`);
    }
    this.context = context;
    this.name = name;
    this.query = { ...queryOfName(name), datacenter: datacenterIn(context.query)?.toLowerCase() || undefined };
    this.#registry = registry;
  }

  /** Waits for what must be read. Rejects with a Refusal if the token may not read the service, whose list would be empty. */
  async prepare(): Promise<void> {
    const [{ resolver }, caller] = [this.#registry, callerOf(this.context)];
    await this.#registry.ownChanges({ service: resolver.serviceOf(this.query.service) });
    await resolver.settle(this.query);
    const [service, { datacenter }] = [resolver.serviceOf(this.query.service), this.query];
    const maySee = registeredNames(resolver.status.catalog, service).some((it) =>
      caller.access.has(toRead('service', it, datacenter)),
    );
    // A refusal must not tell how a hidden service is spelled.
    caller.permit(...(maySee ? [] : [toRead('service', service, datacenter)]), toReadAny('node'));
  }

  look(): Known | Unavailable {
    const { resolver } = this.#registry;
    const limits = limitsOf(callerOf(this.context).view(), resolver.status.catalog, this.query.datacenter);
    return resolver.resolve(
      limits ? { ...this.query, selector: seenWith(this.query.selector, limits) } : this.query,
      false,
    );
  }

  delivery(resolution: Known | undefined): Delivery {
    const allotments = resolution === undefined ? [] : directAllotments(this.#registry.resolver, resolution);
    return { name: this.name, service: this.query.service, allotments };
  }

  count(direct: DirectKind, resolution: Known | Unavailable): void {
    const [{ usage }, { query }, { req }] = [this.#registry, this, this.context];
    // The default token of the host is that of all its clients.
    const caller = tokenIn(req.headers) === undefined ? undefined : knownCallerOf(callerOf(this.context).holder);
    usage
      ?.mark(usage.demands({ how: 'api', direct, query, resolution, tag: query.tag, caller }))
      .set(req.socket.remoteAddress);
  }
}

/** `label` tells programs apart that make the same request from one address. */
function pollingClient({ clients }: Parts, context: Context, label: string, subject: string): PollingClient {
  const address = context.req.socket.remoteAddress ?? 'a Unix socket';
  const id = hash('sha256', JSON.stringify([address, label, subject])).slice(0, 16);
  return clients.of({ id, name: `${shownName('', label).trim()} at ${address}` }, clientOf(context));
}

/** A request with the hash of a list says that its client uses that list, and waits for another. */
async function resolvedFor(asked: AskedName, parts: Parts, waitKey: string): Promise<ResolvedList> {
  const { context, name, query } = asked;
  const { polls, registry } = parts;
  const { resolver } = registry;
  const [label, known, { waitMs }] = [first(context.query.client), first(context.query.hash), readQuery(context.query)];
  const listOf = (delivery: Delivery): ResolvedList =>
    resolvedListOf(resolver.serviceOf(query.service), delivery.allotments, resolver.home.datacenter);
  await asked.prepare();
  const client = label ? pollingClient(parts, context, label, `${name} ${query.datacenter}`) : undefined;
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

/** Traefik keeps its configuration if a poll fails. Its next poll shows that it has got the last answer. */
async function deliveriesForTraefik(context: Context, parts: Parts): Promise<Delivery[]> {
  const { clock, registry } = parts;
  const named = [context.query.service ?? []].flat().flatMap((text) => text.split(','));
  const names = new Set(named.length > 0 ? named : await visibleServices(context, registry));
  if (names.size > traefikNamesMax) throw new Refusal(400, `name at most ${traefikNamesMax} services in ?service=`);
  const asked = [...names].map((name) => new AskedName(context, name, registry));
  await Promise.all(asked.map((each) => each.prepare()));
  // Traefik has the name of Go's library. A person who looks with curl must not delay drains.
  const isTraefik = /^(?:Go-http-client|Traefik)/i.test(context.get('user-agent'));
  const label = first(context.query.client) || (isTraefik ? 'Traefik' : undefined);
  const client = label === undefined ? undefined : pollingClient(parts, context, label, named.join());
  if (client !== undefined) {
    const nowMs = clock.monotonicMs();
    client.expectWithin(
      Math.min(traefikPauseMs.max, Math.max(traefikPauseMs.min, 3 * (nowMs - (client.askedMs ?? nowMs)))),
    );
    client.askedMs = nowMs;
    client.accept();
  }
  const deliveries = asked.map((each) => {
    const resolution = each.look();
    if (client !== undefined && named.length > 0) each.count('traefik', resolution);
    if (resolution.kind !== 'unavailable') return each.delivery(resolution);
    // One name that depends on an unreachable datacenter must not hold back the changes of the others.
    const isFar = resolution.obstacle.datacenter !== undefined && each.query.datacenter === undefined;
    const delivery = client?.lastOf(each.name) ?? (isFar ? each.delivery(undefined) : undefined);
    if (delivery === undefined) throw refusalFor(resolution.obstacle, registry.resolver);
    return delivery;
  });
  const best = deliveries.map((it) => ({ ...it, allotments: it.allotments.filter(({ priority }) => priority === 0) }));
  client?.offer(best);
  return best;
}

async function visibleServices(context: Context, registry: RegistryReader): Promise<string[]> {
  const catalog = await registry.current();
  const { may } = callerOf(context).view();
  const labels = Array.from(catalog.services(), ({ name }) => labelOfService(name));
  return labels.filter((label) => registeredNames(catalog, label).some((name) => may(toRead('service', name)))).sort();
}

/** Only services, to which the operator's routers refer as `web@http`. Traefik has no priorities. */
function traefikConfiguration(deliveries: readonly Delivery[], { resolver }: RegistryReader): object {
  const urlOf = (instance: Instance): string => {
    const protocol = namedProtocol(instance) ?? resolver.rules.of(labelOfService(instance.service)).protocol ?? '';
    const scheme = ['grpc', 'h2c', 'http2'].includes(protocol) ? 'h2c' : protocol === 'https' ? 'https' : 'http';
    return `${scheme}://${formatHostPort({ host: instance.address, port: instance.port })}`;
  };
  const services = deliveries.map(({ allotments, name }) => {
    const servers = allotments.map(({ instance, share }) => ({ url: urlOf(instance), weight: weightOfShare(share) }));
    // Traefik refuses a load balancer that has no setting and no server.
    return [name, { loadBalancer: { passHostHeader: true, servers } }];
  });
  return services.length === 0 ? {} : { http: { services: Object.fromEntries(services) } };
}

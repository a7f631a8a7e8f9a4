// The route for Traefik's HTTP provider: services with weighted servers, in the format of its dynamic configuration.

import type { Context } from 'koa';
import { toRead, toReadAny } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import { registeredNames } from '../../access/acl/sight.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { Target } from '../../registry/direct/direct-list.ts';
import { namedProtocol } from '../../registry/records/instances/named-ports.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { weightOfShare } from '../../registry/resolve/allotments.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { callerOf } from '../requests/caller.ts';
import { datacenterIn, refusalFor } from '../requests/other-datacenters.ts';
import { AskedName, type NameSources } from './asked-name.ts';
import { type Delivery, labelOf, type PollingClient, type PollingClients } from './polling-clients.ts';

/** Traefik counts as silent when it has missed three polls, within these bounds. */
const traefikPauseMs = { min: 20_000, max: 600_000 } as const;
/** In all names of one request together. */
const instancesMax = 50_000;
const sliceMs = 5;

interface TraefikParts extends NameSources {
  readonly clients: PollingClients;
  readonly clock: Clock;
}

export function addTraefikRoute(router: Routes, parts: TraefikParts): void {
  router.get('/v1/rollcall/traefik', reads('per row'), async (context) => {
    setJsonBody(context, traefikConfiguration(await deliveriesForTraefik(context, parts), parts.registry));
  });
}

/** Traefik keeps its configuration if a poll fails. Its next poll shows that it has got the last answer. */
async function deliveriesForTraefik(context: Context, parts: TraefikParts): Promise<Delivery[]> {
  const { clients, clock, registry } = parts;
  const named = [context.query.service ?? []].flat().flatMap((text) => text.split(','));
  const label = labelOf(context);
  const asker = label === undefined ? undefined : { label, subject: named.join() };
  const earlier = asker && clients.known(context, asker);
  if (earlier !== undefined) notePoll(earlier, clock);
  const names = new Set(named.length > 0 ? named : await visibleServices(context, registry));
  const asked = [...names].map((name) => new AskedName(context, name, parts));
  let size = 0;
  await eachInSlices(asked, clock, async (each) => {
    const more = await each.prepare(earlier?.lastOf(each.name) !== undefined);
    size += more;
    if (size > instancesMax)
      throw new Refusal(400, `these services have more than ${instancesMax} instances; name fewer in ?service=`);
    await each.settle();
  });
  const client = asker && clients.of(context, asker);
  if (client !== undefined && client !== earlier) notePoll(client, clock);
  const deliveryOf = (each: AskedName): Delivery => {
    const resolution = each.look();
    if (client !== undefined && named.length > 0) each.count('traefik', resolution);
    if (resolution.kind !== 'unavailable') return each.delivery(resolution);
    // One name that depends on an unreachable datacenter or name server must not hold back the changes of the others.
    const { cause, datacenter } = resolution.obstacle;
    const isFar = cause === 'unresolved' || (datacenter !== undefined && !datacenterIn(context.query));
    const delivery = client?.lastOf(each.name) ?? (isFar && cause !== 'unknown' ? each.delivery(undefined) : undefined);
    if (delivery === undefined) throw refusalFor(resolution.obstacle, registry.resolver);
    return delivery;
  };
  const deliveries = await eachInSlices(asked, clock, async (each) => {
    const { targets, ...rest } = deliveryOf(each);
    return { ...rest, targets: targets.filter(({ priority }) => priority === 0) };
  });
  client?.offer(deliveries);
  return deliveries;
}

/** Like `Promise.all` of `map`, but the other work of the host gets a turn every few milliseconds. The first failure ends it. */
async function eachInSlices<Item, Result>(
  items: readonly Item[],
  clock: Clock,
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Promise<Result>[] = [];
  let [endMs, hasFailed] = [clock.monotonicMs() + sliceMs, false];
  for (const item of items) {
    const isSliceOver = clock.monotonicMs() > endMs;
    // Even without a pause, this lets the work on earlier items advance, so that it counts for this slice.
    await (isSliceOver && sleep(clock, 0));
    if (isSliceOver) endMs = clock.monotonicMs() + sliceMs;
    if (hasFailed) break;
    results.push(work(item));
    results.at(-1)!.catch(() => (hasFailed = true));
  }
  return Promise.all(results);
}

function notePoll(client: PollingClient, clock: Clock): void {
  const nowMs = clock.monotonicMs();
  const intervalMs = nowMs - (client.askedMs ?? nowMs);
  client.expectWithin(Math.min(traefikPauseMs.max, Math.max(traefikPauseMs.min, 3 * intervalMs)));
  client.askedMs = nowMs;
  client.accept();
}

async function visibleServices(context: Context, registry: RegistryReader): Promise<string[]> {
  const catalog = await registry.current();
  // A forgotten token must not empty Traefik's configuration.
  callerOf(context).permit(toReadAny('service'), toReadAny('node'));
  const { isEnforced, may } = callerOf(context).view();
  const services = [...catalog.services(), ...catalog.departures.services()].map(({ label }) => label);
  const isVisible = (label: string): boolean =>
    !isEnforced ||
    registeredNames(catalog, registry.resolver.serviceOf(label)).some((name) => may(toRead('service', name)));
  return [...services, ...catalog.routing.aliases.keys()].filter(isVisible).sort();
}

/** Only services, to which the operator's routers refer as `web@http`. Traefik has no priorities. */
function traefikConfiguration(deliveries: readonly Delivery[], { resolver }: RegistryReader): object {
  const urlOf = ({ address, instance }: Target): string => {
    const protocol = namedProtocol(instance) ?? resolver.rules.of(labelOfService(instance.service)).protocol ?? '';
    const scheme = ['grpc', 'h2c', 'http2'].includes(protocol) ? 'h2c' : protocol === 'https' ? 'https' : 'http';
    // Traefik verifies the certificate of a server by the name in its URL.
    return `${scheme}://${formatHostPort({ host: scheme === 'https' ? instance.address : address, port: instance.port })}`;
  };
  const services = deliveries.map(({ name, targets }) => {
    const servers = targets.map((target) => ({ url: urlOf(target), weight: weightOfShare(target.share) }));
    // Traefik refuses a load balancer that has no setting and no server.
    return [name, { loadBalancer: { passHostHeader: true, servers } }];
  });
  return services.length === 0 ? {} : { http: { services: Object.fromEntries(services) } };
}

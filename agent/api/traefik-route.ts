// The route for Traefik's HTTP provider: services with weighted servers, in the format of its dynamic configuration.

import type { Context } from 'koa';
import { toRead, toReadAny } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import { registeredNames } from '../../access/acl/sight.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { namedProtocol } from '../../registry/records/instances/named-ports.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { weightOfShare } from '../../registry/resolve/allotments.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { callerOf } from '../requests/caller.ts';
import { refusalFor } from '../requests/other-datacenters.ts';
import { first } from '../requests/read-query.ts';
import { AskedName } from './asked-name.ts';
import type { Delivery, PollingClient, PollingClients } from './polling-clients.ts';

/** Traefik counts as silent when it has missed three polls, within these bounds. */
const traefikPauseMs = { min: 20_000, max: 600_000 } as const;
const traefikNamesMax = 1_000;

interface TraefikParts {
  readonly registry: RegistryReader;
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
  // Traefik has the name of Go's library. A person who looks with curl must not delay drains.
  const isTraefik = /^(?:Go-http-client|Traefik)/i.test(context.get('user-agent'));
  const label = first(context.query.client) || (isTraefik ? 'Traefik' : undefined);
  const asker = label === undefined ? undefined : { label, subject: named.join() };
  const earlier = asker && clients.known(context, asker);
  if (earlier !== undefined) notePoll(earlier, clock);
  const names = new Set(named.length > 0 ? named : await visibleServices(context, registry));
  if (names.size > traefikNamesMax) throw new Refusal(400, `name at most ${traefikNamesMax} services in ?service=`);
  const asked = [...names].map((name) => new AskedName(context, name, registry));
  await Promise.all(asked.map((each) => each.prepare()));
  const client = asker && clients.of(context, asker);
  if (client !== undefined && client !== earlier) notePoll(client, clock);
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

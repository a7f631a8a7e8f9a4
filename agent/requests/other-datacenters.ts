// Which requests may name another datacenter (`?dc=`), and what the others get. Clients match the
// beginning of Consul's two texts for an unknown and an unreachable one.

import type { Obstacle } from '../../registry/catalog/source.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { obstacleText } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { Refusal } from '../refusal.ts';
import { first, type QueryFields } from './read-query.ts';

/**
 * The agent answers the first three for itself, whatever the datacenter: clients that have one in
 * their configuration send it with every request. The reads of the catalog and
 * prepared queries look at it themselves.
 */
const takesAnyDatacenter =
  /^\/v1\/(?:agent\/|event\/list|catalog\/datacenters|rollcall\/(?:registry|resolve|copy|traefik)|health\/|catalog\/(?!register|deregister)|query\/.*\/(?:execute|explain)\/?$)/i;

export interface KnownDatacenters {
  /** The datacenter of this agent. */
  readonly datacenter: string;
  readonly registry: { otherDatacenters(): Promise<readonly string[]> };
}

/** As in Consul, an empty `?dc=` leaves the choice to `?datacenter=`. */
export function datacenterIn({ dc, datacenter }: QueryFields): string | undefined {
  return first(dc) || first(datacenter);
}

/** The datacenter that a client names; undefined if that is our own. */
export function otherDatacenter(wanted: string | readonly string[] | undefined, own: string): string | undefined {
  const name = first(wanted) ?? '';
  return name === '' || name === own ? undefined : name;
}

/** Undefined if the request may go on. Otherwise rejects with a Refusal. */
export function refuseOtherDatacenter(
  path: string,
  wanted: string | readonly string[] | undefined,
  { datacenter, registry }: KnownDatacenters,
): Promise<never> | undefined {
  const name = otherDatacenter(wanted, datacenter);
  if (name === undefined || takesAnyDatacenter.test(path)) return undefined;
  return registry.otherDatacenters().then((others) => {
    if (!others.includes(name)) throw noPathTo(name, [datacenter, ...others]);
    throw new Refusal(
      400,
      `only the catalog, the health and the results of queries of ${name} can be read from here: ask an agent there`,
    );
  });
}

/** `known` begins with our own. */
function noPathTo(name: string, [own, ...others]: readonly string[]): Refusal {
  const known = others.length === 0 ? 'its only one' : `and knows ${others.join(', ')}`;
  return new Refusal(500, `No path to datacenter: this cluster is ${own}, ${known}, not ${quoted(name)}`);
}

/** Why a read of the registry has no answer. */
export function refusalFor(obstacle: Obstacle, { home, others }: Pick<Resolver, 'home' | 'others'>): Refusal {
  const { cause, datacenter, problem } = obstacle;
  if (cause === 'unknown') return noPathTo(datacenter!, [home.datacenter, ...others]);
  if (['undecided', 'unregistered', 'unresolved'].includes(cause)) return new Refusal(500, obstacleText(obstacle));
  if (datacenter !== undefined) {
    return new Refusal(
      500,
      `Remote DC has no server currently reachable: ${datacenter}: ${problem ?? 'no answer yet'}`,
    );
  }
  const advice = /permission denied/.test(problem ?? '') ? '; "rollcall auth setup" lets every agent read it' : '';
  return new Refusal(500, `the agent cannot read the registry: ${problem ?? 'it has not arrived yet'}${advice}`);
}

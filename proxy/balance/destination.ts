// Where a route or a request leads, as a question to the resolver, and why there may be no instance
// for it. Pure.

import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Obstacle } from '../../registry/catalog/source.ts';
import { executionOf } from '../../registry/queries/execution.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import type { ServiceName } from '../../registry/records/names/service-name.ts';
import { selectorOf } from '../../registry/resolve/name-selector.ts';
import type { Known, Query, Resolution, Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { narrowed, type Selector } from '../../registry/resolve/selector.ts';

export interface Destination extends ServiceName {
  /** The service that a route says its clients are. */
  readonly caller?: string | undefined;
}

/** Why there is no instance for a client. */
export type Absence =
  /** The resolver cannot know. */
  | Obstacle
  /** The name means no prepared query. */
  | 'no query'
  /** No such service, or no instance with this tag or named port. */
  | 'not registered'
  /** There are instances, but none is passing. */
  | 'not passing'
  /** The split of the service hides all instances that are passing. */
  | 'hidden by the split'
  /** There are passing instances, but they were registered without a port. */
  | 'no port'
  /** All passing instances have been tried. */
  | 'unreachable';

/** Routes and the names of the HTTP port keep their destinations, so each is translated once. */
const translations = new WeakMap<Destination, Translation>();

interface Translation {
  readonly query: Query;
  /** The latest answer that has found instances. Like a cached answer of DNS, it is good while the versions stay. */
  found?: Located & { readonly resolver: Resolver; readonly dependsOn: Versioned; readonly versions: number };
}

export interface Located {
  /** Undefined if there is no such prepared query. */
  readonly resolution: Resolution | undefined;
  /** What was resolved. Undefined while a prepared query is unknown. */
  readonly query?: Query | undefined;
  /** The node whose instances are preferred, in lower case. */
  readonly near?: string | undefined;
}

export function locate(resolver: Resolver, destination: Destination, mayWait: boolean): Located {
  if (!destination.isQuery) return locateService(resolver, destination, mayWait);
  const { datacenter = resolver.home.datacenter, service: name } = destination;
  const listing = resolver.list('routing', datacenter, mayWait);
  if (listing.kind !== 'found') return { resolution: listing };
  const execution = executionOf(resolver, { catalog: listing.catalog, datacenter, name });
  const query = execution && { ...execution.question, selector: within(execution.question.selector, destination) };
  return { query, resolution: query && resolver.resolve(query, mayWait), near: execution?.near };
}

/** A prepared query gets a tag only from a header, and a port from the number that was dialed. */
function within(selector: Selector, destination: Destination): Selector {
  const { tag } = destination;
  if (tag === undefined) return selectorOf(destination, selector);
  const label = dnsLabel(tag);
  const tagged = narrowed(selector, `tag ${label}`, ({ tags }) => tags.some((each) => dnsLabel(each) === label));
  return selectorOf(destination, { ...tagged, follows: undefined });
}

function locateService(resolver: Resolver, destination: Destination, mayWait: boolean): Located {
  const translation = translations.get(destination) ?? translate(destination);
  const { found, query } = translation;
  if (found?.resolver === resolver && found.versions === versionsOf(resolver, found.dependsOn)) return found;
  const resolution = resolver.resolve(query, mayWait);
  // An answer that was not allowed to wait may be one that others should wait for.
  const dependsOn =
    mayWait && resolution.kind === 'found' && isOnlyAtHome(resolution) ? resolution.dependsOn : undefined;
  if (dependsOn === undefined) return { query, resolution };
  translation.found = { query, resolution, resolver, dependsOn, versions: versionsOf(resolver, dependsOn) };
  return translation.found;
}

function isOnlyAtHome({ tiers }: Known): boolean {
  return tiers.every(({ place }) => place.isHome);
}

/** The balancer also uses the instances that an answer leaves out, so any change of the catalog counts. */
function versionsOf({ status, version }: Resolver, dependsOn: Versioned): number {
  return version + status.catalog.version + dependsOn.version;
}

function translate(destination: Destination): Translation {
  const { datacenter, service } = destination;
  const translation = { query: { service, datacenter, selector: selectorOf(destination) } };
  translations.set(destination, translation);
  return translation;
}

export function absenceOf(resolution: Known | Unavailable | undefined): Absence {
  if (resolution === undefined) return 'no query';
  if (resolution.kind === 'unavailable') return resolution.obstacle;
  const { selection } = resolution.tier;
  const { serving, size, split, traits } = selection;
  if (resolution.kind === 'found') return serving.length === traits.withoutPort ? 'no port' : 'unreachable';
  if (size === 0) return 'not registered';
  const hides = split !== undefined && [...selection.members()].some(({ instance }) => instance.status === 'passing');
  return hides ? 'hidden by the split' : 'not passing';
}

/** A word for logs. */
export function causeOf(absence: Absence): string {
  if (typeof absence === 'string') return absence;
  if (absence.cause === 'unknown') return 'unknown datacenter';
  if (absence.datacenter !== undefined) return 'datacenter unavailable';
  return absence.cause === 'unread' ? 'loading' : absence.cause;
}

// Where a route or a request leads, as a question to the resolver, and why there may be no instance
// for it. Pure.

import type { Obstacle } from '../../registry/catalog/source.ts';
import { dnsLabel } from '../../registry/model/dns-label.ts';
import { executionOf } from '../../registry/queries/execution.ts';
import type { Known, Query, Resolution, Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { atPortNamed, byId, byTag } from '../../registry/resolve/selector.ts';
import type { VirtualName } from '../../registry/virtual/virtual-name.ts';

export interface Destination extends VirtualName {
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
  /** There are passing instances, but they were registered without a port. */
  | 'no port'
  /** All passing instances have been tried. */
  | 'unreachable';

/** Routes and the names of the HTTP port keep their destinations, so each is translated once. */
const queries = new WeakMap<Destination, Query>();

export interface Located {
  /** Undefined if there is no such prepared query. */
  readonly resolution: Resolution | undefined;
  /** What was resolved. Undefined while a prepared query is unknown. */
  readonly query?: Query | undefined;
  /** The node whose instances are preferred, in lower case. */
  readonly near?: string | undefined;
}

export function locate(resolver: Resolver, destination: Destination, mayWait: boolean): Located {
  if (!destination.isQuery) {
    const query = queryOf(destination);
    return { query, resolution: resolver.resolve(query, mayWait) };
  }
  const { datacenter = resolver.home.datacenter, service: name } = destination;
  const listing = resolver.list('routing', datacenter, mayWait);
  if (listing.kind !== 'found') return { resolution: listing };
  const execution = executionOf(resolver, { catalog: listing.catalog, datacenter, name });
  const { question } = execution ?? {};
  const { portName } = destination;
  const query = question && portName ? { ...question, selector: atPortNamed(question.selector, portName) } : question;
  return { query, resolution: query && resolver.resolve(query, mayWait), near: execution?.near };
}

function queryOf(destination: Destination): Query {
  let query = queries.get(destination);
  if (query === undefined) {
    const { datacenter, id, portName, service, tag } = destination;
    const selector = id === undefined ? byTag(tag) : byId(dnsLabel(id));
    query = { service, datacenter, selector: atPortNamed(selector, portName) };
    queries.set(destination, query);
  }
  return query;
}

export function absenceOf(resolution: Known | Unavailable | undefined): Absence {
  if (resolution === undefined) return 'no query';
  if (resolution.kind === 'unavailable') return resolution.obstacle;
  const { serving, size, traits } = resolution.tier.selection;
  if (resolution.kind === 'absent') return size === 0 ? 'not registered' : 'not passing';
  return serving.length === traits.withoutPort ? 'no port' : 'unreachable';
}

/** A word for logs. */
export function causeOf(absence: Absence): string {
  if (typeof absence === 'string') return absence;
  if (absence.cause === 'unknown') return 'unknown datacenter';
  if (absence.datacenter !== undefined) return 'datacenter unavailable';
  return absence.cause === 'unread' ? 'loading' : absence.cause;
}

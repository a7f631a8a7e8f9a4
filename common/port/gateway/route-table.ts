// Maps paths to calls: turns the `methods` table into routes with their JSON mappings, under the
// current prefix and the two that older guides and clients use (etcd 3.3 `/v3beta`, etcd 3.2
// `/v3alpha`).

import { type MethodName, methods, type Service } from '../../wire/api/generated/service.ts';
import { type JsonMapping, jsonMapping, messageTypeOf } from '../../wire/api/json.ts';
import type { Method } from '../../wire/api/method.ts';
import type { MethodStats } from '../../wire/grpc/method-stats.ts';
import type { StreamHandler, UnaryHandler } from '../../wire/grpc/route.ts';

interface RouteBase {
  readonly method: Method;
  readonly stats: MethodStats;
  readonly request: JsonMapping<unknown>;
  readonly response: JsonMapping<unknown>;
}

export interface GatewayUnaryRoute extends RouteBase {
  readonly streams: false;
  readonly handler: UnaryHandler;
}

/** The request, the response or both are streams. */
export interface GatewayStreamRoute extends RouteBase {
  readonly streams: true;
  readonly handler: StreamHandler;
}

export type GatewayRoute = GatewayUnaryRoute | GatewayStreamRoute;

const prefix = '/v3/';
const olderPrefixes = ['/v3beta/', '/v3alpha/'] as const;

/** Routes to a service's calls, by exact path. */
export function routeTable(
  service: Service,
  stats: (method: Method) => MethodStats,
): ReadonlyMap<string, GatewayRoute> {
  const routes = new Map<string, GatewayRoute>();
  for (const method of Object.values<Method>(methods)) {
    const route = routeTo(service, method, stats(method));
    for (const path of method.httpPaths) {
      routes.set(path, route);
      if (!path.startsWith(prefix)) continue;
      for (const older of olderPrefixes) routes.set(older + path.slice(prefix.length), route);
    }
  }
  return routes;
}

function routeTo(service: Service, method: Method, stats: MethodStats): GatewayRoute {
  const base = {
    method,
    stats,
    request: jsonMapping(messageTypeOf(method.request)),
    response: jsonMapping(messageTypeOf(method.response)),
  };
  // The table says which kind each method is, but its rows have lost their types.
  const handler: unknown = service[method.name as MethodName].bind(service);
  return method.requestStream || method.responseStream
    ? { ...base, streams: true, handler: handler as StreamHandler }
    : { ...base, streams: false, handler: handler as UnaryHandler };
}

/** The path of a request target, without its query. */
export function pathOf(target: string): string {
  const query = target.indexOf('?');
  return query < 0 ? target : target.slice(0, query);
}

/**
 * RFC 9112 section 3.2.2: a target may start with a scheme and an authority, as clients of HTTP
 * proxies send it.
 */
export function originForm(target: string): string {
  if (target.startsWith('/')) return target;
  const authority = /^[a-z][a-z0-9+.-]*:\/\/[^/?]*/i.exec(target);
  if (authority === null) return target;
  const rest = target.slice(authority[0].length);
  return rest.startsWith('/') ? rest : `/${rest}`;
}

// Reads the values of `rollcall run --uses`, and names the variables that the command gets for them. Pure.
//
//     prices          PRICES_URL, PRICES_HOST and PRICES_PORT
//     DB=primary.db   DB_URL, DB_HOST and DB_PORT

import type { HostPort } from '../../common/config/host-port.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import {
  formatServiceName,
  parseServiceName,
  type ServiceName,
  usualDomains,
} from '../../registry/records/names/service-name.ts';

/** Each takes a port, and a connection to the agent. */
const usesMax = 64;

export interface UsedName {
  /** The beginning of its variables, without the underscore. */
  readonly prefix: string;
  readonly name: ServiceName;
}

/** Throws a UsageError. */
export function readUsedNames(texts: readonly string[]): UsedName[] {
  if (texts.length > usesMax) throw new UsageError(`--uses: at most ${usesMax} services are possible`);
  const all = texts.map(readUsedName);
  const twice = all.find(({ prefix }, at) => all.findIndex((other) => other.prefix === prefix) < at);
  if (twice === undefined) return all;
  throw new UsageError(`--uses: two services would set ${twice.prefix}_URL; give one as NAME=SERVICE`);
}

function readUsedName(text: string): UsedName {
  const equals = text.indexOf('=');
  const name = parseServiceName(text.slice(equals + 1), usualDomains);
  if (typeof name === 'string') throw new UsageError(`--uses: ${name}`);
  if (name.isQuery) throw new UsageError('--uses: a prepared query is not possible; name its service');
  const prefix = equals < 0 ? formatServiceName(name).toUpperCase().replace(/\W/g, '_') : text.slice(0, equals);
  if (/^[A-Za-z_]\w*$/.test(prefix)) return { prefix, name };
  throw new UsageError(`--uses: no variable can begin with ${quoted(prefix)}; give NAME=SERVICE, as in DB=primary.db`);
}

/** The URL has the scheme http for every protocol, because the service need not be registered yet. */
export function usedVariables(prefix: string, { host, port }: HostPort): Record<string, string> {
  return { [`${prefix}_URL`]: `http://${host}:${port}`, [`${prefix}_HOST`]: host, [`${prefix}_PORT`]: String(port) };
}

/** Python and curl would send requests for loopback to the proxy of a company. */
export function withoutHttpProxy(env: Readonly<NodeJS.Dict<string>>, host: string): Record<string, string> {
  if (!(env.http_proxy || env.HTTP_PROXY || env.all_proxy || env.ALL_PROXY)) return {};
  const add = (list = ''): string => (list === '*' ? list : [list, host].filter(Boolean).join());
  return { no_proxy: add(env.no_proxy ?? env.NO_PROXY), NO_PROXY: add(env.NO_PROXY ?? env.no_proxy) };
}

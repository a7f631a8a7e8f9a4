// Peer URLs by member name, in the format of --initial-cluster and discovery services:
// `a=http://h:1,a=http://h:2,b=…`. The checks and messages are etcd's (client/pkg/types: URLsMap,
// URLs); each message names the faulty entry.

import { formatHostPort, parseHostPort } from '../../common/config/host-port.ts';
import { formatUnixUrl, parseUnixUrl } from '../../common/config/unix-url.ts';
import { UsageError } from '../../common/runtime/role.ts';

/** Sorted URLs by name. */
export type UrlsMap = ReadonlyMap<string, readonly string[]>;

/** Limit for entries; no real cluster has more. */
const entriesMax = 1_000;

/** `origin` says where the text comes from, for errors: `--initial-cluster`. Throws UsageError. */
export function parseUrlsMap(text: string, origin: string): UrlsMap {
  const entries = text.split(',').filter((entry) => entry.trim() !== '');
  if (entries.length > entriesMax) throw new UsageError(`${origin}: more than ${entriesMax} entries`);
  const members = new Map<string, string[]>();
  for (const entry of entries) {
    const equals = entry.indexOf('=');
    // Without an equals sign, etcd takes the whole entry for a name, whose URL then has no scheme.
    const name = (equals < 0 ? entry : entry.slice(0, equals)).trim();
    if (name === '') throw new UsageError(`${origin}: "${entry}": expected name=URL`);
    const url = parsePeerUrl(equals < 0 ? '' : entry.slice(equals + 1).trim(), `${origin}: "${entry}"`);
    members.getOrInsert(name, []).push(url);
  }
  for (const urls of members.values()) urls.sort();
  return members;
}

/**
 * The URL in the form used to compute member ids: without a trailing slash. Throws a UsageError
 * that begins with `origin`.
 */
export function parsePeerUrl(text: string, origin: string): string {
  const unix = parseUnixUrl(text);
  if (typeof unix === 'string') throw new UsageError(`${origin}: expected ${unix}: ${text}`);
  if (unix !== undefined) return formatUnixUrl(unix);
  const match = /^([a-z][a-z0-9+.-]*):\/\/([^/?#]*)(.*)$/is.exec(text);
  const scheme = match?.[1]?.toLowerCase();
  if (scheme !== 'http' && scheme !== 'https') {
    throw new UsageError(`${origin}: URL scheme must be http, https, unix, or unixs: ${text}`);
  }
  const address = parseHostPort(match![2]!);
  if (address === undefined || address.host === '') {
    throw new UsageError(`${origin}: URL address does not have the form "host:port": ${text}`);
  }
  if (match![3] !== '' && match![3] !== '/') throw new UsageError(`${origin}: URL must not contain a path: ${text}`);
  return `${scheme}://${formatHostPort(address)}`;
}

/** Formatted as in etcd: one `name=url` per URL, sorted. */
export function formatUrlsMap(map: UrlsMap): string {
  return [...map]
    .flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`))
    .sort()
    .join(',');
}

export function hasDuplicateUrl(map: UrlsMap): boolean {
  const urls = [...map.values()].flat();
  return new Set(urls).size < urls.length;
}

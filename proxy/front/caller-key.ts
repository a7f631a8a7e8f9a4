// Tells which calls may share a watch, a keepalive stream or a cached range: those with the same
// credentials. The cluster has then decided about all of them when it decided about one.

import { proxyPathName } from '../../common/wire/api/proxy-path.ts';

/** `hasleader` is for streams only: it decides what happens when the cluster loses its leader. */
const names = ['token', 'authorization', proxyPathName, 'hasleader'] as const;

/**
 * Equal for calls with equal credentials and an equal path through proxies (otherwise a loop would
 * not be detected). Empty for calls with neither.
 */
export function callerKey(metadata: ReadonlyMap<string, string>): string {
  let key = '';
  // Values are header fields, so none contains a line break.
  for (const name of names) {
    const value = metadata.get(name);
    if (value !== undefined) key += `${name}: ${value}\n`;
  }
  return key;
}

/**
 * Identifies a range. The length separates the first key from the end, whatever bytes they have.
 */
export function rangeName(key: Buffer, rangeEnd: Buffer): string {
  return `${key.length} ${key.toString('latin1')}${rangeEnd.toString('latin1')}`;
}

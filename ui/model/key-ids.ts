// Keys as the page passes them around: in base64url, because they may have any bytes. People name
// an entry of Consul's KV without the prefix that it has in the store.

import { nameText } from '../../dashboard/key-name.ts';
import { bytesOfLatin1, latin1Of } from './key-content.ts';

const entriesPrefix = '/rollcall-kv/data/';

export function keyId(name: string, isEntry: boolean): string {
  const bytes = new TextEncoder().encode(isEntry ? entriesPrefix + name : name);
  return btoa(latin1Of(bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** One character for each byte. Empty if `id` is not base64url: a link may have been cut off. */
function storedName(id: string): string {
  try {
    return atob(id.replaceAll('-', '+').replaceAll('_', '/'));
  } catch {
    return '';
  }
}

export function isKeyId(text: string): boolean {
  return /^[\w-]+$/.test(text) && storedName(text) !== '';
}

export function isWithin(id: string, folder: string): boolean {
  return storedName(id).startsWith(storedName(folder));
}

export function keyName(id: string): string {
  const name = storedName(id);
  const own = name.startsWith(entriesPrefix) ? name.slice(entriesPrefix.length) : '';
  return nameText(bytesOfLatin1(own || name));
}

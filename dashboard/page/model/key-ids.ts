// Keys as the page passes them around: in base64url, because they may have any bytes. People name
// an entry of Consul's KV without the prefix that it has in the store.

import { attempt } from '../../../common/runtime/attempt.ts';
import { nameText } from '../../keys/key-name.ts';
import { bytesOfLatin1, latin1Of } from './key-content.ts';

const entriesPrefix = '/rollcall-kv/data/';

export const entriesFolder: string = keyId('', true);
/** In the address, it comes before the id of a chosen folder. No id has a dot. */
export const folderItem = '.folder.';
/** The form for a new key. The id of a draft that gets another name may follow. */
export const newItem = '.new.';

export function keyId(name: string, isEntry: boolean): string {
  const bytes = new TextEncoder().encode(isEntry ? entriesPrefix + name : name);
  return btoa(latin1Of(bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** One character for each byte. Empty if `id` is not base64url: a link may have been cut off. */
function storedName(id: string): string {
  return attempt(() => atob(id.replaceAll('-', '+').replaceAll('_', '/'))) ?? '';
}

export function isKeyId(text: string): boolean {
  return /^[\w-]+$/.test(text) && storedName(text) !== '';
}

export function isWithin(id: string, folder: string): boolean {
  return storedName(id).startsWith(storedName(folder));
}

/** The name that people use, or what follows the folder `below`. */
export function nameBytes(id: string, below?: string): Uint8Array {
  const name = storedName(id);
  if (below !== undefined) return bytesOfLatin1(name.slice(storedName(below).length));
  const own = name.startsWith(entriesPrefix) ? name.slice(entriesPrefix.length) : '';
  return bytesOfLatin1(own || name);
}

/** For the names of files. The page shows a name with `KeyName`. */
export function keyName(id: string): string {
  return nameText(nameBytes(id));
}

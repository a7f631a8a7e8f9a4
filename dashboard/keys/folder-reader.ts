// Reads many keys for the page, one part for each request: a level of the tree, the results of a search,
// or the keys of a review. key-scan.ts keeps hidden keys out, and limits the calls.

import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { contentOf, type KeyAccess, type KeyRights } from '../../registry/kv/key-access.ts';
import { entryName, scopeOf } from '../../registry/records/key-owner.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { entriesMax, type FolderKey, type KeyEntry, type KeyLevel, type Part } from './folder-messages.ts';
import { nameText } from './key-name.ts';
import { type Scan, scanKeys } from './key-scan.ts';

/** The names that one request of a search compares. */
export const searchedMax = 25_000;
const folderKeysMax = 2_000;
/** A part ends after the key that exceeds it. */
const partBytesMax = 1024 * 1024;
/** Each may have the largest size. */
const valuesPerCall = 32;

type FolderRights = Pick<KeyRights, 'mayChange' | 'maySeeBelow' | 'sees'>;

/** A folder is listed if the client `sees` one of its keys. The arguments are those of a `Scan`. */
export async function readLevel(
  access: KeyAccess,
  prefix: Buffer,
  after: Buffer,
  sees: (key: Buffer) => boolean = () => true,
  maySeeBelow: (prefix: Buffer) => boolean = () => true,
): Promise<KeyLevel> {
  const entries: KeyEntry[] = [];
  const scan = { prefix, after, rights: { sees, maySeeBelow } };
  const rest = await scanKeys(access, scan, {
    keysPerCall: 100,
    folding: { from: prefix.length + 1, separator: '/' },
    isFull: () => entries.length === entriesMax,
    visit({ key }) {
      // `/rollcall/nodes/host-a` below nothing is in the folder `/rollcall/`.
      const end = key.indexOf('/', prefix.length + 1) + 1;
      const folder = end > 0 ? key.subarray(0, end) : undefined;
      entries.push(entryOf(folder ?? key, prefix.length, end > 0));
      return folder;
    },
  });
  return { entries, ...rest };
}

/** The keys whose names contain all words of `text`, in any case. A part may be empty and not the last. */
export async function searchKeys(access: KeyAccess, scan: Scan, text: string): Promise<KeyLevel> {
  const folded = (each: string): string => each.normalize().toLowerCase();
  const words = [...new Set(folded(text).split(/\s+/))];
  const nameStart = entryName(scan.prefix) === undefined ? 0 : kvRecords.prefix.length;
  const entries: KeyEntry[] = [];
  let searched = 0;
  const rest = await scanKeys(access, scan, {
    keysPerCall: 2_000,
    isFull: () => entries.length === entriesMax || searched === searchedMax,
    visit({ key }): undefined {
      searched++;
      const name = folded(key.toString('utf8', nameStart));
      if (words.every((word) => name.includes(word))) entries.push(entryOf(key, scan.prefix.length, false));
    },
  });
  return { entries, ...rest };
}

function entryOf(key: Buffer, start: number, isFolder: boolean): KeyEntry {
  const entry = { name: nameText(key.subarray(start)), key: key.toString('base64url'), isFolder };
  return scopeOf(key) === 'own' && entryName(key) === undefined ? { ...entry, isOwn: true } : entry;
}

/** A folder has either entries or plain keys. It never has Rollcall's own, whose values may be secret. */
function isInFolder(key: Buffer, { prefix }: Pick<Scan, 'prefix'>): boolean {
  const scope = entryName(prefix) === undefined ? 'plain' : 'entry';
  return scopeOf(key) === scope && prefix.equals(key.subarray(0, prefix.length));
}

/** The keys of a folder, at every depth. */
export async function readFolder(
  access: KeyAccess,
  scan: Scan & { readonly rights: FolderRights },
  needsValues: boolean,
): Promise<Part<FolderKey>> {
  const entries: FolderKey[] = [];
  let bytes = 0;
  const rights = { ...scan.rights, sees: (key: Buffer) => isInFolder(key, scan) && scan.rights.sees(key) };
  const ofFolder = { ...scan, rights };
  const rest = await scanKeys(access, ofFolder, {
    keysPerCall: needsValues ? valuesPerCall : folderKeysMax + 1,
    needsValues,
    isFull: () => entries.length === folderKeysMax || bytes > partBytesMax,
    visit(kv): undefined {
      bytes += kv.key.length + kv.value.length;
      entries.push(folderKey(kv, rights, needsValues));
    },
  });
  return { entries, ...rest };
}

/** The first of `keys` that fit into a part, with their values. A hidden key is not even read. */
export async function readNamed(
  access: KeyAccess,
  folder: { readonly prefix: Buffer; readonly rights: FolderRights },
  keys: readonly Buffer[],
): Promise<readonly FolderKey[]> {
  const { rights } = folder;
  const found: FolderKey[] = [];
  let bytes = 0;
  for (const key of keys) {
    const isSeen = isInFolder(key, folder) && rights.sees(key);
    const [kv] = isSeen ? (await access.service.range(RangeRequest.create({ key }), access.call())).kvs : [];
    if (kv !== undefined) found.push(folderKey(kv, rights, true));
    else found.push({ key: key.toString('base64url'), revision: 0, mayChange: isSeen && rights.mayChange(key) });
    bytes += kv?.value.length ?? 0;
    if (bytes > partBytesMax) break;
  }
  return found;
}

function folderKey(kv: KeyValue, rights: FolderRights, hasValue: boolean): FolderKey {
  const known = { key: kv.key.toString('base64url'), revision: kv.modRevision, mayChange: rights.mayChange(kv.key) };
  const { flags, value } = contentOf(kv);
  return hasValue ? { ...known, value: value.toString('base64'), flags: String(flags) } : known;
}

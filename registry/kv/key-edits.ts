// The records of who changed a key on a dashboard. Each is written in the transaction of its change,
// and so has its revision. The hash is that of the changed key, which may be long and have any bytes.
//
//     /rollcall-kv/edits/HASH/1767225600000-41   {"key":"L3Jv…","at":1767225600000,"by":"alice","verb":"changed"}

import { hash } from 'node:crypto';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { unless } from '../../common/wire/api/errors.ts';
import {
  type KeyValue,
  RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  type RequestOp,
} from '../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { scopeOf } from '../records/key-owner.ts';
import { editsMax, entryEditRecords, plainEditRecords } from '../records/kv/history-records.ts';
import type { KeyAccess } from './key-access.ts';
import type { KeyEdit } from './key-messages.ts';

const listedMax = 50;
/** More than one, because writers at the same time remove the same record. */
const removedMax = 16;

const prefixes = { entry: entryEditRecords.prefix, plain: plainEditRecords.prefix } as const;
export type EditedScope = keyof typeof prefixes;

export interface NewEdit extends Pick<KeyEdit, 'atMs' | 'by' | 'verb'> {
  readonly key: Buffer;
  readonly scope: EditedScope;
}

/** The operations that record a change, and make room for that. Rejects if the client may not read records. */
export async function recordOperations(
  { service, call }: KeyAccess,
  { atMs, by, key, scope, verb }: NewEdit,
): Promise<readonly RequestOp[]> {
  const oldest = { ...byRevision(prefixes[scope], 'ASCEND', removedMax), keysOnly: true };
  const { count, header, kvs } = await service.range(oldest, call());
  const own = `${prefixOfKey(scope, key)}${atMs}-${header?.revision}`;
  const excess = kvs.slice(0, Math.max(0, count + 1 - editsMax));
  const record = { key: key.toString('base64url'), at: atMs, by, verb };
  return [put(own, entryEditRecords.format(record)), ...excess.map((kv) => remove(kv.key))];
}

/** Newest first. */
export async function editsOfKey(access: KeyAccess, key: Buffer): Promise<readonly KeyEdit[]> {
  const scope = scopeOf(key);
  return scope === 'own' ? [] : readEdits(access, prefixOfKey(scope, key), listedMax);
}

/** The latest changes of the keys that the client `sees`, newest first. */
export async function latestEdits(
  access: KeyAccess,
  scopes: readonly EditedScope[],
  sees: (key: Buffer) => boolean,
): Promise<readonly KeyEdit[]> {
  const lists = await Promise.all(scopes.map((scope) => readEdits(access, prefixes[scope], editsMax)));
  return lists
    .flat()
    .filter(({ key }) => sees(Buffer.from(key, 'base64url')))
    .sort((a, b) => b.revision - a.revision)
    .slice(0, listedMax);
}

function prefixOfKey(scope: EditedScope, key: Buffer): string {
  return `${prefixes[scope]}${hash('sha256', key).slice(0, 32)}/`;
}

function byRevision(prefix: string, order: 'ASCEND' | 'DESCEND', limit: number): RangeRequest {
  const sorting = { sortTarget: RangeRequestSortTarget.MOD, sortOrder: RangeRequestSortOrder[order] };
  return RangeRequest.create({ ...prefixRange(prefix), ...sorting, limit });
}

/** None for a client that may not read them. */
async function readEdits({ service, call }: KeyAccess, prefix: string, limit: number): Promise<readonly KeyEdit[]> {
  const page = await unless(['permissionDenied'], () => service.range(byRevision(prefix, 'DESCEND', limit), call()));
  return page?.kvs.flatMap((kv) => parseEdit(kv) ?? []) ?? [];
}

/** Undefined if the value is not a record. */
function parseEdit({ value, modRevision }: KeyValue): KeyEdit | undefined {
  const edit = entryEditRecords.parse(value);
  if (edit === undefined) return undefined;
  const key = Buffer.from(edit.key, 'base64url').toString('base64url');
  return { key, revision: modRevision, atMs: edit.at, by: edit.by, verb: edit.verb };
}

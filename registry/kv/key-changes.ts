// Writes and deletes one key for the dashboard, if it still has the revision that the person saw. An
// entry of Consul's KV changes as by `?cas`: its flags and its lock stay. A plain key keeps its lease.

import type { KeyValue, RequestOp } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { isUnchanged, put, putWith, remove } from '../../common/wire/api/txn.ts';
import { entryName, scopeOf } from '../records/key-owner.ts';
import { storedValue } from '../records/kv/kv-entry.ts';
import { keyBytes, lockKey } from '../records/kv/kv-records.ts';
import { commitKeeping, isRefusedWrite } from './keep-values.ts';
import { contentOf, type KeyAccess } from './key-access.ts';
import { recordOperations } from './key-edits.ts';
import { storedAt, valueAt } from './key-history.ts';
import { type ChangeOutcome, entryBytesMax, type KeyEdit, newNameProblem } from './key-messages.ts';

export type KeyAction =
  /** `flags` replace those of an entry. A plain key has none. */
  | { readonly verb: 'save'; readonly value: Buffer; readonly flags?: bigint }
  | { readonly verb: 'delete' }
  | { readonly verb: 'put-back'; readonly readAt: number };

export interface KeyChange {
  readonly key: Buffer;
  /** That of the key as the person saw it; 0 if it did not exist. */
  readonly revision: number;
  readonly action: KeyAction;
  /** Who wants it. */
  readonly by: string;
  readonly nowMs: number;
}

interface Wanted {
  readonly value: Buffer;
  readonly flags: bigint;
}

/** Rejects with an ApiError. If that is a timeout or a lost connection, the key may have changed. */
export async function changeKey(access: KeyAccess, change: KeyChange): Promise<ChangeOutcome> {
  const { action, by, key, nowMs, revision } = change;
  const scope = scopeOf(key);
  if (scope === 'own') throw new ApiError(Status.PERMISSION_DENIED, "Rollcall's own keys are read-only");
  if (action.verb === 'save') refuseUnfit(change, action.value);
  const { kv } = await storedAt(access, key, 0);
  const now = kv && contentOf(kv);
  const wanted = await wantedBy(access, change, now?.flags);
  if (now && wanted ? wanted.flags === now.flags && wanted.value.equals(now.value) : now === wanted) return 'same';
  if ((kv?.modRevision ?? 0) !== revision) return 'conflict';
  const operations = wanted === undefined ? deletion(kv!) : [writing(key, kv, wanted)];
  const ending = kv === undefined ? [] : [{ kv, isDeleted: wanted === undefined }];
  const commit = async (record: readonly RequestOp[]): Promise<ChangeOutcome> => {
    const parts = { compare: [isUnchanged(key, revision)], success: [...operations, ...record] };
    const { isKept, response } = await commitKeeping(access, parts, ending, nowMs);
    if (!response.succeeded) return 'conflict';
    return isKept && record.length > 0 ? 'done' : 'unrecorded';
  };
  try {
    return await commit(await recordOperations(access, { key, scope, by, atMs: nowMs, verb: pastOf(change) }));
  } catch (error) {
    // A deletion is how an operator makes space.
    if (!isRefusedWrite(error)) throw error;
    return commit([]);
  }
}

function refuseUnfit({ key, revision }: KeyChange, value: Buffer): void {
  const name = entryName(key);
  const refuse = (message: string): never => {
    throw new ApiError(Status.INVALID_ARGUMENT, message);
  };
  if (name !== undefined && value.length > entryBytesMax) {
    refuse(`a value in Consul's KV has at most ${entryBytesMax} bytes, and this one has ${value.length}`);
  }
  const problem = revision === 0 ? newNameProblem(name ?? key.toString('latin1'), name !== undefined) : undefined;
  if (problem !== undefined) refuse(problem);
}

/** Undefined for a deletion. `flags` are those of the key, if it exists. */
async function wantedBy(
  access: KeyAccess,
  { action, key, nowMs }: KeyChange,
  flags?: bigint,
): Promise<Wanted | undefined> {
  if (action.verb === 'delete') return undefined;
  if (action.verb === 'save') {
    return { value: action.value, flags: scopeOf(key) === 'entry' ? (action.flags ?? flags ?? 0n) : 0n };
  }
  const earlier = contentOf(await valueAt(access, key, action.readAt, { nowMs }));
  return { value: earlier.value, flags: flags ?? earlier.flags };
}

function writing(key: Buffer, kv: KeyValue | undefined, { flags, value }: Wanted): RequestOp {
  const kept = kv === undefined ? { lockIndex: 0, holder: undefined } : contentOf(kv);
  const stored = scopeOf(key) === 'entry' ? storedValue({ ...kept, flags, value }) : value;
  return kv === undefined || kv.lease === 0n ? put(key, stored) : putWith({ key, value: stored, ignoreLease: true });
}

function deletion(kv: KeyValue): RequestOp[] {
  const { holder } = contentOf(kv);
  return [remove(kv.key), ...(holder ? [remove(keyBytes(lockKey(holder.session, entryName(kv.key)!)))] : [])];
}

function pastOf({ action, revision }: KeyChange): KeyEdit['verb'] {
  if (action.verb === 'save') return revision === 0 ? 'created' : 'changed';
  return action.verb === 'delete' ? 'deleted' : 'put back';
}

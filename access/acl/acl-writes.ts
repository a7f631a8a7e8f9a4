// Changes the ACLs in the cluster. A change is decided on a table, and is written only if nobody has
// changed any ACL since. So names stay unique without an index.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { type RequestOp, TxnRequest, type TxnResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import {
  type AclList,
  type AclRecords,
  aclKey,
  aclModeRecord,
  aclVersionRecord,
  tokenUseRecords,
} from '../../registry/records/access/acl-records.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import type { AclRow } from './acl-table.ts';

const timeoutMs = 10_000;

export type AclChange =
  | { [L in AclList]: { readonly list: L; readonly put: AclRecords[L] } }[AclList]
  | { readonly list: AclList; readonly remove: string }
  | { readonly mode: AclMode };

export interface AclWrite {
  /** The `revision` of the table. */
  readonly after: number;
  /** Its `lastMode`. */
  readonly lastMode: AclMode | undefined;
  /** At most 60, which happen together. */
  readonly changes: readonly AclChange[];
  /** The records that must still exist. A removal in a full store does not show in the table's revision. */
  readonly basis?: readonly Pick<AclRow, 'key' | 'modRevision'>[];
}

/** Resolves with the next revision, or with undefined if the table was outdated. Rejects with the error of the cluster. */
export async function writeAcls(
  service: Service,
  { after, basis = [], changes, lastMode }: AclWrite,
): Promise<number | undefined> {
  const compare = [
    isUnchanged(aclVersionRecord.key(), after),
    ...basis.map((row) => isUnchanged(row.key, row.modRevision)),
  ];
  const noted = changes.findLast((change) => 'mode' in change)?.mode ?? lastMode ?? '';
  const commit = async (...version: RequestOp[]): Promise<TxnResponse> => {
    const success = [...version, ...changes.flatMap(operationsOf)];
    return service.txn(TxnRequest.create({ compare, success }), outgoingCall({ timeoutMs }));
  };
  try {
    const { header, succeeded } = await commit(put(aclVersionRecord.key(), Buffer.from(noted)));
    return succeeded ? header!.revision : undefined;
  } catch (error) {
    // A revocation must not need room. So it leaves the version as it is.
    if (!isApiError(error, 'noSpace') || !changes.every((change) => 'remove' in change)) throw error;
    return (await commit()).succeeded ? after : undefined;
  }
}

function operationsOf(change: AclChange): readonly RequestOp[] {
  if ('mode' in change) return [put(aclModeRecord.key(), Buffer.from(change.mode))];
  if ('put' in change) {
    const value = JSON.stringify({ ...change.put, createRevision: undefined, modRevision: undefined });
    return [put(aclKey(change.list, change.put.id), Buffer.from(value))];
  }
  const use = change.list === 'tokens' ? [remove(tokenUseRecords.key(change.remove))] : [];
  return [remove(aclKey(change.list, change.remove)), ...use];
}

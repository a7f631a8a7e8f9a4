// Reads what the cluster knows about its ACLs, and about the processes that must enforce them.

import { AuthStatusRequest } from '../../common/wire/api/generated/messages.ts';
import { AclTable, aclRowOf } from '../../registry/acl/acl-table.ts';
import { aclPrefix, nodesPrefix, readersPrefix } from '../../registry/model/key-kinds.ts';
import type { ReaderRecord } from '../../registry/model/reader-record.ts';
import { parseReaderRecord } from '../../registry/model/reader-record.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';

export interface AclState {
  /** Empty if this user may not read the ACLs. */
  readonly table: AclTable;
  /** The nodes whose record has a lease, so that a process keeps it alive. */
  readonly liveNodes: readonly string[];
  readonly readers: readonly ReaderRecord[];
  /** Undefined if the cluster does not say, as etcd 3.4. */
  readonly hasAuthentication: boolean | undefined;
}

/** While ACLs are off, only `table` is read. */
export async function readAclState(session: Session): Promise<AclState> {
  const table = new AclTable((await readRowsIfAllowed(session, aclPrefix)).map(aclRowOf));
  if ((table.mode ?? 'off') === 'off') return { table, liveNodes: [], readers: [], hasAuthentication: undefined };
  const nodes = await readRowsIfAllowed(session, nodesPrefix());
  const readers = await readRowsIfAllowed(session, readersPrefix());
  const ask = async (): Promise<boolean> =>
    (await session.client.authStatus(AuthStatusRequest.create(), session.call())).enabled;
  return {
    table,
    liveNodes: nodes.filter(({ lease }) => lease !== 0n).map(({ key }) => key.toString().slice(nodesPrefix().length)),
    readers: readers.flatMap(({ value }) => parseReaderRecord(value) ?? []),
    // etcd 3.4 lacks this call.
    hasAuthentication: await ask().catch(() => undefined),
  };
}

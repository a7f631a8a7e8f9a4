// Reads what the cluster knows about its ACLs, and about the processes that must enforce them.

import { type AclProblem, type AclReporter, aclProblems } from '../../access/acl/acl-problems.ts';
import { AclTable, aclRowOf } from '../../access/acl/acl-table.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { AuthStatusRequest } from '../../common/wire/api/generated/messages.ts';
import { aclRecords } from '../../registry/records/access/acl-records.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';
import type { ReaderRecord } from '../../registry/records/reports/reader-record.ts';
import { ifAllowed } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import type { Session } from '../session.ts';
import { recordedReaders } from './node-read.ts';
import { readRows, readRowsIfAllowed } from './registry-read.ts';

/** After a change of the mode, hosts need a moment to report it. */
const settling = { pauseMs: 500, readsMax: 4 } as const;

export interface AclState {
  /** Empty if this user may not read the ACLs. */
  readonly table: AclTable;
  readonly readers: readonly ReaderRecord[];
  /** The processes that say what they enforce. */
  readonly reporters: readonly AclReporter[];
  /** Empty if this user may not read the ACLs. */
  readonly problems: readonly AclProblem[];
  /** Undefined while ACLs are off, and if the cluster does not say, as etcd 3.4. */
  readonly hasAuthentication: boolean | undefined;
}

export async function readAclState(session: Session): Promise<AclState> {
  for (let reads = 1; ; reads++) {
    const state = await readOnce(session);
    if (reads === settling.readsMax || !state.problems.some(({ mayPass }) => mayPass)) return state;
    await sleep(session.clock, settling.pauseMs);
  }
}

export function problemText({ names, text }: AclProblem): string {
  return names.length === 0 ? text : `${text}: ${listed(names)}`;
}

async function readOnce(session: Session): Promise<AclState> {
  const stored = await ifAllowed(readRows(session, aclRecords.prefix));
  const table = new AclTable(stored?.rows.map(aclRowOf));
  const nodes = (await readRowsIfAllowed(session, nodeRecords.prefix))
    .filter(({ lease }) => lease !== 0n)
    .map(({ key, value }) => ({ name: nodeRecords.nameOf(key), value }));
  const readers = await recordedReaders(session);
  const agents = nodes.flatMap(({ name, value }) => nodeRecords.parse(value, name) ?? []);
  const reporters = [...agents, ...readers].flatMap(({ acls, name }) => (acls === undefined ? [] : { name, ...acls }));
  const ask = async (): Promise<boolean> =>
    (await session.client.authStatus(AuthStatusRequest.create(), session.call())).enabled;
  return {
    table,
    readers,
    reporters,
    problems: stored === undefined ? [] : aclProblems(table, reporters),
    // etcd 3.4 lacks this call.
    hasAuthentication: (table.mode ?? 'off') === 'off' ? undefined : await ask().catch(() => undefined),
  };
}

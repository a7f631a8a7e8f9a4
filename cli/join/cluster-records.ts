// Reads the records of joining for the commands that manage it.

import { KnownRecords } from '../../access/identity/known-records.ts';
import { JoinStore } from '../../access/join/join-store.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import type { Authority } from '../../registry/records/access/join-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { askCluster } from '../cluster-call.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readRows } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

export function joinStore(session: Session): JoinStore {
  return new JoinStore(session.client, () => session.call());
}

/** The first core node answers a moment before it has stored its CA. */
const founding = { pauseMs: 200, pausesMax: 15 } as const;

/** All of them. Rejects if the cluster has no CA. */
export async function readJoinRecords(session: Session): Promise<KnownRecords & { readonly authority: Authority }> {
  for (let pauses = 0; pauses <= founding.pausesMax; pauses++) {
    if (pauses > 0) await sleep(session.clock, founding.pauseMs);
    const records = new KnownRecords((await readRows(session, joinPrefix)).rows);
    if (records.authority !== undefined) return records as KnownRecords & { readonly authority: Authority };
  }
  throw new ExitError(
    exitCodes.error,
    'this cluster has no CA of its own: start one core node with --init (docs/reference/security.md); on etcd, use "rollcall cert create"',
  );
}

export async function readMembers(session: Session): Promise<readonly Member[]> {
  return (await askCluster(session, 'memberList')).members;
}

// Sets the marks of drained instances, or takes them back.

import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
} from '../../common/api/generated/messages.ts';
import { drainedKey, drainedTtlSeconds, formatDrainedMark } from '../../registry/model/drained-instances.ts';
import { changeWithNote } from '../change-author.ts';
import { orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

/** etcd's default --max-txn-ops is 128. */
const marksPerCall = 100;

export interface Marked {
  readonly service: string;
  readonly slot: string;
}

/**
 * Sets the marks, or takes them back. Resolves with the revision from which on they are set.
 * `command`: for the journal.
 */
export async function markDrained(
  session: Session,
  instances: readonly Marked[],
  { isDrained, command }: { readonly isDrained: boolean; readonly command: string },
): Promise<number> {
  const { client, clock } = session;
  const value = Buffer.from(formatDrainedMark(clock.wallMs()));
  const grant = LeaseGrantRequest.create({ ttl: drainedTtlSeconds });
  const lease = isDrained ? (await orExit(client.leaseGrant(grant, session.call()))).id : 0n;
  const operations = instances.map(({ service, slot }) => {
    const key = Buffer.from(drainedKey(service, slot));
    return isDrained
      ? RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })
      : RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  });
  for (let start = 0; start < operations.length; start += marksPerCall) {
    await changeWithNote(session, operations.slice(start, start + marksPerCall), command);
  }
  const last = instances.at(-1);
  if (last === undefined) return 0;
  const request = RangeRequest.create({ key: Buffer.from(drainedKey(last.service, last.slot)), keysOnly: true });
  return (await orExit(client.range(request, session.call()))).kvs[0]?.modRevision ?? 0;
}

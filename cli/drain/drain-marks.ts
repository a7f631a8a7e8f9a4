// Sets the marks of drained instances and nodes, or takes them back.

import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { LeaseGrantRequest } from '../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { confirmationSpreadMs } from '../../registry/presence/drain-progress.ts';
import {
  type DrainMark,
  drainedKey,
  drainedPrefix,
  drainedTtlSeconds,
  drainRecords,
  formatDrainedMark,
  nodeDrainRecords,
  parseMark,
} from '../../registry/records/drains/drained-instances.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { changeWithNote } from '../change-author.ts';
import { storeOf } from '../cluster-call.ts';
import { orExit } from '../exit-error.ts';
import { readRows } from '../reads/registry-read.ts';
import { withRoleAdvice } from '../role-advice.ts';
import type { Session } from '../session.ts';

/** etcd's default --max-txn-ops is 128. */
const marksPerCall = 100;

/** Instead of the instance, an undo may know only its key. */
export type Marked = Pick<Instance, 'service' | 'slot'> | Instance;

export interface MarkChange {
  readonly isDrained: boolean;
  /** For the journal. */
  readonly command: string;
}

/** Sets the marks, or takes them back. Resolves with the revision from which on they are set. */
export async function markDrained(
  session: Session,
  instances: readonly Marked[],
  { isDrained, command }: MarkChange,
): Promise<number> {
  const { client, clock } = session;
  const spreadMs = isDrained ? await orExit(confirmationSpreadMs(client, instances, session.call())) : 0;
  const sinceMs = clock.wallMs();
  const grant = LeaseGrantRequest.create({ ttl: drainedTtlSeconds });
  const lease = isDrained ? (await orExit(grantDiscoveryLease(client, grant, session.call()))).id : 0n;
  const operations = instances.map((instance) => {
    const key = Buffer.from(drainedKey(instance.service, instance.slot));
    const value = formatDrainedMark(sinceMs, spreadMs, 'id' in instance ? instance : undefined);
    return isDrained ? put(key, value, lease) : remove(key);
  });
  const services = new Set(instances.map(({ service }) => service));
  const role = services.size === 1 ? `operator:${[...services][0]}` : 'operator';
  for (let start = 0; start < operations.length; start += marksPerCall) {
    await withRoleAdvice(changeWithNote(session, operations.slice(start, start + marksPerCall), command), role);
  }
  const last = instances.at(-1);
  if (last === undefined) return 0;
  return (await drainRecords.get(storeOf(session), `${last.service}/${last.slot}`))?.modRevision ?? 0;
}

/** The marks in one service, or in all. */
export async function readMarks(session: Session, service?: string): Promise<readonly DrainMark[]> {
  return (await readRows(session, drainedPrefix(service))).rows.flatMap((row) => parseMark(row) ?? []);
}

/** The mark has no lease: it lasts until it is taken back. */
export async function markNode(session: Session, node: string, { isDrained, command }: MarkChange): Promise<void> {
  const key = Buffer.from(nodeDrainRecords.key(node));
  const value = Buffer.from(formatDrainedMark(session.clock.wallMs()));
  const operation = isDrained ? put(key, value) : remove(key);
  await changeWithNote(session, [operation], command);
}

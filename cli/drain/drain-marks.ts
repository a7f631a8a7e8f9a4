// Sets the marks of drained instances and nodes, or takes them back.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { LeaseGrantRequest, type RequestOp } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { confirmationSpreadMs } from '../../registry/presence/drain-progress.ts';
import {
  type DrainMark,
  drainedKey,
  drainedPrefix,
  drainedTtlSeconds,
  drainRecords,
  type NewMark,
  nextMark,
  nodeDrainRecords,
  parseMark,
} from '../../registry/records/drains/drained-instances.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { changeWithNote } from '../change-author.ts';
import { storeOf } from '../cluster-call.ts';
import { failure, orExit } from '../exit-error.ts';
import { readRows } from '../reads/registry-read.ts';
import { withRoleAdvice } from '../role-advice.ts';
import type { Session } from '../session.ts';

/** etcd's default --max-txn-ops is 128. */
const marksPerCall = 100;
const attemptsMax = 5;

/** Instead of the instance, an undo may know only its key. */
export type Marked = Pick<Instance, 'service' | 'slot'> | Instance;

export interface MarkChange extends Pick<NewMark, 'isOfNode'> {
  readonly isDrained: boolean;
  /** For the journal. */
  readonly command: string;
}

/** Sets the marks, or takes them back. Resolves with the revision from which on they are set. */
export async function markDrained(
  session: Session,
  instances: readonly Marked[],
  { isDrained, command, isOfNode }: MarkChange,
): Promise<number> {
  const { client, clock } = session;
  const spreadMs = isDrained ? await orExit(confirmationSpreadMs(client, instances, session.call())) : 0;
  const nowMs = clock.wallMs();
  const grant = LeaseGrantRequest.create({ ttl: drainedTtlSeconds });
  const needsLease = isDrained && instances.length > 0;
  const lease = needsLease ? (await orExit(grantDiscoveryLease(client, grant, session.call()))).id : 0n;
  const services = new Set(instances.map(({ service }) => service));
  const role = services.size === 1 ? `operator:${[...services][0]}` : 'operator';
  const keyOf = ({ service, slot }: Marked): string => drainedKey(service, slot);
  const operationOf = (instance: Marked, before: DrainMark | undefined): RequestOp => {
    if (!isDrained) return remove(keyOf(instance));
    const identity = 'id' in instance ? instance : undefined;
    return put(keyOf(instance), nextMark(identity, before, { isOfNode, nowMs, spreadMs }), lease);
  };
  const exhausted = (): Error => failure('others keep changing the drains of these instances; try again');
  for (let start = 0; start < instances.length; start += marksPerCall) {
    const part = instances.slice(start, start + marksPerCall);
    await retryOnConflict({ attemptsMax, exhausted }, async () => {
      const before = new Map((isOfNode ? await readMarks(session) : []).map((mark) => [keyOf(mark), mark]));
      const compare = isOfNode ? part.map(keyOf).map((key) => isUnchanged(key, before.get(key)?.modRevision ?? 0)) : [];
      const operations = part.map((instance) => operationOf(instance, before.get(keyOf(instance))));
      return (await withRoleAdvice(changeWithNote(session, operations, command, compare), role)) || undefined;
    });
  }
  const last = instances.at(-1);
  if (last === undefined) return 0;
  return (await drainRecords.get(storeOf(session), `${last.service}/${last.slot}`))?.modRevision ?? 0;
}

/** The marks in one service, or in all. */
export async function readMarks(session: Session, service?: string): Promise<readonly DrainMark[]> {
  return (await readRows(session, drainedPrefix(service))).rows.flatMap((row) => parseMark(row) ?? []);
}

/** The value of the mark of a node. */
export async function readNodeMark(session: Session, node: string): Promise<Buffer | undefined> {
  return (await nodeDrainRecords.getRaw(storeOf(session), node))?.value;
}

/** Without a value, it takes the mark back. The mark has no lease. */
export async function markNode(
  session: Session,
  node: string,
  value: Buffer | undefined,
  command: string,
): Promise<void> {
  const key = nodeDrainRecords.key(node);
  await withRoleAdvice(
    changeWithNote(session, [value === undefined ? remove(key) : put(key, value)], command),
    'operator',
  );
}

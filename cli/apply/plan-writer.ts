// Writes a plan in transactions that compare what was read, and asks the cluster beforehand whether the user may.

import { isApiError } from '../../common/wire/api/errors.ts';
import type { RequestOp } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { txnWithNote } from '../change-author.ts';
import { askCluster } from '../cluster-call.ts';
import { failure } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import type { Session } from '../session.ts';
import type { RecordChange, ServicePlan } from './plan.ts';

/** With four records of at most 8 KiB each and a note, this is below etcd's defaults for operations and bytes. */
const servicesPerTxn = 31;
/** The search for further ones would take a call for each. */
const deniedMax = 20;

export interface Denied {
  readonly plan: ServicePlan;
  readonly change: RecordChange;
}

/** One change of each service that the cluster would refuse. */
export async function deniedChanges(session: Session, plans: readonly ServicePlan[]): Promise<Denied[]> {
  const denied: Denied[] = [];
  for (const batch of batchesOf(plans)) {
    if (
      await mayWrite(
        session,
        batch.flatMap(({ changes }) => changes),
      )
    )
      continue;
    for (const plan of batch) {
      const verdicts = await Promise.all(plan.changes.map((change) => mayWrite(session, [change])));
      const change = plan.changes[verdicts.lastIndexOf(false)];
      if (change !== undefined && denied.push({ plan, change }) === deniedMax) return denied;
    }
  }
  return denied;
}

/** Calls `onWritten` for each service that is stored, after giving its changes their new revisions. */
export async function writePlans(
  session: Session,
  plans: readonly ServicePlan[],
  { onWritten, why }: { readonly why: string; readonly onWritten: (plan: ServicePlan) => void },
): Promise<void> {
  for (const batch of batchesOf(plans)) {
    const changes = batch.flatMap((plan) => plan.changes);
    const compare = changes.map(({ key, modRevision }) => isUnchanged(key, modRevision));
    const { header, succeeded } = await txnWithNote(session, changes.map(operationOf), why, compare);
    if (!succeeded) throw failure(`somebody else has just changed ${await changedServices(session, batch)}`);
    for (const change of changes) change.modRevision = header!.revision;
    for (const plan of batch) onWritten(plan);
  }
}

/** The cluster checks the permissions of a transaction before its condition, which is never true here. */
async function mayWrite(session: Session, changes: readonly RecordChange[]): Promise<boolean> {
  const compare = [isUnchanged(changes[0]!.key, Number.MAX_SAFE_INTEGER)];
  return askCluster(session, 'txn', { compare, success: changes.map(operationOf) }).then(
    () => true,
    (error: Error) => (isApiError(error.cause, 'permissionDenied') ? false : Promise.reject(error)),
  );
}

async function changedServices(session: Session, batch: readonly ServicePlan[]): Promise<string> {
  const names = new Set<string>();
  for (const { changes, service } of batch) {
    for (const { key, modRevision } of changes)
      if (((await askCluster(session, 'range', { key: Buffer.from(key) })).kvs[0]?.modRevision ?? 0) !== modRevision)
        names.add(service);
  }
  return listed([...names]) || 'these settings';
}

function operationOf({ key, value }: RecordChange): RequestOp {
  return value === undefined ? remove(key) : put(key, value);
}

function* batchesOf(plans: readonly ServicePlan[]): Generator<readonly ServicePlan[]> {
  for (let start = 0; start < plans.length; start += servicesPerTxn) yield plans.slice(start, start + servicesPerTxn);
}

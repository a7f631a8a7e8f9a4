// How the `acl` verbs read and change the ACLs of the cluster, and print what they have done.

import { readAcls } from '../../access/acl/acl-reads.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { type AclChange, writeAcls } from '../../access/acl/acl-writes.ts';
import { retryOnConflict } from '../../common/client/conflicts.ts';
import { type AclList, aclLists } from '../../registry/records/access/acl-records.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { unsupported } from '../printers/printer.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';

const attemptsMax = 5;

export interface Plan {
  /** Each is one transaction. */
  readonly batches: readonly (readonly AclChange[])[];
  /** Replaces that of the table. */
  readonly lastMode?: AclMode | undefined;
}

export function readTable(session: Session): Promise<AclTable> {
  return orExit(readAcls(session.client));
}

/** Plans again when another client changes the ACLs meanwhile. Resolves with the last plan. */
export async function changeAcls<P extends Plan>(session: Session, planFor: (table: AclTable) => P): Promise<P> {
  const exhausted = (): Error => new ExitError(exitCodes.error, 'other clients keep changing the ACLs; run this again');
  return retryOnConflict({ attemptsMax, exhausted }, async () => {
    const table = await readTable(session);
    const plan = planFor(table);
    let after: number | undefined = table.revision;
    for (const changes of plan.batches) {
      after = await orExit(writeAcls(session.client, { after, changes, lastMode: plan.lastMode ?? table.lastMode }));
      if (after === undefined) return undefined;
    }
    return plan;
  });
}

/** Comes before any change, so that a new secret is not lost to a format that cannot be printed. */
export function checkUsage(session: Session, args: readonly string[]): void {
  // An argument is not quoted, because it may be a secret.
  if (args.length > 0) throw usageError('this command takes only flags');
  if (session.printer.format === 'fields') unsupported('fields')();
}

const loginTitles: Partial<Record<AclList, string>> = { methods: 'auth methods', bindings: 'binding rules' };

export const listTitle = (list: AclList): string => loginTitles[list] ?? list;

/** Most clusters have no logins, so their lists are shown only if they are in use. */
export function shownLists(isUsed: (list: AclList) => boolean): readonly AclList[] {
  return aclLists.filter((list) => loginTitles[list] === undefined || isUsed(list));
}

export function printOutcome({ out, printer }: Session, text: string, json: unknown): void {
  out.write(`${printer.format === 'json' ? JSON.stringify(json) : text}\n`);
}

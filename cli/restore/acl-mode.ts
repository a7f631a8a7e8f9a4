// What a restore does about the mode of the ACLs, and says about it. An online restore brings back a mode
// that is missing, but never changes one, and never one that is weaker than what hosts still enforce.

import { modeTexts } from '../../access/acl/acl-records.ts';
import { openFileAccess } from '../../common/snapshot/bbolt/file-access.ts';
import { keyChangesOf } from '../../common/snapshot/key-changes.ts';
import { aclModeRecord, aclRecords } from '../../registry/records/access/acl-records.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { type AclMode, aclModes } from '../../registry/records/nodes/acl-report.ts';
import { changeAcls } from '../acl/cluster-acls.ts';
import { type AclState, readAclState } from '../reads/acl-read.ts';
import type { Session } from '../session.ts';
import type { RestorePlan } from './restore-plan.ts';

export interface ModePlan {
  /** Written last, so that hosts keep their last ACLs until the cluster has all records again. */
  readonly mode?: AclMode;
  /** Noted first, so that a host that starts meanwhile is not open. See `AclTable.lastMode`. */
  readonly lastMode?: AclMode | undefined;
  readonly warning?: string;
  /** The version of the ACLs must change. */
  readonly hasWrites: boolean;
}

/** Like a host, it takes a value that cannot be read for `enforce`. */
export function modeIn(value: Buffer): AclMode {
  return aclModes.find((mode) => mode === value.toString()) ?? 'enforce';
}

/** For a restore whose prefix has keys of ACLs in the backup. `saved`: the mode there. */
export async function planMode(
  session: Session,
  plan: RestorePlan,
  saved: AclMode | undefined,
  prefix: string,
): Promise<ModePlan> {
  const keys = [...plan.puts.keys(), ...plan.deletions.map(({ key }) => key)];
  const missing = missingMode(await readAclState(session), saved, prefix);
  return {
    ...missing,
    hasWrites: missing.lastMode !== undefined || keys.some((key) => key.startsWith(aclRecords.prefix)),
  };
}

function missingMode(
  { reporters, table }: AclState,
  saved: AclMode | undefined,
  prefix: string,
): Omit<ModePlan, 'hasWrites'> {
  if (table.mode !== undefined) return {};
  const known = [saved, table.lastMode, ...reporters.flatMap(({ mode, trouble }) => (trouble === 'lost' ? mode : []))];
  // The strictest of them.
  const lastMode = aclModes.findLast((mode) => known.includes(mode));
  if (lastMode === undefined) return {};
  // One token, the anonymous one, exists in any table.
  const hasRecords =
    prefix === aclRecords.prefix || (aclModeRecord.key().startsWith(prefix) && table.all('tokens').length > 1);
  // Without a running host, nobody can tell whether the fleet has enforced more since the backup.
  const isSafe = saved === lastMode && (saved === 'enforce' || reporters.length > 0);
  if (isSafe && hasRecords) return { mode: saved, lastMode };
  if (lastMode === 'off') return {};
  const advice = isSafe
    ? `repeat this command with --prefix ${aclRecords.prefix}`
    : 'run "rollcall acl enable" or "rollcall acl disable"';
  const warning = `Warning: the cluster has no mode of the ACLs, so hosts keep their last ones, or deny what they cannot decide; ${advice}`;
  return { lastMode, warning };
}

/** Runs `writeKeys` between two changes of the version, which waiting clients and other writers compare. */
export async function withMode(
  session: Session,
  { lastMode, mode }: ModePlan,
  writeKeys: () => Promise<void>,
): Promise<void> {
  // An empty batch changes only the version.
  await changeAcls(session, (table) => ({ batches: [[]], lastMode: table.mode ?? lastMode }));
  await writeKeys();
  await changeAcls(session, (table) => ({
    batches: [mode === undefined || table.mode !== undefined ? [] : [{ mode }]],
  }));
}

/** What an offline restore of the file means for the ACLs. Undefined if it has no keys of Rollcall. */
export async function offlineWarning(path: string): Promise<string | undefined> {
  let mode: AclMode | undefined;
  let isOurs = false;
  await using file = await openFileAccess(path);
  for await (const { isDeletion, key, kv } of keyChangesOf(file)) {
    isOurs ||= key.startsWith(defaultPrefix);
    if (key === aclModeRecord.key()) mode = isDeletion ? undefined : modeIn(kv.value);
  }
  if (mode !== undefined) {
    return `in the backup, ${modeTexts[mode]}; all hosts will follow that, and tokens that you have deleted since are valid again`;
  }
  if (!isOurs) return undefined;
  return 'the backup is from before ACLs were enabled; if you use them, new hosts may allow every request until you run "rollcall acl enable"';
}

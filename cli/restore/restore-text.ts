// What an online restore prints: its plan before the first write, and its outcome. Keys are quoted,
// because they can be any bytes. Pure.

import { aclRecords } from '../../registry/records/access/acl-records.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { goQuote } from '../format/go-quote.ts';
import type { Write } from './key-rules.ts';
import type { Outcome } from './plan-writer.ts';
import type { RestorePlan } from './restore-plan.ts';

const listedMax = 20;

/** A dry run lists every key. Otherwise, only the first that are deleted or kept are listed. */
export function* planLines(plan: RestorePlan, isDryRun: boolean): Generator<string> {
  const puts = [...plan.puts.values()];
  const keysTo = (wanted: Write['action']): string[] =>
    puts.filter(({ action }) => action === wanted).map(({ key }) => key);
  const [created, replaced, deleted] = [keysTo('create'), keysTo('replace'), plan.deletions.map(({ key }) => key)];
  if (isDryRun) {
    yield* keyLines('create', created.sort(), Number.POSITIVE_INFINITY);
    yield* keyLines('replace', replaced, Number.POSITIVE_INFINITY);
  }
  const linesMax = isDryRun ? Number.POSITIVE_INFINITY : listedMax;
  yield* keyLines('delete', deleted, linesMax, '; --dry-run lists all');
  yield* keyLines('keep', plan.inUse, linesMax, '; --dry-run lists all');
  yield `Keys to create: ${created.length}, to replace: ${replaced.length}, to delete: ${deleted.length}, already equal: ${plan.equal}`;
  if (plan.inUse.length > 0) yield `Keys that differ, but are kept for their lease or lock: ${plan.inUse.length}`;
  if (plan.transient > 0) yield `Keys of leases and sessions in the backup, which are left out: ${plan.transient}`;
}

/** For a backup with ACLs. Without it, a new cluster could stay open unnoticed. */
export function aclWarning(prefix: string): string {
  const mode = 'a restore does not change a mode that the cluster has; see "rollcall acl status"';
  return prefix.startsWith(aclRecords.prefix)
    ? `Warning: this brings back tokens and rights that were removed after the backup; ${mode}`
    : `Warning: the ACLs of the backup are left out, unless you give --prefix ${aclRecords.prefix}; ${mode}`;
}

/** For a backup with intentions. Without it, a service could stay open unnoticed. */
export function intentionsWarning(prefix: string): string {
  return prefix.startsWith(intentionRecords.prefix)
    ? 'Warning: this brings back the callers and modes of the backup without any check, and removes newer intentions'
    : `Warning: the intentions of the backup are left out, unless you give --prefix ${intentionRecords.prefix}`;
}

/** For hosts that had joined at the time of the backup, and that the cluster refuses now. */
export function hostsWarning(prefix: string, count: number): string {
  const hosts = `the cluster refuses ${count} of the hosts in the backup, because their records were deleted`;
  return prefix.startsWith(hostRecords.prefix)
    ? `Warning: ${hosts}; this lets them in again, including those that you have removed with "node forget"`
    : `Warning: ${hosts}; to let them in again, repeat this command with --prefix ${hostRecords.prefix}`;
}

/** Lists every key that was not restored, because no later run can tell which they were. */
export function* outcomeLines({ done, changed, tooLarge }: Outcome): Generator<string> {
  yield* keyLines('changed', changed, Number.POSITIVE_INFINITY);
  yield* keyLines('too-large', tooLarge, Number.POSITIVE_INFINITY);
  yield `Keys created: ${done.create}, replaced: ${done.replace}, deleted: ${done.delete}`;
}

/** Why the restore is incomplete; undefined if it is complete. */
export function outcomeProblem({ changed, tooLarge }: Outcome): string | undefined {
  const problems: string[] = [];
  if (changed.length > 0) {
    problems.push(`clients changed ${changed.length} of the keys meanwhile (run the command again to overwrite them)`);
  }
  if (tooLarge.length > 0) {
    problems.push(`the limit for a request is too low for ${tooLarge.length} of the keys (see --max-request-bytes)`);
  }
  return problems.length === 0 ? undefined : `the restore is incomplete: ${problems.join(', and ')}`;
}

function* keyLines(label: string, keys: readonly string[], linesMax: number, advice = ''): Generator<string> {
  for (const key of keys.slice(0, linesMax)) yield `${label} ${goQuote(Buffer.from(key, 'latin1'))}`;
  if (keys.length > linesMax) yield `and ${keys.length - linesMax} more to ${label}${advice}`;
}

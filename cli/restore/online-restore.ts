// `snapshot restore --online`: checks the file, compares it with the cluster, says what will change,
// asks, and writes. It keeps no state of its own: a second run finds the differences
// that are left.

import { silentLogger } from '../../common/log.ts';
import { openFileAccess } from '../../common/snapshot/bbolt/file-access.ts';
import type { RandomAccess } from '../../common/snapshot/bbolt/random-access.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import { withFormatGuard } from '../../registry/records/format-guard.ts';
import { type Intention, intentionRecords } from '../../registry/records/intentions/intention.ts';
import { weakeningText } from '../../registry/records/intentions/intention-change.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { routingPrefix } from '../../registry/records/routing/routing-keys.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import { goQuote } from '../format/go-quote.ts';
import { ifReadable } from '../intentions/intention-record.ts';
import { unsupported } from '../printers/printer.ts';
import { isTerminal } from '../secret-prompt.ts';
import type { Session } from '../session.ts';
import { createLineReader } from '../terminal/line-reader.ts';
import { type ModePlan, planMode, withMode } from './acl-mode.ts';
import { BackupKeys } from './backup-keys.ts';
import { ClusterKeys } from './cluster-keys.ts';
import { KeyBudget } from './key-budget.ts';
import { hasOnlyCoordination, registrationPrefixes } from './key-rules.ts';
import { PlanWriter } from './plan-writer.ts';
import { ProgressReport } from './progress-report.ts';
import { planRestore, type RestorePlan } from './restore-plan.ts';
import {
  aclWarning,
  hostsWarning,
  intentionsWarning,
  outcomeLines,
  outcomeProblem,
  planLines,
} from './restore-text.ts';
import { dropHarmfulRouting } from './routing-review.ts';

export interface OnlineRestore {
  readonly file: string;
  readonly prefix: string;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

interface Comparison {
  readonly backup: BackupKeys;
  readonly cluster: ClusterKeys;
  readonly plan: RestorePlan;
}

/** Resolves with the exit code. Rejects if a key of the plan was not written. */
export async function restoreOnline(session: Session, request: OnlineRestore): Promise<number> {
  const { format } = session.printer;
  if (format !== 'simple' && format !== 'table') unsupported(format)();
  const prefix = bytesOf(request.prefix).toString('latin1');
  if (hasOnlyCoordination(prefix)) {
    throw badArgs(
      `--prefix: keys below ${goQuote(request.prefix)} describe the running cluster, and are never restored`,
    );
  }
  await using file = await openFileAccess(request.file);
  const comparison = await compare(session, file, prefix);
  const { backup, plan } = comparison;
  if (prefix !== '' && backup.keys.size + plan.deletions.length === 0) throw noSuchPrefix(request.prefix);
  const acls: ModePlan = backup.hasAcls ? await planMode(session, plan, backup.aclMode, prefix) : { hasWrites: false };
  if (acls.warning !== undefined) session.out.complain(acls.warning);
  print(session, planLines(plan, request.dryRun));
  if (acls.mode !== undefined) print(session, [`Mode of the ACLs to bring back: ${acls.mode}`]);
  await warnOfWeakenedIntentions(session, comparison);
  if (request.dryRun) return 0;
  if (!request.yes) await confirm(session, plan);
  const writeKeys = (): Promise<void> => write(session, comparison);
  await (acls.hasWrites ? withMode(session, acls, writeKeys) : writeKeys());
  return 0;
}

function noSuchPrefix(prefix: string): ExitError {
  const advice = prefix.startsWith('/')
    ? ''
    : `; for the keys of "rollcall kv", give ${goQuote(kvRecords.prefix + prefix)}`;
  return new ExitError(exitCodes.error, `--prefix: nothing below ${goQuote(prefix)} can be restored${advice}`);
}

async function compare(session: Session, file: RandomAccess, prefix: string): Promise<Comparison> {
  const registrations = registrationPrefixes(foreignLayoutsOf(session.global));
  const progress = new ProgressReport(session);
  const budget = new KeyBudget();
  const backup = await progress.during(
    (changes) => `Checking ${file.name}: ${changes} changes read`,
    (onProgress) => BackupKeys.read(file, { prefix, budget, onProgress }),
  );
  if (backup.keys.size === 0) {
    session.out.complain(`Warning: ${file.name} has no keys to restore${prefix === '' ? '' : ' with this prefix'}`);
  }
  if (backup.hasAcls) session.out.complain(aclWarning(prefix));
  if (backup.hasIntentions) session.out.complain(intentionsWarning(prefix));
  const client = withFormatGuard(session.client, { clock: session.clock, log: silentLogger });
  const cluster = new ClusterKeys(client, session);
  const refusedHosts = await countMissing(
    backup.hosts,
    cluster,
    prefix.startsWith(hostRecords.prefix) ? prefix : hostRecords.prefix,
  );
  if (refusedHosts > 0) session.out.complain(hostsWarning(prefix, refusedHosts));
  const plan = await progress.during(
    (keys) => `Comparing: ${keys} keys of the cluster read`,
    (onProgress) => planRestore({ backup: backup.keys, cluster, prefix, registrations, budget, onProgress }),
  );
  await dropHarmfulRouting(session, plan, backup);
  return { backup, cluster, plan };
}

async function warnOfWeakenedIntentions({ out }: Session, { backup, cluster, plan }: Comparison): Promise<void> {
  const writes = [...plan.puts.values(), ...plan.deletions].filter(({ key }) =>
    key.startsWith(intentionRecords.prefix),
  );
  if (writes.length === 0) return;
  const saved = new Map<string, Intention | undefined>();
  for await (const [key, value] of backup.values(plan.puts)) saved.set(key, ifReadable({ value }));
  // Hosts keep their last intention in place of an unreadable one.
  for (const { key } of writes.filter(({ action, key }) => action === 'delete' || saved.get(key))) {
    const text = weakeningText({ before: ifReadable((await cluster.read([key]))[0]), after: saved.get(key) });
    if (text) out.complain(`Warning: this weakens the intention of ${intentionRecords.nameOf(key)}: ${text}`);
  }
}

async function countMissing(keys: ReadonlySet<string>, cluster: ClusterKeys, prefix: string): Promise<number> {
  let missing = keys.size;
  if (missing > 0) for await (const key of cluster.names(prefix)) if (keys.has(key)) missing--;
  return missing;
}

/** A terminal is asked if a value would be lost. A script may replace ordinary keys, which is what it has asked for. */
async function confirm({ input, out }: Session, { puts, deletions }: RestorePlan): Promise<void> {
  const replaced = [...puts.values()].filter(({ action }) => action === 'replace');
  const reroutes = replaced.some(({ key }) => key.startsWith(routingPrefix()));
  const harm = deletions.length > 0 ? 'delete keys' : reroutes ? 'replace settings of routing' : undefined;
  if (!isTerminal(input)) {
    if (harm === undefined) return;
    throw new ExitError(exitCodes.error, `this restore would ${harm}, so it needs --yes; nothing was changed`);
  }
  if (harm === undefined && replaced.length === 0) return;
  // On stderr, so that the question is seen if stdout goes to a file.
  out.complain('Make these changes? Type yes or no.');
  const answer = (await createLineReader(input).next()) ?? '';
  if (!/^y(es)?$/i.test(answer.trim())) throw new ExitError(exitCodes.error, 'not confirmed; nothing was changed');
}

async function write(session: Session, { backup, cluster, plan }: Comparison): Promise<void> {
  const writer = new PlanWriter(cluster);
  const total = plan.puts.size + plan.deletions.length;
  try {
    await new ProgressReport(session).during(
      (keys) => `Writing: ${keys} of ${total} keys`,
      (onProgress) => writer.write(plan, backup, onProgress),
    );
  } catch (error) {
    session.out.complain('The restore has stopped early. The same command continues it.');
    throw error;
  } finally {
    print(session, outcomeLines(writer.outcome));
  }
  const problem = outcomeProblem(writer.outcome);
  if (problem !== undefined) throw new ExitError(exitCodes.error, problem);
}

function print({ out }: Session, lines: Iterable<string>): void {
  for (const line of lines) out.write(`${line}\n`);
}

// What takes the room of the store, and how long the rest will last. Core nodes report that to root.
// For other users, and for an etcd, only the share of the quota is known. Pure.

import type { AskedMember } from '../../common/client/cluster-facts.ts';
import { limitMetric } from '../../common/metrics/limit-metrics.ts';
import { nearShare } from '../../common/runtime/limits/limit-list.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { type PrefixWeight, type SpaceReport, storeLimitName } from '../../common/wire/api/space-report.ts';
import { recordKinds } from '../../registry/records/record-kinds.ts';
import { type Finding, ok, warning } from './finding.ts';
import { samplesOf } from './metric-samples.ts';
import type { MemberReport } from './upkeep-findings.ts';

/** Below this share of the quota, nothing is said. */
const notableShare = 0.5;
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const prefixesMax = 3;
/** A prefix that has less than this part of the largest one is not worth deleting. */
const notablePart = 0.05;

/** `isFull`: a NOSPACE alarm is raised. */
export function spaceFindings(whole: SpaceReport, { isFull = false }: { readonly isFull?: boolean } = {}): Finding[] {
  const report = { ...whole, live: actionable(whole.live), history: actionable(whole.history) };
  const { compactedEarlyMsAgo = Number.POSITIVE_INFINITY, history } = report;
  const early = warning(
    'history',
    `the cluster has compacted early, and keeps less than an hour of old revisions${largest(history)}`,
    'nothing is refused for this; to keep more, write these keys less often, or raise --quota-backend-bytes',
  );
  return [...roomFindings(report, isFull), ...(compactedEarlyMsAgo < hourMs ? [early] : [])];
}

/**
 * Leaves out what is left over at the root, and in the directories above Rollcall's kinds of keys: nobody can delete
 * those. If the rest at the root is the largest part, it counts as keys without a common prefix.
 */
function actionable(prefixes: readonly PrefixWeight[]): PrefixWeight[] {
  const isAboveKinds = (prefix: string): boolean =>
    prefix.endsWith('/') && recordKinds.some((kind) => kind.prefix !== prefix && kind.prefix.startsWith(prefix));
  return prefixes.flatMap(({ prefix, weight }, at) => {
    if (/^[/:]*$/.test(prefix)) return at === 0 ? [{ prefix: '', weight }] : [];
    return isAboveKinds(prefix) ? [] : [{ prefix, weight }];
  });
}

function roomFindings(report: SpaceReport, isFull: boolean): Finding[] {
  const { bytesPerSecond, compactsEarly, lastingBytes, quotaBytes } = report;
  const share = lastingBytes / quotaBytes;
  if (!(share >= notableShare)) return [];
  const history = report.history.map(({ prefix, weight }) => ({
    prefix: `old revisions of ${nameOf(prefix)}`,
    weight,
  }));
  const heavy = [...report.live, ...(compactsEarly ? [] : history)].sort((one, other) => other.weight - one.weight);
  const leftMs = bytesPerSecond > 0 ? (1000 * Math.max(0, quotaBytes - lastingBytes)) / bytesPerSecond : undefined;
  const future = isFull ? ', and the writes of applications are refused' : outlook(leftMs);
  const text = `the store uses ${Math.round(100 * share)}% of its quota${future}${largest(heavy)}`;
  if (!isFull && share < nearShare && !(leftMs !== undefined && leftMs < dayMs)) return [ok('space', text)];
  const remedy = compactsEarly ? 'delete keys that nobody needs' : 'delete keys that nobody needs, compact';
  return [warning('space', text, `${remedy}, or raise --quota-backend-bytes`)];
}

function outlook(leftMs: number | undefined): string {
  if (leftMs === undefined || leftMs > 365 * dayMs) return ', and does not grow';
  if (leftMs === 0) return '';
  const unitMs = [hourMs, 60_000].find((each) => leftMs >= 2 * each) ?? 1_000;
  return `, and at the present rate the rest will last ${formatDuration(unitMs * Math.ceil(leftMs / unitMs))}`;
}

function largest(prefixes: readonly PrefixWeight[]): string {
  const notable = prefixes.filter(({ weight }) => weight >= notablePart * prefixes[0]!.weight);
  const parts = notable.slice(0, prefixesMax).map(({ prefix, weight }) => `${nameOf(prefix)} (${sizeText(weight)})`);
  return parts.length === 0 ? '' : `; most room is taken by ${parts.join(', ')}`;
}

function nameOf(prefix: string): string {
  return prefix === '' ? 'keys without a common prefix' : prefix;
}

function sizeText(bytes: number): string {
  return bytes < 2 ** 20 ? `${Math.ceil(bytes / 2 ** 10)} KiB` : `${Math.round(bytes / 2 ** 20)} MiB`;
}

/** `reports` has the metrics of the members, in their order. These leave out history that is compacted early. */
export function shareFindings(members: readonly AskedMember[], reports: readonly MemberReport[]): Finding[] {
  return members.flatMap(({ member: { id, name }, status }, at) => {
    const sample = samplesOf(reports[at]?.text ?? '', limitMetric).find(
      ({ labels }) => labels.limit === storeLimitName,
    );
    const share = sample?.value ?? sizeShare(status);
    if (share < nearShare) return [];
    const advice = 'delete keys that nobody needs, compact, or raise --quota-backend-bytes';
    const text = `member ${name || id.toString(16)} uses ${Math.round(100 * share)}% of its quota`;
    return warning('space', text, sample === undefined ? advice : `${advice}; as root, "doctor" names the prefixes`);
  });
}

function sizeShare(status: AskedMember['status']): number {
  return status instanceof Error || status.dbSizeQuota === 0 ? 0 : status.dbSizeInUse / status.dbSizeQuota;
}

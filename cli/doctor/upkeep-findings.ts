// What runs out if nobody looks: the certificates of the members, the last backup, and an upgrade
// that was never finished. Pure.

import type { ServerFacts } from '../../common/client/server-facts.ts';
import { certificateEndMetric, certificateStartMetric } from '../../common/metrics/certificate-metrics.ts';
import { firstNames } from '../../common/printable-text.ts';
import type { Validity } from '../../common/tls/validity.ts';
import { oldestRelease, releaseRefusal } from '../../common/version.ts';
import type { ReaderRecord } from '../../registry/records/reports/reader-record.ts';
import { timeText } from '../format/wall-time.ts';
import type { RunningRelease } from '../releases.ts';
import { certificateFinding, servedValidity } from './cluster-findings.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';
import type { MemberMetrics } from './load-findings.ts';
import { samplesOf } from './metric-samples.ts';

/** A daily backup may fail once. The alert RollcallBackupOld has the same figure. */
const backupAgeMsMax = 2 * 86_400_000;
const namesShownMax = 3;

/** Without metrics and facts if the member does not answer. */
export interface MemberReport extends MemberMetrics {
  readonly facts: ServerFacts;
  /** Its URL is one of the endpoints, whose certificates have findings of their own. */
  readonly isEndpoint: boolean;
}

export function memberCertificateFindings(members: readonly MemberReport[], nowMs: number): Finding[] {
  const all = members.flatMap(certificatesOf);
  if (all.length === 0) return [];
  const findings = all.map(({ name, validity }) => certificateFinding(name, validity, nowMs));
  const due = [
    ...findings.filter(({ state }) => state === 'problem'),
    ...findings.filter(({ state }) => state === 'warning'),
  ];
  if (due.length > 0) return shortened(due);
  const firstEndMs = Math.min(...all.map(({ validity }) => validity.endMs));
  return [ok('certificates', `those of the members that answer are valid until ${timeText(firstEndMs)} or longer`)];
}

/** An etcd shows only the certificate of its client port. */
function certificatesOf({ facts, isEndpoint, member, text }: MemberReport): { name: string; validity: Validity }[] {
  const starts = new Map(
    samplesOf(text, certificateStartMetric).map(({ labels, value }) => [JSON.stringify(labels), value]),
  );
  const named = samplesOf(text, certificateEndMetric).map(({ labels, value }) => {
    const name = `the ${labels.option?.endsWith('ca-file') ? 'CA' : 'certificate'} ${labels.file} of member ${member}`;
    const validity = { startMs: (starts.get(JSON.stringify(labels)) ?? 0) * 1000, endMs: value * 1000 };
    return [name, { name, validity }] as const;
  });
  // Both ports often have the same files.
  if (named.length > 0) return [...new Map(named).values()];
  const validity = isEndpoint ? undefined : servedValidity(facts);
  return validity === undefined ? [] : [{ name: `the certificate of member ${member}`, validity }];
}

/** Empty if no member tells, as on an etcd. */
export function backupFindings(members: readonly MemberMetrics[], nowMs: number): Finding[] {
  const known = members.flatMap(({ member, text }) =>
    samplesOf(text, 'rollcall_last_backup_timestamp_seconds').map(({ value }) => ({ member, atMs: value * 1000 })),
  );
  const [newest] = known.toSorted((one, other) => other.atMs - one.atMs);
  if (newest === undefined) return [];
  const isNone = newest.atMs === 0;
  const text = isNone
    ? 'no backup of this cluster is known: no member has sent one'
    : `member ${newest.member} sent the last one at ${timeText(newest.atMs)}`;
  if (!isNone && nowMs - newest.atMs <= backupAgeMsMax) return [ok('backups', text)];
  const silent = members.filter(({ member }) => !known.some((it) => it.member === member)).map(({ member }) => member);
  const advice =
    'run "rollcall snapshot save" daily, with authentication as a user with the role root; with the package: ' +
    '"systemctl enable --now rollcall-backup.timer", and "systemctl start rollcall-backup" for one at once; see docs/guides/backup.md';
  const unknown = silent.length === 0 ? '' : `; not known of ${firstNames(silent, namesShownMax)}`;
  return [warning('backups', text + unknown, advice)];
}

/** `running`: those whose release of Rollcall is known. */
export function releaseFindings(running: readonly RunningRelease[]): Finding[] {
  const byRelease = Map.groupBy(running, ({ release }) => release);
  const groups = [...byRelease]
    .map(([release, all]) => [release, all.map(({ kind, name }) => `${kind} ${name}`)] as const)
    .sort(([one], [other]) => (one < other ? -1 : 1));
  if (groups.length <= 1) return groups.map(([release]) => ok('releases', `only one is in use: ${release}`));
  const text = groups.map(([release, all]) => `${release} on ${firstNames(all, namesShownMax)}`).join('; ');
  const advice = 'finish the upgrade, as in docs/guides/upgrade.md; "rollcall version --cluster" lists all releases';
  return [warning('releases', `${groups.length} are in use: ${text}`, advice)];
}

/** They ignore what they do not know, such as aliases. Readers name no release, but all since 0.7.0 know those. */
export function oldProcessFindings(hosts: readonly RunningRelease[], readers: readonly ReaderRecord[]): Finding[] {
  const names = new Set([
    ...hosts.filter(({ release }) => releaseRefusal(release) !== undefined).map(({ name }) => name),
    ...readers.filter(({ knowsAliases }) => !knowsAliases).map(({ name }) => name.replace(/^host on /, '')),
  ]);
  if (names.size === 0) return [];
  const text = `these are older than ${oldestRelease}, and may ignore ACLs, splits and aliases: ${firstNames([...names], namesShownMax)}`;
  return [problem('releases', text, 'upgrade each now, because core nodes refuse such an agent at its next start')];
}

// What is wrong with a cluster that is an etcd: its version, and a history that grows for ever.
// Core nodes have neither problem. Pure.

import { type Finding, ok, warning } from './finding.ts';

const subject = 'etcd';

/**
 * By minor version of etcd 3, the first patch without known bugs in permissions. They are
 * GHSA-rfx7-8w68-q57q and GHSA-x35m-3gp4-4fh5 (transactions), and GHSA-xg4h-6gfc-h4m8 (watches),
 * which was not fixed in 3.4.
 */
const firstSafePatches: ReadonlyMap<number, number> = new Map([
  [5, 33],
  [6, 14],
  [7, 1],
]);
const newestMinor = Math.max(...firstSafePatches.keys());
const safeVersions = [...firstSafePatches].map(([minor, patch]) => `3.${minor}.${patch}`).join(', ');

/** An etcd that keeps more revisions than this has stopped compacting. */
export const historyRevisionsMax = 1_000_000;

/** `versions`: those of the members, such as `3.5.21`. */
export function etcdVersionFindings(versions: readonly string[]): Finding[] {
  return [...new Set(versions)].flatMap((version) => {
    const [major, minor = 0, patch = 0] = /^(\d+)\.(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number) ?? [];
    if (major === undefined) return [];
    const isSafe = major > 3 || minor > newestMinor || patch >= (firstSafePatches.get(minor) ?? Infinity);
    if (isSafe) return ok(subject, `version ${version} has no known bugs in permissions`);
    return warning(
      subject,
      `version ${version} has known bugs in permissions: with authentication on, users can reach keys outside their roles`,
      `upgrade etcd to ${safeVersions} or newer; see docs/reference/etcd.md`,
    );
  });
}

/** `keptRevision`: the old revision that was tried, if it could still be read. */
export function etcdHistoryFinding(keptRevision: number | undefined): Finding {
  if (keptRevision === undefined) return ok(subject, 'its history is compacted');
  const advice = 'start etcd with --auto-compaction-retention=1h; if it has that, this ends with the first compaction';
  const text =
    keptRevision <= 1 ? 'it has never compacted its history' : `it has not compacted ${historyRevisionsMax} revisions`;
  return warning(subject, `${text}: without compaction, the database fills up and then refuses all writes`, advice);
}

// Finds the hosts that cannot confirm a drain, and may still return the instance: they have used its
// service, and have gone silent without being removed. DESIGN.md has the rules.

import type { RecordStore } from '../../common/records/record-keys.ts';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { keeperRecord } from '../records/keeper/keeper-keys.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { failedNodeRecords, forgottenNodeRecords, nodeRecords } from '../records/nodes/node.ts';
import { type Reporter, reporterKey, reporterOf } from '../records/reports/usage-keys.ts';
import {
  coveredUntilMs,
  isScraper,
  type UsageRecord,
  type Use,
  usageRecords,
} from '../records/reports/usage-record.ts';
import type { Drain } from './drain-progress.ts';

const readsAtOnceMax = 16;

export interface SilentQuestion {
  readonly instances: Drain['instances'];
  /** The processes whose confirmations were counted, from the same read. */
  readonly readers: readonly Reporter[];
  /** The nodes that had a reader at an earlier look. The keeper may not have listed their failure yet. */
  readonly earlier?: ReadonlySet<string>;
  /** Set if `store` is the cluster of another datacenter. `name` is that of ours, if it is known. */
  readonly home?: { readonly name: string | undefined };
  readonly nowMs: number;
}

/** The names of their nodes, sorted. */
export async function silentCallers(store: RecordStore, question: SilentQuestion): Promise<string[]> {
  const { earlier, nowMs, readers } = question;
  const running = new Set(readers.flatMap(({ node, role }) => [node, reporterKey({ node, role })]));
  // `rollcall host` takes the place of the single roles, and they take its place.
  const runs = ({ node, role }: Reporter): boolean =>
    (role === 'host' ? [node] : [role, 'host'].map((each) => reporterKey({ node, role: each }))).some((key) =>
      running.has(key),
    );
  const absent = [...(await usageRecords.revisions(store)).keys()].map(reporterOf).filter((it) => !runs(it));
  if (absent.length === 0) return [];
  const [failed, registered, forgotten, keeper] = await Promise.all([
    failedNodeRecords.revisions(store),
    nodeRecords.revisions(store),
    forgottenNodeRecords.revisions(store),
    keeperRecord.getRaw(store),
  ]);
  // A `rollcall run` that was killed has no clients left, and that is far more likely than one that is cut off.
  const mayBeUnlisted = ({ node, role }: Reporter): boolean =>
    role !== 'run' &&
    (isAlone({ node, role }) || keeper === undefined || registered.has(node) || earlier?.has(node) === true);
  const silent = new Set<string>();
  const judge = async (reporter: Reporter): Promise<void> => {
    const { node } = reporter;
    const report = await usageRecords.get(store, reporterKey(reporter));
    if (report === undefined || report.modRevision < (forgotten.get(node) ?? 0)) return;
    const isSilent = failed.has(node) || (!report.record.isStopped && coveredUntilMs(report.record) >= nowMs);
    // An agent that serves only its API has no record for drains, although it runs.
    const isRunning = !isAlone(reporter) && registered.has(node) && !report.record.uses.some(needsReader);
    if (isSilent && !isRunning && mayUse(report.record, question)) silent.add(node);
  };
  const suspects = absent.filter((it) => it.node !== '' && (failed.has(it.node) || mayBeUnlisted(it)));
  await runBounded(
    suspects.map((reporter) => () => judge(reporter)),
    readsAtOnceMax,
  );
  return [...silent].sort();
}

/** A DNS responder or proxy without an agent in its process. */
function isAlone({ role }: Reporter): boolean {
  return role === 'dns' || role === 'proxy';
}

function needsReader({ direct, how, isOngoing }: Use): boolean {
  return isOngoing === true && (how !== 'api' || direct !== undefined);
}

function mayUse(report: UsageRecord, { home, instances }: SilentQuestion): boolean {
  const labels = new Set(instances.map(({ service }) => labelOfService(service)));
  const ours = home === undefined ? report.datacenter : home.name;
  const reachesUs = ({ datacenter = report.datacenter, fallbacks = [] }: Use): boolean =>
    [datacenter, ...fallbacks].some((name) => (ours === undefined ? name !== report.datacenter : name === ours));
  const uses = [...report.uses, ...report.missing].filter((use) => labels.has(use.name) && reachesUs(use));
  const readsAll = report.scanners.some(({ isOngoing, name }) => isOngoing && !isScraper(name));
  return uses.length > 0 || (home === undefined && labels.size > 0 && (readsAll || report.overflowMs !== undefined));
}

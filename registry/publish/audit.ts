// The audit: what the cluster has of the keys that this agent has put. Pure, except for its reads.
// DESIGN.md says why the agent does not watch its keys instead.

import type { Random } from '../../common/runtime/random.ts';
import { inBackground } from '../../common/wire/api/background-call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { judge, type Observation, type Publications } from './reconcile.ts';
import { areUnchanged, readKeys } from './record-calls.ts';

const periodMinMs = 10_000;
/** An audit runs once in this many lease TTLs, but at least once a minute unless the TTL is longer. */
const periodTtls = 4;
const periodMaxMs = 60_000;
/**
 * The period while another holder has one of our keys: when its lease ends, the instance is missing
 * until the next audit. A restored snapshot brings back such leases.
 */
const yieldedPeriodMs = 1000;
/** Such an audit reads all keys, so many keys make the period longer. */
const yieldedMsPerKey = 1;

export interface Findings {
  /** Keys that must be put again. */
  readonly damaged: readonly string[];
  /** The damaged keys that still belong to the lease of their put: they do not vanish by themselves. */
  readonly rewritten: ReadonlySet<string>;
  /** Keys that now belong to the lease of somebody else. */
  readonly taken: ReadonlyMap<string, bigint>;
}

/** `ours`: all leases that this agent was granted and that may still exist. */
export async function auditKeys(
  service: Service,
  published: Publications,
  ours: () => ReadonlySet<bigint>,
): Promise<Findings> {
  const revisions = revisionsOf(published, ours());
  if (revisions !== undefined && (await areUnchanged(service, revisions)))
    return findingsOf(new Map(), new Map(), ours());
  const seen = await readKeys(service, [...published.keys()]);
  return findingsOf(published, seen, ours());
}

/** The usual audit, as a background call. False if only `auditKeys` can tell. Never rejects. */
export async function seemsIntact(
  service: Service,
  published: Publications,
  ours: ReadonlySet<bigint>,
): Promise<boolean> {
  const revisions = revisionsOf(published, ours);
  return revisions !== undefined && areUnchanged(service, revisions, inBackground).catch(() => false);
}

/** The revisions of our puts; undefined if a key is in a state that only a read can settle. */
function revisionsOf(published: Publications, ours: ReadonlySet<bigint>): ReadonlyMap<string, number> | undefined {
  const revisions = new Map<string, number>();
  for (const [key, known] of published) {
    if (known.kind !== 'held' || known.modRevision === 0 || !ours.has(known.leaseId)) return undefined;
    revisions.set(key, known.modRevision);
  }
  return revisions;
}

export function findingsOf(
  published: Publications,
  seen: ReadonlyMap<string, Observation>,
  ours: ReadonlySet<bigint>,
): Findings {
  const damaged: string[] = [];
  const rewritten = new Set<string>();
  const taken = new Map<string, bigint>();
  for (const [key, known] of published) {
    const observation = seen.get(key);
    const verdict = judge(known, observation, ours);
    if (verdict === 'damaged') damaged.push(key);
    else if (verdict === 'taken' && known.kind === 'held') taken.set(key, observation?.leaseId ?? 0n);
    if (verdict === 'damaged' && observation?.leaseId === known.leaseId) rewritten.add(key);
  }
  return { damaged, rewritten, taken };
}

/** Varies by a tenth, so that agents that started together do not stay together. */
export function auditPeriodMs(published: Publications, leaseTtlSeconds: number, random: Random): number {
  const isYielding = [...published.values()].some(({ kind }) => kind === 'yielded');
  const quietMs = Math.min(periodMaxMs, periodTtls * leaseTtlSeconds * 1000);
  const yieldedMs = Math.max(yieldedPeriodMs, published.size * yieldedMsPerKey);
  const periodMs = isYielding ? yieldedMs : Math.max(promptAuditMs(leaseTtlSeconds), quietMs);
  return periodMs * (0.9 + random.next() / 5);
}

/** Within this time, damage lasts no longer than the effect of a crashed agent would. */
export function promptAuditMs(leaseTtlSeconds: number): number {
  return Math.max(periodMinMs, leaseTtlSeconds * 1000);
}

// The intentions that a restore of the cluster has weakened. Only hosts still know the former ones, so those with an
// instance report them until an operator writes the intention again. Pure.

import type { StoredIntention } from '../../registry/model/intention.ts';
import { weakeningText } from '../../registry/model/intention-change.ts';

const reportedMs = 7 * 86_400_000;

export interface Weakened {
  readonly service: string;
  readonly change: string;
  /** That of the restored intention; 0 if there is none. */
  readonly revision: number;
  /** On the wall clock. */
  readonly sinceMs: number;
}

export interface IntentionsRead {
  /** Those of the services with an instance on this machine. */
  readonly before: readonly (readonly [service: string, StoredIntention])[];
  readonly after: ReadonlyMap<string, StoredIntention>;
  /** `after` is from a cluster with another id. */
  readonly isOtherCluster: boolean;
}

export function nextWeakened(last: readonly Weakened[], read: IntentionsRead, nowMs: number): Weakened[] {
  const revisionOf = (service: string): number => read.after.get(service)?.revision ?? 0;
  const found = read.before.flatMap(([service, before]) => {
    const after = read.after.get(service);
    const isRestored = after === undefined ? read.isOtherCluster : after.revision < before.revision;
    const change = isRestored ? weakeningText({ before, after }) : '';
    return change === '' ? [] : { service, change, revision: revisionOf(service), sinceMs: nowMs };
  });
  return [...last.filter((it) => it.revision === revisionOf(it.service) && !isOld(it, nowMs)), ...found];
}

export function weakenedTexts(all: readonly Weakened[], nowMs: number): string[] {
  return all
    .filter((it) => !isOld(it, nowMs))
    .map(({ change, service }) => `a restore has weakened the intention of ${service}: ${change}; write it again`);
}

function isOld({ sinceMs }: Weakened, nowMs: number): boolean {
  return nowMs - sinceMs >= reportedMs;
}

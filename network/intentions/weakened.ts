// The intentions that a restore of the cluster has weakened. Only hosts still know the former ones, so those with an
// instance report them until an operator has enforced the intention again, or for a week. Pure.

import type { StoredIntention } from '../../registry/model/intention.ts';
import { entriesOf, weakeningText } from '../../registry/model/intention-change.ts';

const reportedMs = 7 * 86_400_000;

/** `revision` is that of the restored intention, and `untilMs` is on the wall clock. */
export type Weakened = Readonly<{ service: string; text: string; revision: number; untilMs: number }>;

export interface IntentionsRead {
  /** Those of the services with an instance on this machine. */
  readonly before: readonly (readonly [service: string, StoredIntention])[];
  readonly after: ReadonlyMap<string, StoredIntention>;
  /** `after` is from a cluster with another id. */
  readonly isOtherCluster: boolean;
}

export function nextWeakened(last: readonly Weakened[], read: IntentionsRead, nowMs: number): Weakened[] {
  const found = read.before.flatMap(([service, before]) => {
    const after = read.after.get(service);
    const isRestored = after === undefined ? read.isOtherCluster : after.revision < before.revision;
    const [change, former] = [weakeningText({ before, after }), entriesOf(before).join(', ') || 'nobody'];
    const text = `a restore has weakened the intention of ${service}: ${change}; it had allowed ${former}`;
    return isRestored && change ? { service, text, revision: after?.revision ?? 0, untilMs: nowMs + reportedMs } : [];
  });
  const isOver = ({ revision, service, untilMs }: Weakened): boolean =>
    nowMs >= untilMs || (read.after.get(service)?.mode === 'enforce' && read.after.get(service)!.revision !== revision);
  return [...last.filter((it) => !isOver(it)), ...found];
}

// Gathers the evidence for the hold rule (hold-rule.ts), and applies it to each service alone. If
// the cluster does not give the evidence in time, the instances are held: a probe ends a needless
// hold of a dead instance within a second, but nothing brings back one that was dropped.
// The same goes for a service whose split is not known.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { hasMarkHint } from '../records/drains/drained-instances.ts';
import type { Instance } from '../records/instances/instance.ts';
import { parseInstance, servicePrefix } from '../records/layouts/key-layout.ts';
import { Evidence } from './evidence.ts';
import { isHeld, type View, viewsOf } from './hold-rule.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';
import { LeaseWatch } from './lease-watch.ts';
import { type Loss, serviceOf } from './losses.ts';
import type { ServingRules } from './serving-rules.ts';

/** Together with the search for claimed addresses, well within the 10 s that readers wait. */
const evidenceMs = 3_000;

export interface HoldQuestion {
  readonly lost: readonly Loss[];
  /** The keys of all losses of the batch. Those that are registered again count as a prompt keeper saw them. */
  readonly expiredKeys: ReadonlySet<string>;
  /** The losses before these within one lease time, by service. */
  readonly earlier: ReadonlyMap<string, readonly Loss[]>;
  /** The instances that the last keeper has held, if that may have been as recently. */
  readonly inherited: readonly Instance[];
  readonly rules: ServingRules;
  /** The keeper has seen all losses up to this revision. */
  readonly revision: number;
}

interface Present {
  readonly key: string;
  readonly instance: Instance;
  /** 0n if it has none. */
  readonly lease: bigint;
}

/** The losses that the rule holds, earlier ones included. Never rejects. */
export async function lossesToHold(question: HoldQuestion, context: TermContext): Promise<ReadonlySet<Loss>> {
  const { earlier, expiredKeys, inherited, lost, revision, rules } = question;
  const evidence = new Evidence(context, evidenceMs);
  const leases = new LeaseWatch(context.service, evidence, longestTtl(lost));
  const heldBefore = Map.groupBy(inherited, ({ service }) => service);
  const decide = async (name: string, losses: readonly Loss[], isInView: View): Promise<readonly Loss[]> => {
    // `Evidence` logs the cause.
    const now = await readPresent({ name, revision: 0, heard: revision }, evidence, context).catch(() => undefined);
    if (now === undefined) return losses;
    const registered = now.present;
    const gone = [...losses, ...(earlier.get(name) ?? [])];
    const passes = [...gone, ...registered].some(
      ({ instance }) => isInView(instance) && rules.standingOf(instance) === 'always',
    );
    const isReturned = ({ instance }: Loss | Present): boolean =>
      isInView(instance) && rules.standingOf(instance) === (passes ? 'always' : 'last');
    if (!losses.some(isReturned)) return [];
    const vanished = gone.filter(isReturned);
    const present = registered.filter((it) => isReturned(it) && !expiredKeys.has(it.key));
    const others =
      registered.filter(isReturned).length - present.length + (heldBefore.get(name)?.filter(isInView).length ?? 0);
    const counts = { vanished: vanished.length + others, present: present.length };
    if (isHeld({ ...counts, fading: 0 })) return vanished;
    const fading = await leases.fadingAmong(present.map(({ lease }) => lease));
    if (isHeld({ ...counts, fading })) return vanished;
    if (now.revision === revision) return [];
    // What has expired since is neither among the losses nor present.
    const then = await readPresent({ name, revision, heard: revision }, evidence, context).catch(() => undefined);
    if (then === undefined) return vanished;
    const keys = new Set(registered.map(({ key }) => key));
    const missing = then.present.filter((it) => !keys.has(it.key) && isReturned(it));
    const expired = await leases.fadingAmong(missing.map(({ lease }) => lease));
    return isHeld({ ...counts, vanished: counts.vanished + expired, fading }) ? vanished : [];
  };
  const decisions = [...Map.groupBy(lost, serviceOf)].flatMap(([name, losses]) => {
    const split = rules.splitOf(name);
    return split === undefined ? Promise.resolve(losses) : viewsOf(split).map((view) => decide(name, losses, view));
  });
  const held = await Promise.all(decisions);
  evidence.close('cannot find out whether services have other instances: holding the expired ones');
  return new Set(held.flat());
}

export function longestTtl(losses: readonly Loss[]): number {
  return losses.reduce((longest, { lease }) => Math.max(longest, lease.ttlSeconds), 0);
}

/** Revision 0 is the newest. Leaves out what has begun drained after `heard`, because the rules lack that mark. */
async function readPresent(
  { heard, name, revision }: { readonly name: string; readonly revision: number; readonly heard: number },
  evidence: Evidence,
  { prefix, service }: TermContext,
): Promise<{ readonly present: readonly Present[]; readonly revision: number }> {
  const present: Present[] = [];
  const readAt = await eachKey(
    (request) => evidence.ask(() => service.range(request, keeperCall())),
    { ...prefixRange(servicePrefix(name, prefix)), revision },
    ({ createRevision, key, lease, value }) => {
      if (createRevision > heard && hasMarkHint(value)) return;
      const parsed = parseInstance(key, value, prefix);
      if ('instance' in parsed) present.push({ key: key.toString(), instance: parsed.instance, lease });
    },
  );
  return { present, revision: readAt };
}

// Gathers the evidence for the hold rule (hold-rule.ts), and applies it to each service alone. If
// the cluster does not give the evidence in time, the instances are held: a probe ends a needless
// hold of a dead instance within a second, but nothing brings back one that was dropped.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Instance } from '../model/instance.ts';
import { parseInstance, servicePrefix } from '../model/key-layout.ts';
import { Evidence } from './evidence.ts';
import { isHeld } from './hold-rule.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';
import { LeaseWatch } from './lease-watch.ts';
import { grouped, type Loss, serviceOf } from './losses.ts';
import type { ServingRules } from './serving-rules.ts';

/** Together with the search for claimed addresses, well within the 10 s that readers wait. */
const evidenceMs = 3_000;

export interface HoldQuestion {
  readonly lost: readonly Loss[];
  /** The losses before these within one lease time, by service. */
  readonly earlier: ReadonlyMap<string, readonly Loss[]>;
  /** The services of the instances that the last keeper has held, if that may have been as recently. */
  readonly inherited: readonly string[];
  readonly rules: ServingRules;
}

interface Present {
  readonly instance: Instance;
  /** 0n if it has none. */
  readonly lease: bigint;
}

/** The losses that the rule holds, earlier ones included. Never rejects. */
export async function lossesToHold(question: HoldQuestion, context: TermContext): Promise<ReadonlySet<Loss>> {
  const { earlier, inherited, lost, rules } = question;
  const evidence = new Evidence(context, evidenceMs);
  const leases = new LeaseWatch(context.service, evidence, longestTtl(lost));
  const heldBefore = new Map<string, number>();
  for (const name of inherited) heldBefore.set(name, (heldBefore.get(name) ?? 0) + 1);
  const decide = async (name: string, losses: readonly Loss[]): Promise<readonly Loss[]> => {
    // `Evidence` logs the cause.
    const registered = await readPresent(name, evidence, context).catch(() => undefined);
    if (registered === undefined) return losses;
    const gone = [...losses, ...(earlier.get(name) ?? [])];
    const passes = [...gone, ...registered].some(({ instance }) => rules.standingOf(instance) === 'always');
    const isReturned = ({ instance }: Loss | Present): boolean =>
      rules.standingOf(instance) === (passes ? 'always' : 'last');
    if (!losses.some(isReturned)) return [];
    const vanished = gone.filter(isReturned);
    const present = registered.filter(isReturned);
    const counts = { vanished: vanished.length + (heldBefore.get(name) ?? 0), present: present.length };
    if (isHeld({ ...counts, fading: 0 })) return vanished;
    const fading = await leases.fadingAmong(present.map(({ lease }) => lease));
    return isHeld({ ...counts, fading }) ? vanished : [];
  };
  const held = await Promise.all([...grouped(lost, serviceOf)].map(([name, losses]) => decide(name, losses)));
  evidence.close('cannot find out whether services have other instances: holding those that went silent');
  return new Set(held.flat());
}

export function longestTtl(losses: readonly Loss[]): number {
  return losses.reduce((longest, { lease }) => Math.max(longest, lease.ttlSeconds), 0);
}

async function readPresent(name: string, evidence: Evidence, { prefix, service }: TermContext): Promise<Present[]> {
  const present: Present[] = [];
  await eachKey(
    (request) => evidence.ask(() => service.range(request, keeperCall())),
    prefixRange(servicePrefix(name, prefix)),
    ({ key, lease, value }) => {
      const parsed = parseInstance(key, value, prefix);
      if ('instance' in parsed) present.push({ instance: parsed.instance, lease });
    },
  );
  return present;
}

// What `explain` says about the policy of a service: where it is answered from, and why. Pure.

import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { Explanation } from '../../registry/journal/explanation.ts';
import { isLost } from '../../registry/records/journal/journal-entry.ts';
import { tierName } from '../../registry/records/routing/nearest-tier.ts';
import { policyText, type ServicePolicy } from '../../registry/records/routing/service-policy.ts';
import { timeText } from '../format/wall-time.ts';
import type { PlacedInstances, ReadTier } from './placed-instances.ts';

type UnderPolicy = PlacedInstances & { readonly policy: ServicePolicy };

/** `answered from dc2: dc1 has 0 of 3 passing since …` */
function placementSummary({ chosen, obstacle, tiers }: PlacedInstances, explanation: Explanation): string {
  const passed = chosen === undefined ? tiers : tiers.slice(0, tiers.indexOf(chosen));
  // A zone is no reason to leave its datacenter.
  const isWithin = chosen?.datacenter === tiers[0]!.datacenter;
  const reasons = (passed.length === 0 ? [chosen!] : passed)
    .filter(({ zone }) => isWithin || zone === undefined)
    .map((tier) =>
      tierText(tier, tier.datacenter === tiers[0]!.datacenter && tier !== chosen ? explanation : undefined),
    );
  const without = `not available${obstacle === undefined ? '' : ', and clients get an error'}`;
  return `${chosen === undefined ? without : `served from ${tierName(chosen)}`}: ${reasons.join('; ')}`;
}

export function placementText(placed: UnderPolicy, explanation: Explanation): string {
  const { chosen, policy, tiers } = placed;
  const hasNoZone = policy.preferZone && tiers[0]!.zone === undefined;
  const lines = [
    placementSummary(placed, explanation),
    `  policy: ${policyText(policy)}; hosts go back after ${formatDuration(policy.failbackMs)}`,
    ...tiers.map((tier) => `  ${tier === chosen ? '>' : ' '} ${tierText(tier)}`),
    ...tagLines(placed),
    ...(hasNoZone ? ['  clients in a zone may get less; --zone NAME shows what'] : []),
  ];
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

/** The tags that clients get from another place than the whole service. */
function tagLines({ chosen, tags }: PlacedInstances): string[] {
  return [...tags]
    .filter(([, place]) => chosen !== undefined && tierName(place) !== tierName(chosen))
    .map(([tag, place]) => `  the tag ${tag} is served from ${tierName(place)}`);
}

export function placementJson(placed: PlacedInstances, explanation: Explanation): object {
  const tiers = placed.tiers.map((tier) => {
    const { datacenter, zone, passing, instances, problem } = tier;
    return { datacenter, zone, passing, total: instances.length, isChosen: tier === placed.chosen, problem };
  });
  return { summary: placementSummary(placed, explanation), policy: placed.policy, tiers };
}

/** With the explanation of our own instances, it counts those that were lost, and says since when. */
function tierText(tier: ReadTier, explanation?: Explanation): string {
  const { instances, passing, problem, zone } = tier;
  if (problem !== undefined) return `${tierName(tier)} cannot be read from here: ${problem}`;
  // The journal does not know zones.
  const ends = zone === undefined ? (explanation?.gone.map(({ end }) => end) ?? []) : [];
  const total = instances.length + ends.filter(isLost).length;
  const failed = explanation?.instances.filter(
    ({ instance, verdict }) => !verdict.isServing && instances.some(({ slot }) => slot === instance.slot),
  );
  const times = [...ends.map(({ atMs }) => atMs), ...(failed ?? []).flatMap(({ sinceMs }) => sinceMs ?? [])];
  const since = times.length === 0 ? '' : ` since ${timeText(times.reduce((a, b) => Math.max(a, b)))}`;
  const hidden = instances.filter(({ isHidden }) => isHidden).length;
  const split = hidden === 0 ? '' : ` (the split hides ${hidden})`;
  return `${tierName(tier)} has ${total === 0 ? 'no instance' : `${passing} of ${total} passing`}${since}${split}`;
}

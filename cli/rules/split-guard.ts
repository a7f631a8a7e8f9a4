// Reads the instances that a split divides, and stops a command whose split does not fit them.
// split-review.ts decides what fits.

import { printableLine } from '../../common/printable-text.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { type Split, splitText } from '../../registry/records/routing/split.ts';
import { everyInstance } from '../../registry/resolve/selector.ts';
import { emptiedServices, withFallbackMark } from '../../registry/resolve/split-parts.ts';
import { splitRefusals, splitWarnings } from '../../registry/resolve/split-review.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { placeInstances } from '../sites/placed-instances.ts';
import { readCallers, splitIgnorerNotes } from './rule-reach.ts';

export interface Guarded {
  readonly service: string;
  /** Refusals are only warnings. */
  readonly isForced: boolean;
}

/**
 * The instances of a service in all datacenters of its policy, the nearest first. For `*`, those of this
 * datacenter whose service has no split of its own.
 */
export async function readDivided(session: Session, service: string): Promise<readonly Instance[]> {
  if (service === everyService) {
    const { table } = await readRoutingIfAllowed(session);
    return (await readAllLayouts(session)).instances.flatMap(({ instance }) => {
      const label = labelOfService(instance.service);
      return table.rules.own.get(label)?.split === undefined ? withFallbackMark(instance, table.policyOf(label)) : [];
    });
  }
  const { policy, tiers } = await placeInstances(session, service, everyInstance);
  for (const { datacenter, problem } of tiers) {
    if (problem !== undefined) session.out.complain(`Warning: cannot read ${datacenter}: ${problem}`);
  }
  return tiers
    .flatMap(({ instances, zone }) => (zone === undefined ? instances : []))
    .map((instance) => withFallbackMark(instance, policy));
}

/** Resolves with the instances that it has read. */
export async function guardSplit(session: Session, guarded: Guarded, split: Split): Promise<readonly Instance[]> {
  const instances = await readDivided(session, guarded.service);
  refuse(session, guarded, splitRefusals(split, instances));
  const ignorers = splitIgnorerNotes(await readCallers(session), guarded.service).map(printableLine);
  for (const warning of [...splitWarnings(split, instances), ...ignorers]) session.out.complain(`Warning: ${warning}`);
  return instances;
}

/** A service that loses its own split gets that of `*`. */
export async function guardRemoval(session: Session, guarded: Guarded): Promise<void> {
  const { service } = guarded;
  const { rules } = (await readRoutingIfAllowed(session)).table;
  const [own, common] = [rules.own.get(policyName(service)), rules.splitOf(everyService)];
  const hasItAlready = service === everyService || (own !== undefined && own.split === undefined);
  if (common.length === 0 || hasItAlready) return;
  const text = `without a split of its own, ${service} has that of '*' (${splitText(common)})`;
  if (emptiedServices(common, await readDivided(session, service)).length === 0) session.out.complain(`Note: ${text}`);
  else refuse(session, guarded, [`${text}, which hides every available instance`]);
}

function refuse(session: Session, { isForced }: Guarded, causes: readonly string[]): void {
  if (causes.length > 0 && !isForced) {
    throw new ExitError(exitCodes.error, `${causes.join('; ')}; nothing has changed, and --force overrides this`);
  }
  for (const cause of causes) session.out.complain(`Warning: ${cause}`);
}

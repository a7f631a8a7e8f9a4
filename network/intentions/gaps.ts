// The ways to the instances of one service that the guard of their machine does not close (rule 10 of DESIGN.md). Pure.

import { grouped } from '../../common/runtime/grouped.ts';
import { noNode } from '../../registry/model/guard-records.ts';
import { distinct } from './callers.ts';
import type { KnownPlace, KnownService, MachineFacts } from './make-plan.ts';
import { tokenOf } from './plan.ts';
import { type Claim, type Holders, type Offer, offerText } from './port-claims.ts';
import { ownAddressTest } from './verdict.ts';

const gapsMax = 10;

export interface Gaps {
  /** One sentence each. */
  readonly texts: readonly string[];
  /** The registered ports that have one. */
  readonly exposed: readonly Offer[];
}

export function gapsOf(machine: MachineFacts, known: KnownService, { ofClaims }: Holders): Gaps {
  const isOfService = ({ service }: { readonly service: string }): boolean => service === known.service;
  const [claims, ofContainers] = [
    grouped(machine.claims.filter(isOfService), offerText),
    machine.gaps.filter(isOfService),
  ];
  const isHeld = heldTest(machine);
  const isGuarded = (claim: Claim): boolean =>
    isHeld(claim.address) || known.scope !== 'all' || isHeldElsewhere(known.places, machine.node, claim);
  const textsOf = (offer: Offer): string[] => {
    const own = claims.get(offerText(offer)) ?? [];
    if (!own.some(isGuarded))
      return [`${offer.host} is not an address of this machine, of its containers, or of another guarded instance`];
    const holders = own.map((claim) => ofClaims.get(claim) ?? 'SSH or Rollcall');
    const hosts = [offer.host, ...(machine.innerAddresses.includes(offer.host) ? [] : [''])];
    return [
      ...holders.flatMap((holder) => (holder === known.service ? [] : `port ${offer.port} belongs to ${holder}`)),
      ...ofContainers.flatMap(({ instance, text }) =>
        instance?.port === offer.port && hosts.includes(instance.host) ? text : [],
      ),
    ];
  };
  const ofOffers = machine.offers
    .filter((it) => isOfService(it) && it.host !== '')
    .map((it) => [it, textsOf(it)] as const);
  const ofLeads = machine.leads.flatMap(({ port, token }) =>
    token === tokenOf(known.service)
      ? `the firewall leads its port to port ${port}, which is open; register that too`
      : [],
  );
  const texts = [...ofOffers.flatMap(([, own]) => own), ...ofContainers.map(({ text }) => text), ...ofLeads];
  return {
    texts: distinct(texts).slice(0, gapsMax),
    exposed: ofOffers.flatMap(([offer, own]) => (own.length > 0 && !offer.isAside ? offer : [])),
  };
}

/** Tests whether the machine or one of its containers has an address, or had it a moment ago. */
export function heldTest(
  machine: Pick<MachineFacts, 'addresses' | 'innerAddresses' | 'outward'>,
): (address: string) => boolean {
  return ownAddressTest([...machine.addresses, ...machine.outward, ...machine.innerAddresses]);
}

/** Whether another machine than `node` has the address, and guards the port there. */
export function isHeldElsewhere(
  places: readonly KnownPlace[],
  node: string,
  { address, port }: Pick<Claim, 'address' | 'port'>,
): boolean {
  return places.some(
    (it) => it.address === address && it.port === port && !it.isStandby && ![node, noNode].includes(it.node),
  );
}

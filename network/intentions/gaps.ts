// The ways to the instances of one service that the guard of their machine does not close (rule 10 of DESIGN.md). Pure.

import { type Endpoint, noNode } from '../../registry/records/intentions/guard-records.ts';
import { distinct, type Gap, type GuardedContainer } from './callers.ts';
import type { KnownEndpoint, KnownService, MachineFacts } from './facts.ts';
import { tokenOf } from './plan.ts';
import { type Claim, type Holders, type Offer, offerText } from './port-claims.ts';
import { ownAddressTest } from './verdict.ts';

const gapsMax = 10;

export function gapsOf(
  machine: MachineFacts,
  { places, scope, service }: KnownService,
  { ofClaims, ofPorts }: Holders,
) {
  const own = <T extends { readonly service: string }>(all: readonly T[]) => all.filter((it) => it.service === service);
  const [claims, ofContainers, isHeld] = [
    Map.groupBy(own(machine.claims), offerText),
    own(machine.gaps),
    heldTest(machine),
  ];
  const textsOf = ({ host, port }: Offer): string[] => {
    const found = claims.get(offerText({ service, host, port })) ?? [];
    if (!found.some((it) => isHeld(it.address) || scope !== 'all' || isHeldElsewhere(places, machine.node, it)))
      return [`${host} is not an address of this machine, of its containers, or of another guarded instance`];
    const holders = found.map((claim) => ofClaims.get(claim) ?? 'SSH or Rollcall').filter((it) => it !== service);
    const hosts = machine.innerAddresses.includes(host) ? [host] : [host, ''];
    const bypasses = ofContainers.filter(({ instance }) => instance?.port === port && hosts.includes(instance.host));
    return [...holders.map((holder) => `port ${port} belongs to ${holder}`), ...bypasses.map(({ text }) => text)];
  };
  const offers = own(machine.offers).filter(({ host }) => host !== '');
  const isOpen = (port: number): boolean => port !== 0 && ofPorts.get(port)?.service !== service;
  const leads = machine.leads.filter(({ port, token }) => token === tokenOf(service) && isOpen(port));
  const ofLeads = leads.map(
    ({ port }) => `the firewall leads its port to port ${port}, which is open; register that too`,
  );
  const texts = distinct([...offers.flatMap(textsOf), ...ofContainers.map(({ text }) => text), ...ofLeads]);
  const registered = offers.filter(({ isAside }) => !isAside);
  const sound = registered.filter((offer) => textsOf(offer).length === 0);
  // A lead shows only when a client has taken it, so it is reported, but withdraws no instance.
  const exposed = registered.filter((offer) => leads.length > 0 || !sound.includes(offer));
  const reported = { gaps: texts.slice(0, gapsMax), exposed: distinct(exposed.map((it) => `${it.host} ${it.port}`)) };
  return { reported, sound: sound.map(offerText) };
}

/** Also those of the instances that a file or the API has registered at the address of a container. */
export function containerGaps(containers: readonly GuardedContainer[], claims: readonly Claim[]): Gap[] {
  return containers.flatMap(({ addresses, bypass: text, gaps = [] }) => {
    const inside = text ? claims.filter((it) => it.goneMs === undefined && addresses.includes(it.address)) : [];
    return [...gaps, ...inside.map(({ host, port, service }) => ({ service, text: text!, instance: { host, port } }))];
  });
}

/** Tests whether the machine or one of its containers has an address, or had it a moment ago. */
export function heldTest(machine: Pick<MachineFacts, 'addresses' | 'innerAddresses' | 'outward'>) {
  return ownAddressTest([...machine.addresses, ...machine.outward, ...machine.innerAddresses]);
}

/** Whether another machine than `node` has the address, and guards the port there. */
export function isHeldElsewhere(places: readonly KnownEndpoint[], node: string, { address, port }: Endpoint): boolean {
  const others = places.filter((it) => !it.isStandby && it.node !== node && it.node !== noNode);
  return others.some((it) => it.address === address && it.port === port);
}

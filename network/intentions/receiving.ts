// The doors and places of the instances that one service has on this machine, and which of them are guarded. Pure.

import { memberTest } from '../../common/host/network.ts';
import { type Endpoint, endpointKey, isAdmittedAt } from '../../registry/records/intentions/guard-records.ts';
import { distinct, programsOf } from './callers.ts';
import type { KnownCaller, KnownService, MachineFacts } from './facts.ts';
import { gapsOf, heldTest } from './gaps.ts';
import { ownerAt } from './listeners.ts';
import {
  distinctEndpoints,
  endpointText,
  everybody,
  type FirewallRule,
  type RuleKind,
  ruleId,
  tokenOf,
} from './plan.ts';
import { type Claim, type Holders, offerText } from './port-claims.ts';

/** The revision of a destination that is no place in the cluster. No machine filters it. */
const unwritten = Number.POSITIVE_INFINITY;

/** The lists are as in `Effects`. */
export function receiving(machine: MachineFacts, known: KnownService, holders: Holders) {
  const { intention, places, service } = known;
  const here = admissionOf(machine, known, [...machine.published, '127.0.0.1']);
  const { admittedAt, keptAt } = here;
  const { via } = machine;
  const own = new Map(
    places.flatMap((it) => (it.node === machine.node && !machine.isOut ? [[endpointText(it), it.revision]] : [])),
  );
  const revisionOf = (place: Endpoint): number => own.get(endpointText(place)) ?? unwritten;

  // Another machine may have the former address of an instance by now.
  const isHeld = heldTest(machine);
  const standing = machine.claims.filter((it) => it.goneMs === undefined || isHeld(it.address));
  const held = standing.filter((it) => it.service === service && holders.ofClaims.get(it) === service);
  const registered = held.filter(({ isAside }) => !isAside);
  const everywhere = held.filter((it) => !it.isInner && holders.ofPorts.get(it.port)?.service === service);
  const placed = [...registered, ...atOtherAddresses(machine, everywhere)];
  const isEnforced = intention.mode === 'enforce';
  const isAdmittedAnywhere = memberTest(here.sourcesAt(unwritten));
  const detour = {
    token: tokenOf(service),
    machines: keptAt(unwritten).filter((address) => !isAdmittedAnywhere(address)),
    id: ruleId(service, 'aside', isEnforced),
  };
  // The user who runs an instance has all that it serves anyway, and may check its health.
  const ownerOf = (claim: Claim): number | undefined => (claim.isInner ? undefined : ownerAt(machine.listeners, claim));
  // At a standby, the place leads to another machine, where its own programs have no special right.
  const isAway = (claim: Claim): boolean => !isHeld(claim.address);
  const door = (
    kind: RuleKind,
    first: Claim,
    { places = [], ports = [] }: Partial<Pick<FirewallRule, 'places' | 'ports'>>,
  ): FirewallRule => {
    const isElsewhere = places.length > 0 && isAway(first);
    const { sourcesAt, users } = isElsewhere ? admissionOf(machine, known, machine.published) : here;
    return {
      id: ruleId(service, kind, isEnforced),
      isEnforced,
      isRemote: false,
      places: distinctEndpoints(places),
      ports: distinct(ports),
      sources: sourcesAt(kind === 'address' ? revisionOf(first) : unwritten),
      kept: known.isUnread ? everybody : kind === 'address' ? keptAt(revisionOf(first)) : [],
      // Root passes every door in the kernel, and must not pass the proxy for that.
      users: users && distinct([users, (!isElsewhere && ownerOf(first)) || []].flat()),
      detour,
      ...(via && { via: { interfaces: via.admitted, id: ruleId(service, 'outside', isEnforced) } }),
    };
  };
  const ownerHere = (claim: Claim): unknown => isAway(claim) || ownerOf(claim);
  const alike = (claims: readonly Claim[], keyOf: (claim: Claim) => unknown): Claim[][] => [
    ...Map.groupBy(claims, keyOf).values(),
  ];
  // A machine that filters one place filters all older ones, so places with as many machines have the same.
  const ofPlaces = alike(
    placed,
    (claim) => `${ownerHere(claim)} ${own.has(endpointText(claim))} ${admittedAt(revisionOf(claim)).length}`,
  );
  const ofPorts = [...holders.ofPorts.values()].filter((claim) => claim.service === service);
  const aside = held.filter(({ isAside }) => isAside);
  const doors = [
    ...ofPlaces.map((claims) => door('address', claims[0]!, { places: claims })),
    ...alike(aside, ownerHere).map((claims) => door('aside', claims[0]!, { places: claims })),
    ...alike(ofPorts, ownerOf).map((claims) => door('aside', claims[0]!, { ports: claims.map(({ port }) => port) })),
  ];
  const keyOf = (claim: Claim): string => endpointKey(service, machine.node, claim);
  const { reported, sound } = gapsOf(machine, known, holders);
  const offered = new Set([...sound, ...(isEnforced ? machine.tolerated : [])]);
  const guarded = registered.filter((it) => own.has(endpointText(it)) && offered.has(offerText(it)));
  const unfiltered = new Set(placed.flatMap((it) => (isEnforced && keptAt(revisionOf(it)).length > 0 ? it.port : [])));
  return {
    service,
    doors,
    placeKeys: placed.map(keyOf),
    standbyKeys: placed.filter(isAway).map(keyOf),
    guarded: guarded.map(offerText),
    awaited: guarded.filter(({ port }) => unfiltered.has(port)).map(offerText),
    lingering: registered.filter((it) => it.goneMs !== undefined && own.has(endpointText(it))).map(offerText),
    sound,
    reported: {
      ...reported,
      ...(via && {
        via: { interfaces: via.interfaces, outside: via.outside, ...(via.problem && { problem: via.problem }) },
      }),
    },
  };
}

/** Who passes at the place that was created at a revision. All programs do if the intention lists one of `addresses`. */
function admissionOf(
  machine: MachineFacts,
  { callers = [], intention, service }: KnownService,
  addresses: readonly string[],
) {
  const { containers, users } = programsOf(machine, intention, addresses);
  const near = [...intention.networks, ...containers, ...(users === undefined ? machine.innerAddresses : [])];
  const isShared = memberTest(machine.shared);
  const others = callers
    .filter(({ node }) => node !== machine.node)
    .map((it) => ({ ...it, addresses: it.addresses.filter((each) => !(it.routed?.includes(each) && isShared(each))) }));
  const admittedAt = (revision: number): KnownCaller[] => others.filter((it) => isAdmittedAt(it, service, revision));
  const sourcesAt = (revision: number): string[] =>
    distinct([...near, ...admittedAt(revision).flatMap((it) => it.addresses)]);
  // Until a machine filters a place, nobody filters its new connections. Those that are open stay until its
  // filter judges them, although one that is older than the place may have passed no filter.
  const keptAt = (revision: number): string[] =>
    distinct(admittedAt(0).flatMap((it) => (isAdmittedAt(it, service, revision) ? [] : it.addresses)));
  return { users, admittedAt, sourcesAt, keptAt };
}

/** These ports at the addresses of the machine for which nobody has a claim. */
function atOtherAddresses(machine: MachineFacts, claims: readonly Claim[]): Claim[] {
  const taken = new Set(machine.claims.filter((it) => claims.some(({ port }) => port === it.port)).map(endpointText));
  return claims
    .flatMap((claim) => machine.outward.map((address) => ({ ...claim, address })))
    .filter((claim) => !taken.has(endpointText(claim)) && !isReserved(machine, claim));
}

export function isReserved({ reserved }: MachineFacts, claim: Claim): boolean {
  return (
    !claim.isInner && reserved.some(({ address, port }) => port === claim.port && ['', claim.address].includes(address))
  );
}

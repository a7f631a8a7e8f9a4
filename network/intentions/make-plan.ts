// Turns what a host knows into the plan for its kernel, and into what it may tell the cluster once the
// kernel has that plan. DESIGN.md has the rules. Pure.

import { memberTest } from '../../common/host/network.ts';
import { grouped } from '../../common/runtime/grouped.ts';
import type { CallerRecord, Confirmation, DeclaredCaller, Place } from '../../registry/model/guard-records.ts';
import { isAdmittedAt, placeKey } from '../../registry/model/guard-records.ts';
import type { StoredIntention } from '../../registry/model/intention.ts';
import { distinct, type Gap } from './callers.ts';
import { type Gaps, gapsOf, heldTest } from './gaps.ts';
import { isTcpOnly, type Listener, ownerAt } from './listeners.ts';
import { type Door, digestOf, type Lead, type Plan, placeText, tokenOf } from './plan.ts';
import { type Claim, type Holders, holdersOf, type Offer, offerText } from './port-claims.ts';
import { latestOf } from './review.ts';
import { ownAddressTest } from './verdict.ts';

const everybody = ['0.0.0.0/0', '::/0'];

export type KnownCaller = CallerRecord & { readonly node: string; readonly revision: number };
/** With `goneMs`, a restore has lost it (lost-places.ts). */
export interface KnownPlace extends Place, Pick<Claim, 'goneMs'> {
  readonly node: string;
  readonly revision: number;
  /** Its machine lacks the address. */
  readonly isStandby?: true;
}

/** All that a plan needs of the cluster for one service. */
export interface KnownService {
  readonly service: string;
  readonly intention: StoredIntention;
  /** The records of the allowed callers, if this machine has an instance. */
  readonly callers?: readonly KnownCaller[] | undefined;
  /** `callers` is empty only because it could not be read, so any open connection may be that of a caller. */
  readonly isUnread?: boolean;
  /** For each allowed caller that this machine has seen denied, the last revision of the intention that denied it. */
  readonly denials?: readonly (readonly [caller: string, revision: number])[] | undefined;
  /** Present once the intention has allowed a caller of this machine; `programs` once that was not the whole machine. */
  readonly calledBy?: 'machine' | 'programs' | undefined;
  readonly places: readonly KnownPlace[];
  /** Whether `places` has only those of this machine. */
  readonly scope?: 'own' | 'all';
  /** The cluster from which they were read. */
  readonly clusterId?: string | undefined;
}

export interface MachineFacts extends Pick<Plan, 'probers' | 'stamped' | 'trusted'> {
  readonly node: string;
  /** The cluster has removed its host, or is about to, and deletes its places. */
  readonly isOut: boolean;
  readonly addresses: readonly string[];
  /** These three are as in `MachineAddresses`. */
  readonly published: readonly string[];
  readonly outward: readonly string[];
  readonly shared: readonly string[];
  readonly innerAddresses: readonly string[];
  readonly callers: readonly DeclaredCaller[];
  readonly offers: readonly Offer[];
  readonly claims: readonly Claim[];
  readonly listeners: readonly Listener[];
  /** Where SSH and Rollcall listen. An empty address stands for all. */
  readonly reserved: readonly Place[];
  /** Those of its containers. */
  readonly gaps: readonly Gap[];
  readonly leads: readonly Lead[];
  /** The `offerText` of the ports that have reported their guard under 0.5.0. A gap does not end that. */
  readonly tolerated: readonly string[];
}

/** What is true of a machine whose kernel has the plan. */
export interface Effects {
  readonly placeKeys: readonly string[];
  /** Those of them whose address the machine lacks. */
  readonly standbyKeys?: readonly string[];
  /** The `offerText` of each port whose instance reports its guard. */
  readonly guarded: readonly string[];
  /** Those of them that an admitted machine does not filter yet. */
  readonly awaited?: readonly string[];
  /** The `offerText` of each registered port without a gap. */
  readonly sound?: readonly string[];
  /** `intention` is a revision that nobody reads. It makes the host write its record again after each change. */
  readonly filters: readonly (CallerRecord['filters'][number] & {
    readonly caller: string;
    readonly intention: number;
  })[];
  /** The callers that are the whole machine, and so have no filter. */
  readonly wholeCallers?: readonly string[];
  readonly confirmed: readonly Confirmation[];
}

/** The kinds of sightings that the source address of a packet can be. Each kind has doors of its own. */
export const doorKinds = ['address', 'aside', 'container'] as const;
export type DoorKind = (typeof doorKinds)[number];

export function doorId(service: string, kind: DoorKind, isEnforced: boolean): number {
  return Number.parseInt(digestOf([service, kind, isEnforced]).slice(0, 8), 16);
}

export function makePlan(machine: MachineFacts, services: readonly KnownService[]): { plan: Plan; effects: Effects } {
  const { probers, stamped, trusted } = machine;
  const holders = holdersOf(
    machine.claims.filter((claim) => !isReserved(machine, claim)),
    new Set(services.map(({ service }) => service)),
  );
  const gaps = new Map(services.map((known) => [known.service, gapsOf(machine, known, holders)]));
  const received = services.flatMap((known) =>
    known.callers === undefined ? [] : receiving(machine, known, { holders, gaps: gaps.get(known.service)! }),
  );
  const called = services.filter(({ calledBy }) => calledBy !== undefined);
  const doors = [...received.flatMap((each) => each.doors), ...remoteDoors(machine, called)];
  const [ports, taken] = [new Set(doors.flatMap((door) => door.ports)), new Set(received.map((it) => it.service))];
  const ofOthers = [...holders.ofClaims].flatMap(([claim, holder]) => (taken.has(holder) ? [] : claim));
  const spared = placesOf([...machine.reserved, ...ofOthers].filter(({ port }) => ports.has(port)));
  const tcpOnly = distinct(ports).filter((port) => isTcpOnly(machine.listeners, port));
  const filters = called.flatMap(({ calledBy, intention, places, service }) =>
    allowedIn(machine, intention).flatMap(({ isWhole, name }) =>
      isWhole || calledBy === 'machine'
        ? []
        : { caller: name, service, revision: latestOf(places), intention: intention.revision },
    ),
  );
  const wholeCallers = machine.callers.flatMap(({ isWhole, name }) => (isWhole ? name : []));
  const confirmed = services.map(({ callers = [], intention: { revision }, service }) => ({
    service,
    revision,
    callersRevision: latestOf(callers),
    callersCount: callers.length,
    gaps: gaps.get(service)!.texts,
    exposed: distinct(gaps.get(service)!.exposed.map(({ host, port }) => placeText({ address: host, port }))),
  }));
  const all = (list: keyof Omit<Receiving, 'doors' | 'service'>): string[] =>
    distinct(received.flatMap((it) => it[list]));
  const ofPorts = { guarded: all('guarded'), awaited: all('awaited'), sound: all('sound') };
  return {
    plan: { doors, spared, tcpOnly, probers, trusted, stamped },
    effects: {
      placeKeys: all('placeKeys'),
      standbyKeys: all('standbyKeys'),
      ...ofPorts,
      filters,
      wholeCallers,
      confirmed,
    },
  };
}

interface Receiving extends Pick<Plan, 'doors'>, Required<Omit<Effects, 'confirmed' | 'filters' | 'wholeCallers'>> {
  readonly service: string;
}

/** The doors of the instances that a service has on this machine. */
function receiving(
  machine: MachineFacts,
  known: KnownService,
  { gaps, holders }: { gaps: Gaps; holders: Holders },
): Receiving {
  const { callers = [], intention, places, service } = known;
  const { containers, users } = programsOf(machine, intention, [...machine.published, '127.0.0.1']);
  const near = [...intention.networks, ...containers, ...(users === undefined ? machine.innerAddresses : [])];
  const [isShared, isHeld] = [memberTest(machine.shared), heldTest(machine)];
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
  const own = new Map(
    places.flatMap((it) => (it.node === machine.node && !machine.isOut ? [[placeText(it), it.revision]] : [])),
  );
  const revisionOf = (place: Place): number => own.get(placeText(place)) ?? Number.POSITIVE_INFINITY;

  // Another machine may have the former address of an instance by now.
  const held = machine.claims.filter(
    (it) =>
      it.service === service && holders.ofClaims.get(it) === service && (it.goneMs === undefined || isHeld(it.address)),
  );
  const ofService = [...holders.ofPorts.values()].filter((claim) => claim.service === service);
  const registered = held.filter(({ isAside }) => !isAside);
  const placed = [...registered, ...atOtherAddresses(machine, ofService)];
  const isEnforced = intention.mode === 'enforce';
  const isAdmittedAnywhere = memberTest(sourcesAt(Number.POSITIVE_INFINITY));
  const detour = {
    token: tokenOf(service),
    machines: keptAt(Number.POSITIVE_INFINITY).filter((address) => !isAdmittedAnywhere(address)),
    id: doorId(service, 'aside', isEnforced),
  };
  // The user who runs an instance has all that it serves anyway, and may check its health.
  const ownerOf = (claim: Claim): number | undefined => (claim.isInner ? undefined : ownerAt(machine.listeners, claim));
  // At a standby, the place leads to the instance of another machine.
  const ownerHere = (claim: Claim): number | undefined => (isHeld(claim.address) ? ownerOf(claim) : undefined);
  const door = (kind: DoorKind, first: Claim, destinations: Partial<Pick<Door, 'places' | 'ports'>>): Door => ({
    id: doorId(service, kind, isEnforced),
    isEnforced,
    isRemote: false,
    places: placesOf(destinations.places ?? []),
    ports: distinct(destinations.ports ?? []),
    sources: sourcesAt(kind === 'address' ? revisionOf(first) : Number.POSITIVE_INFINITY),
    kept: known.isUnread ? everybody : kind === 'address' ? keptAt(revisionOf(first)) : [],
    // Root passes every door in the kernel, and must not pass the proxy for that.
    users: users && distinct([users, (destinations.ports ? ownerOf : ownerHere)(first) || []].flat()),
    detour,
  });
  const alike = (claims: readonly Claim[], keyOf: (claim: Claim) => unknown): Claim[][] => [
    ...grouped(claims, keyOf).values(),
  ];
  // A machine that filters one place filters all older ones, so places with as many machines have the same.
  const ofPlaces = alike(
    placed,
    (claim) => `${ownerHere(claim)} ${own.has(placeText(claim))} ${admittedAt(revisionOf(claim)).length}`,
  );
  const ofPorts = alike(ofService, ownerOf);
  const doors = [
    ...ofPlaces.map((claims) => door('address', claims[0]!, { places: claims })),
    ...alike(
      held.filter(({ isAside }) => isAside),
      ownerHere,
    ).map((claims) => door('aside', claims[0]!, { places: claims })),
    ...ofPorts.map((claims) => door('aside', claims[0]!, { ports: claims.map(({ port }) => port) })),
  ];
  const keyOf = (claim: Claim): string => placeKey(service, machine.node, claim);
  const isSound = isMissingIn(gaps.exposed.map(offerText));
  const guarded = registered.filter(
    (it) =>
      own.has(placeText(it)) && (isSound(offerText(it)) || (isEnforced && machine.tolerated.includes(offerText(it)))),
  );
  const unfiltered = new Set(placed.flatMap((it) => (isEnforced && keptAt(revisionOf(it)).length > 0 ? it.port : [])));
  return {
    service,
    doors,
    placeKeys: placed.map(keyOf),
    standbyKeys: placed.filter(({ address }) => !isHeld(address)).map(keyOf),
    guarded: guarded.map(offerText),
    awaited: guarded.filter(({ port }) => unfiltered.has(port)).map(offerText),
    sound: machine.offers.flatMap((it) => (it.service === service ? offerText(it) : [])).filter(isSound),
  };
}

/** The registered ports at the addresses of the machine for which nobody has a claim. */
function atOtherAddresses(machine: MachineFacts, claims: readonly Claim[]): Claim[] {
  const isFree = isMissingIn(machine.claims.map(placeText));
  return claims
    .flatMap((claim) => (claim.isAside ? [] : machine.outward.map((address) => ({ ...claim, address }))))
    .filter((claim) => isFree(placeText(claim)) && !isReserved(machine, claim));
}

function isMissingIn(texts: readonly string[]): (text: string) => boolean {
  const present = new Set(texts);
  return (text) => !present.has(text);
}

function remoteDoors(machine: MachineFacts, called: readonly KnownService[]): Door[] {
  const isOwn = ownAddressTest([...machine.addresses, ...machine.innerAddresses]);
  const all = called.flatMap(({ places }) => places.filter((it) => it.node !== machine.node && !isOwn(it.address)));
  // A host that has died leaves its places behind, and another one may have its address now.
  const newest = new Map(all.sort((a, b) => a.revision - b.revision).map((place) => [placeText(place), place]));
  return called.flatMap(({ calledBy, intention, places: known, service }) => {
    const places = placesOf(known.filter((place) => newest.get(placeText(place)) === place));
    // No receiver relies on the filter of a machine that has only called as a whole. It may be a router.
    const isReliedOn = calledBy === 'programs';
    const { containers, users } = programsOf(machine, intention, [
      ...machine.published,
      ...(isReliedOn ? [] : machine.addresses),
    ]);
    const sources = isReliedOn && users !== undefined ? distinct([...intention.networks, ...containers]) : everybody;
    const isEnforced = intention.mode === 'enforce';
    const id = doorId(service, 'container', isEnforced);
    return places.length === 0 ? [] : { id, isEnforced, isRemote: true, places, ports: [], sources, kept: [], users };
  });
}

/** The programs of this machine that may call. All may if the intention lists one of `addresses`. */
export function programsOf(
  machine: Pick<MachineFacts, 'callers'>,
  intention: StoredIntention,
  addresses: readonly string[],
): Pick<Door, 'users'> & Pick<DeclaredCaller, 'containers'> {
  const allowed = allowedIn(machine, intention);
  const isWhole = allowed.some((caller) => caller.isWhole) || addresses.some(memberTest(intention.networks));
  const containers = allowed.flatMap((caller) => caller.containers);
  return { containers, users: isWhole ? undefined : distinct(allowed.flatMap(({ users }) => users)) };
}

export function allowedIn({ callers }: Pick<MachineFacts, 'callers'>, intention: StoredIntention): DeclaredCaller[] {
  return callers.filter(({ name }) => intention.callers.includes(name));
}

function isReserved({ reserved }: MachineFacts, claim: Claim): boolean {
  return (
    !claim.isInner && reserved.some(({ address, port }) => port === claim.port && ['', claim.address].includes(address))
  );
}

function placesOf(places: readonly Place[]): Place[] {
  const byText = new Map(places.map(({ address, port }) => [placeText({ address, port }), { address, port }]));
  return distinct(byText.keys()).map((text) => byText.get(text)!);
}

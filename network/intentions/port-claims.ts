// Decides to which service each port of a machine belongs (rule 8 of DESIGN.md). Any client of the
// agent can register any port, so a later registration must neither open nor close that of another. Pure.

import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';

export const lingerMs = 10 * 60_000;
/** Beyond it, the oldest claims of deregistered services end early. Those of services with an intention go last. */
const lingeringMax = 2_000;

/** One port of a service that this host has registered. */
export interface Offer {
  /** A DNS label. */
  readonly service: string;
  /** The registered address, which may be a host name. Empty while that of the host is not known. */
  readonly host: string;
  readonly port: number;
  /** A file or a container names the address, so it comes from root. */
  readonly isTrusted: boolean;
  /** The port is not registered, but leads to the same container. */
  readonly isAside?: true;
}

export interface Claim extends Offer, Endpoint {
  /** The address is that of a container. */
  readonly isInner: boolean;
  /** It arrived while another service was using the port, and waits until nobody else has a right to it. */
  readonly isLate?: boolean;
  /** On the wall clock. */
  readonly goneMs?: number | undefined;
}

export interface ClaimFacts {
  /** The oldest first. */
  readonly offers: readonly Offer[];
  /** The addresses that a registered address stands for, if this machine or its containers have them, or may get them. */
  readonly localAddressesOf: (host: string, offer: Offer) => readonly string[];
  readonly innerAddresses: ReadonlySet<string>;
  readonly hasIntention: (service: string) => boolean;
  readonly nowMs: number;
}

export function offerText({ host, port, service }: Pick<Offer, 'host' | 'port' | 'service'>): string {
  return `${service} ${host} ${port}`;
}

export function hasExpired({ goneMs }: Pick<Claim, 'goneMs'>, nowMs: number): boolean {
  return goneMs !== undefined && nowMs - goneMs >= lingerMs;
}

/** The claims to a port are in the order of their arrival. One stays while it is offered, also if its address is away. */
export function nextClaims(before: readonly Claim[], facts: ClaimFacts): Claim[] {
  const { hasIntention, innerAddresses, localAddressesOf, nowMs, offers } = facts;
  const idOf = (offer: Offer): string => `${offerText(offer)} ${offer.isTrusted} ${offer.isAside}`;
  const offered = new Set(offers.map(idOf));
  const claims = new Map<string, Claim>();
  const rankOf = ({ port, service }: Offer): string => `${service} ${port}`;
  const arriving = new Set(offers.map(rankOf));
  for (const claim of before) if (claim.goneMs === undefined) arriving.delete(rankOf(claim));
  // A service without a right to the port returns as a new one, as after the rollback of its successor.
  const arrivesAgain = (claim: Claim): boolean => claim.isLate === true && arriving.has(rankOf(claim));
  for (const claim of before) {
    const isOffered = offered.has(idOf(claim)) || offered.has(idOf({ ...claim, host: '' }));
    const next = { ...claim, goneMs: isOffered ? undefined : Math.min(claim.goneMs ?? nowMs, nowMs) };
    // The next container gets the same address.
    const isOver = hasExpired(next, nowMs) || (claim.isInner && !innerAddresses.has(claim.address));
    if (!isOver && !arrivesAgain(claim)) claims.set(`${idOf(claim)} ${claim.address}`, next);
  }
  const standing = new Set(
    [...claims.values()].flatMap((it) => (it.goneMs === undefined ? idOf({ ...it, host: '' }) : [])),
  );
  // An offer without an address needs no claim of its own if an earlier one stands for it.
  for (const offer of offers.filter((it) => !standing.has(idOf(it)))) {
    for (const address of localAddressesOf(offer.host, offer)) {
      const id = `${idOf(offer)} ${address}`;
      if (!claims.has(id)) claims.set(id, { ...offer, address, isInner: innerAddresses.has(address) });
    }
  }
  const lingering = [...claims].filter(([, { goneMs }]) => goneMs !== undefined);
  lingering.sort(([, a], [, b]) => Number(hasIntention(a.service)) - Number(hasIntention(b.service)));
  for (const [id] of lingering.slice(0, -lingeringMax)) claims.delete(id);
  // A service that changes its address keeps its rank.
  const ranked = [...Map.groupBy(claims.values(), rankOf).values()].flat();
  return rivalsIn(ranked).flatMap((rivals) => withLateness(rivals, hasIntention));
}

/** The claims to each port of the machine, and to each port of a container. */
function rivalsIn(claims: readonly Claim[]): Claim[][] {
  return [...Map.groupBy(claims, ({ address, isInner, port }) => `${isInner && address} ${port}`).values()];
}

/** Decides it for the new claims, and again for all once only late ones are left. */
function withLateness(rivals: readonly Claim[], hasIntention: ClaimFacts['hasIntention']): Claim[] {
  const entitled = new Set(rivals.flatMap(({ isLate, service }) => (isLate === false ? service : [])));
  const present = rivals.filter(({ goneMs }) => goneMs === undefined);
  const next = present.find(({ isLate }) => isLate === undefined || entitled.size === 0);
  if (next !== undefined && !present.some(({ service }) => entitled.has(service))) {
    // A guarded service may only be restarting. The return of any other would open the port of its successor.
    for (const service of entitled) if (!hasIntention(service)) entitled.delete(service);
    entitled.add(next.service);
  }
  return rivals.map((claim) => ({ ...claim, isLate: !entitled.has(claim.service) }));
}

export interface Holders {
  /** The claim that has a port at all addresses of the machine that no other service has. */
  readonly ofPorts: ReadonlyMap<number, Claim>;
  /** The service that has the place of each claim. */
  readonly ofClaims: ReadonlyMap<Claim, string>;
}

/** `guarded` has the services with an intention. */
export function holdersOf(claims: readonly Claim[], guarded: ReadonlySet<string>): Holders {
  const [ofPorts, ofClaims] = [new Map<number, Claim>(), new Map<Claim, string>()];
  for (const rivals of rivalsIn(claims)) {
    const first = holderAmong(rivals, guarded);
    if (!first.isInner) ofPorts.set(first.port, first);
    for (const [address, same] of Map.groupBy(rivals, (claim) => claim.address)) {
      // Only root can say that another program has this port at another address.
      const trusted = same.filter(({ goneMs, isTrusted }) => isTrusted && goneMs === undefined);
      const holder = address === first.address ? first : (trusted[0] ?? first);
      for (const claim of same) ofClaims.set(claim, holder.service);
    }
  }
  return { ofPorts, ofClaims };
}

function holderAmong(rivals: readonly Claim[], guarded: ReadonlySet<string>): Claim {
  const entitled = rivals.filter(({ isLate }) => !isLate);
  const lastToLeave = entitled.toSorted((a, b) => (b.goneMs ?? 0) - (a.goneMs ?? 0))[0];
  // A service without an intention has nothing to protect while it is away.
  const candidates = guarded.has(lastToLeave?.service ?? '') ? entitled : [...entitled, ...rivals];
  return candidates.find(({ goneMs }) => goneMs === undefined) ?? lastToLeave ?? rivals[0]!;
}

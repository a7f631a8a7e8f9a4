// Turns what a host knows into the plan for its kernel, and into what it may tell the cluster once the
// kernel has that plan. DESIGN.md has the rules. Pure.

import type { CallerRecord, Confirmation } from '../../registry/records/intentions/guard-records.ts';
import { allowedIn, distinct, programsOf } from './callers.ts';
import type { KnownService, MachineFacts } from './facts.ts';
import { isTcpOnly } from './listeners.ts';
import { distinctEndpoints, endpointText, everybody, type FirewallRule, type Plan, ruleId } from './plan.ts';
import { holdersOf } from './port-claims.ts';
import { isReserved, receiving } from './receiving.ts';
import { latestOf } from './review.ts';
import { ownAddressTest } from './verdict.ts';

/** What is true of a machine whose kernel has the plan. */
export interface Effects {
  readonly placeKeys: readonly string[];
  /** Those of them whose address the machine lacks. */
  readonly standbyKeys?: readonly string[];
  /** The `offerText` of each port whose instance reports its guard. */
  readonly guarded: readonly string[];
  /** Those of them that an admitted machine does not filter yet. */
  readonly awaited?: readonly string[];
  /** The `offerText` of each port that is still guarded after its deregistration. */
  readonly lingering?: readonly string[];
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

export function makePlan(machine: MachineFacts, services: readonly KnownService[]): { plan: Plan; effects: Effects } {
  const { probers, stamped, trusted } = machine;
  const holders = holdersOf(
    machine.claims.filter((claim) => !isReserved(machine, claim)),
    new Set(services.map(({ service }) => service)),
  );
  const received = services.flatMap((known) => (known.callers === undefined ? [] : receiving(machine, known, holders)));
  const called = services.filter(({ calledBy }) => calledBy !== undefined);
  const doors = [...received.flatMap((each) => each.doors), ...remoteRules(machine, called)];
  const [ports, taken] = [new Set(doors.flatMap((door) => door.ports)), new Set(received.map((it) => it.service))];
  const ofOthers = [...holders.ofClaims].flatMap(([claim, holder]) => (taken.has(holder) ? [] : claim));
  const spared = distinctEndpoints([...machine.reserved, ...ofOthers].filter(({ port }) => ports.has(port)));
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
    ...(received.find((it) => it.service === service)?.reported ?? { gaps: [] }),
  }));
  const all = (list: 'awaited' | 'guarded' | 'lingering' | 'placeKeys' | 'sound' | 'standbyKeys'): string[] =>
    distinct(received.flatMap((it) => it[list]));
  const ofPlaces = { placeKeys: all('placeKeys'), standbyKeys: all('standbyKeys') };
  const ofPorts = {
    guarded: all('guarded'),
    awaited: all('awaited'),
    lingering: all('lingering'),
    sound: all('sound'),
  };
  return {
    plan: { doors, spared, tcpOnly, probers, trusted, stamped },
    effects: { ...ofPlaces, ...ofPorts, filters, wholeCallers, confirmed },
  };
}

function remoteRules(machine: MachineFacts, called: readonly KnownService[]): FirewallRule[] {
  const isOwn = ownAddressTest([...machine.addresses, ...machine.innerAddresses]);
  const all = called.flatMap(({ places }) => places.filter((it) => it.node !== machine.node && !isOwn(it.address)));
  // A host that has died leaves its places behind, and another one may have its address now.
  const newest = new Map(all.sort((a, b) => a.revision - b.revision).map((place) => [endpointText(place), place]));
  return called.flatMap(({ calledBy, intention, places: known, service }) => {
    const places = distinctEndpoints(known.filter((place) => newest.get(endpointText(place)) === place));
    // No receiver relies on the filter of a machine that has only called as a whole. It may be a router.
    const isReliedOn = calledBy === 'programs';
    const { containers, users } = programsOf(machine, intention, [
      ...machine.published,
      ...(isReliedOn ? [] : machine.addresses),
    ]);
    const sources = isReliedOn && users !== undefined ? distinct([...intention.networks, ...containers]) : everybody;
    const isEnforced = intention.mode === 'enforce';
    const id = ruleId(service, 'container', isEnforced);
    return places.length === 0 ? [] : { id, isEnforced, isRemote: true, places, ports: [], sources, kept: [], users };
  });
}

// What a plan does with a connection. guard/ruleset.ts says the same to the kernel. Addresses must have
// their one spelling. Pure.

import { memberTest } from '../../common/host/network.ts';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';
import { endpointText, type FirewallRule, type Plan, type Sender } from './plan.ts';

export type ViaDoor = FirewallRule & { readonly via: NonNullable<FirewallRule['via']> };

export class Verdicts {
  readonly #plan: Plan;
  readonly #isOwn: (address: string) => boolean;
  /** Undefined for a place that is spared. */
  readonly #byPlace = new Map<string, FirewallRule | undefined>();
  /** Undefined for a port that only places have. */
  readonly #byPort = new Map<number, FirewallRule | undefined>();
  readonly #sources = new Map<FirewallRule, (address: string) => boolean>();

  /** `addresses` are those of the machine. */
  constructor(plan: Plan, addresses: readonly string[]) {
    this.#plan = plan;
    this.#isOwn = ownAddressTest(addresses);
    for (const door of plan.doors.toReversed()) {
      for (const place of door.places) {
        this.#byPlace.set(endpointText(place), door);
        this.#byPort.set(place.port, this.#byPort.get(place.port));
      }
      for (const port of door.ports) this.#byPort.set(port, door);
    }
    for (const place of plan.spared) this.#byPlace.set(endpointText(place), undefined);
  }

  /** Whether a door has this port at any address. */
  hasPort(port: number): boolean {
    return this.#byPort.has(port);
  }

  doorAt(place: Endpoint): FirewallRule | undefined {
    const text = endpointText(place);
    if (this.#byPlace.has(text)) return this.#byPlace.get(text);
    return this.#isOwn(place.address) ? this.#byPort.get(place.port) : undefined;
  }

  /** Whether the door itself lists the sender. */
  admits(door: FirewallRule, sender: Sender): boolean {
    if (typeof sender === 'number') return door.users?.includes(sender) ?? true;
    if (!this.#sources.has(door)) this.#sources.set(door, memberTest(door.sources));
    return this.#sources.get(door)!(sender);
  }

  /** The door that refuses this connection if it has come by another interface than those of its `via`. */
  viaDoor(dialed: Endpoint, reached: Endpoint): ViaDoor | undefined {
    const doors = [dialed, reached].flatMap((place) => this.doorAt(place) ?? []).filter(({ via }) => via);
    const door = doors.find(({ isEnforced }) => isEnforced) ?? doors[0];
    return door?.via && { ...door, via: door.via, id: door.via.id };
  }

  /** The door that keeps the sender out, or would if it were enforced. NAT leads from `dialed` to `reached`. */
  refusal(sender: Sender, dialed: Endpoint, reached = dialed): FirewallRule | undefined {
    if (typeof sender === 'number' && this.#plan.trusted.includes(sender)) return undefined;
    const first = this.doorAt(dialed);
    const before = first && !this.admits(first, sender) ? first : undefined;
    if (reached === dialed || before?.isEnforced) return before;
    const door = this.doorAt(reached);
    if (door === undefined) return before;
    if (typeof sender === 'string' && !door.isRemote) {
      if (door.detour === undefined || door.detour.token === first?.detour?.token) return before;
      if (door.detour.machines.includes(sender)) return { ...door, id: door.detour.id };
    }
    return this.admits(door, sender) ? before : door;
  }
}

/** Tests whether a connection to an address stays on the machine that has `addresses`. */
export function ownAddressTest(addresses: readonly string[]): (address: string) => boolean {
  const own = new Set([...addresses, '::1', '::', '0.0.0.0']);
  return (address) => own.has(address) || address.startsWith('127.');
}

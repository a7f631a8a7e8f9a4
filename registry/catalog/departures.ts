// The instances that have left a catalog lately. A name that has just lost its last instance is empty, and not unknown:
// HAProxy keeps the servers of an unknown name, and Traefik gives the requests of an unknown service to another router.

import type { InstanceEntry } from './selection.ts';
import { ServiceEntry } from './service-entry.ts';

/** A period that has seen so many different instances ends early. */
const periodInstancesMax = 2_000;

const namesOf = ({ instance }: InstanceEntry): string => `${instance.tags} ${instance.ports?.map(({ name }) => name)}`;

export class Departures {
  /** By label: those of this period, and of the one before it. */
  #periods = [new Map<string, ServiceEntry>()];
  /** One instance stands for all of its service that have the same tags and names of ports. */
  readonly #seen = new Set<string>();

  /** `successor`: what the instance has become, if it stays. */
  add({ label, name }: ServiceEntry, member: InstanceEntry, successor?: InstanceEntry): void {
    if (successor !== undefined && namesOf(successor) === namesOf(member)) return;
    const key = `${label} ${namesOf(member)}`;
    if (this.#seen.has(key)) return;
    if (this.#seen.size >= periodInstancesMax) this.endPeriod();
    this.#seen.add(key);
    this.#periods[0]!.getOrInsertComputed(label, () => new ServiceEntry(label, name)).put(
      undefined,
      member.instance,
      member,
    );
  }

  endPeriod(): void {
    this.#periods = [new Map(), this.#periods[0]!];
    this.#seen.clear();
  }

  /** A service may be there twice. Without a label: all services. */
  services(label?: string): ServiceEntry[] {
    return this.#periods.flatMap((period) => (label === undefined ? [...period.values()] : (period.get(label) ?? [])));
  }
}

// A reader's copy of the directory of service names (service-names.ts), by DNS label. Pure.

import { dnsLabel, serviceOctetsMax } from '../model/dns-label.ts';

export function labelOfService(name: string): string {
  return dnsLabel(name, serviceOctetsMax);
}

export class NameDirectory {
  /** A keeper has listed all services. */
  isComplete = false;
  readonly #names = new Map<string, readonly string[]>();

  namesOf(label: string): readonly string[] {
    return this.#names.get(label) ?? [];
  }

  /** `name` is the end of a key of the directory. */
  set(name: string, isListed: boolean): void {
    if (name === '') {
      this.isComplete = isListed;
      return;
    }
    const label = labelOfService(name);
    const others = this.namesOf(label).filter((other) => other !== name);
    if (isListed || others.length > 0) this.#names.set(label, isListed ? [...others, name] : others);
    else this.#names.delete(label);
  }
}

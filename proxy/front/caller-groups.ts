// What calls with the same credentials share, for as long as one of them uses it. Calls with other
// credentials never get it: the cluster has decided only about these.

import { callerKey } from './caller-key.ts';

interface Entry<Group> {
  readonly group: Group;
  users: number;
}

export class CallerGroups<Group> {
  readonly #create: (metadata: ReadonlyMap<string, string>) => Group;
  readonly #entries = new Map<string, Entry<Group>>();

  constructor(create: (metadata: ReadonlyMap<string, string>) => Group) {
    this.#create = create;
  }

  /** Every user must release the group once. */
  use(metadata: ReadonlyMap<string, string>): { readonly group: Group; readonly release: () => void } {
    const key = callerKey(metadata);
    const entry = this.#entries.getOrInsertComputed(key, () => ({ group: this.#create(metadata), users: 0 }));
    entry.users++;
    const release = (): void => {
      if (--entry.users === 0) this.#entries.delete(key);
    };
    return { group: entry.group, release };
  }

  *[Symbol.iterator](): Iterator<Group> {
    for (const { group } of this.#entries.values()) yield group;
  }
}

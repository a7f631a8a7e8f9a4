// The intentions of all services. One that becomes unreadable keeps its last readable value. Pure.

import type { Instance } from '../instances/instance.ts';
import { labelOfService, quoted } from '../names/dns-label.ts';
import { intentionRecords, type StoredIntention, underIntention } from './intention.ts';

export class IntentionTable {
  /** Increases with every change. */
  version = 0;
  /** The services whose intentions have begun or ceased to be enforced. The catalog takes them out. */
  readonly switched = new Set<string>();
  readonly #byLabel = new Map<string, StoredIntention>();
  readonly #revisions = new Map<string, number>();

  get byLabel(): ReadonlyMap<string, StoredIntention> {
    return this.#byLabel;
  }

  /** The revision of every key, whether it is readable or not. */
  get revisions(): ReadonlyMap<string, number> {
    return this.#revisions;
  }

  applyTo(instance: Instance): Instance {
    if (this.#byLabel.size === 0) return instance;
    return underIntention(instance, this.#byLabel.get(labelOfService(instance.service)));
  }

  /** Returns the problem of a value that is unreadable. */
  put(name: string, value: string, revision: number): string | undefined {
    this.#revisions.set(name, revision);
    this.version++;
    if (name !== labelOfService(name)) return `the key of this intention must end with ${quoted(labelOfService(name))}`;
    const parsed = intentionRecords.read(value);
    if ('problem' in parsed) return `${parsed.problem}; hosts keep the last intention that they could read`;
    this.#set(name, { ...parsed.value, revision });
    return undefined;
  }

  delete(name: string): void {
    this.#revisions.delete(name);
    this.version++;
    this.#set(name, undefined);
  }

  #set(label: string, intention: StoredIntention | undefined): void {
    const wasEnforced = this.#byLabel.get(label)?.mode === 'enforce';
    if (intention === undefined) this.#byLabel.delete(label);
    else this.#byLabel.set(label, intention);
    if (wasEnforced !== (intention?.mode === 'enforce')) this.switched.add(label);
  }
}

// How far the registrar has carried out what it was asked for, so that a client of the agent reads
// its own writes: it registers a service and finds it in the next answer, as with Consul.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { type Changes, toldTo } from '../../common/runtime/wait.ts';
import { parseKey } from '../records/layouts/key-layout.ts';
import { labelOfService } from '../records/names/dns-label.ts';

const servicesMax = 1_000;

export class WrittenChanges {
  /** Numbers of changes: asked for, and in the cluster. */
  #asked = 0;
  #done = 0;
  #revision = 0;
  /** By label; the oldest come first. */
  readonly #byService = new Map<string, number>();
  /** The last pass failed, or there is no lease: nobody should wait. */
  #isStalled = true;
  readonly #waiting = new Set<() => void>();
  /** Calls `listener` at the end of each pass, until the returned function is called. */
  readonly onPass: Changes = toldTo(this.#waiting);

  /** The store revision of the latest change; 0 before the first. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether the cluster has had all records at least once. */
  get hasBegun(): boolean {
    return this.#done > 0;
  }

  /** Whether changes are on their way to the cluster. */
  get isPending(): boolean {
    return !this.#isStalled && this.#done < this.#asked;
  }

  asked(): void {
    this.#asked++;
  }

  /** The revision of the latest change of one service; 0 if it has not been written lately. */
  revisionOf(service: string): number {
    return this.#byService.get(labelOfService(service)) ?? 0;
  }

  at(revision: number, key: string): void {
    this.#revision = Math.max(this.#revision, revision);
    const parsed = parseKey(key);
    if (parsed.kind !== 'instance') return;
    const label = labelOfService(parsed.service);
    this.#byService.delete(label);
    this.#byService.set(label, revision);
    dropOldest(this.#byService, servicesMax);
  }

  /** A pass begins. Call the returned function at its end. */
  begin(): (succeeded: boolean) => void {
    const included = this.#asked;
    this.#isStalled = false;
    return (succeeded) => {
      if (succeeded) this.#done = included;
      this.#isStalled = !succeeded;
      this.#tell();
    };
  }

  stalled(): void {
    this.#isStalled = true;
    this.#tell();
  }

  /** Whether all changes up to this number are in the cluster, or will not get there soon. */
  includes(number: number): boolean {
    return this.#isStalled || this.#done >= number;
  }

  get latest(): number {
    return this.#asked;
  }

  #tell(): void {
    for (const listener of [...this.#waiting]) listener();
  }
}

// One definition of a service on one host, and what is true of it. A fact becomes due when its
// deadline has passed. From then on, and for as long as it is true, it binds every reader that has
// been in contact since, whatever happens to that reader later.

import { drainedKey, nodeDrainRecords } from '../../../registry/records/drains/drained-instances.ts';
import { instanceSlot } from '../../../registry/records/layouts/instance-slot.ts';
import { instanceKey, nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { heldKey } from '../../../registry/records/leases/held-record.ts';
import type { ExcuseName } from '../excuse-counts.ts';
import type { gapExcuses } from './excuses.ts';
import type { SimHost } from './host.ts';
import type { Offer } from './offer.ts';

const never = Number.POSITIVE_INFINITY;

export class Fact<Name extends string = never> {
  /** Both are infinite while it is not true, and `dueMs` also until its deadline. */
  sinceMs = never;
  dueMs = never;
  /** The excuse that has last put off its deadline, and the deadline before that. */
  #waiver: { readonly name: Name; readonly dueMs: number } | undefined;

  set(isTrue: boolean, nowMs: number): void {
    if (isTrue) this.sinceMs = Math.min(this.sinceMs, nowMs);
    else {
      this.sinceMs = never;
      this.dueMs = never;
      this.#waiver = undefined;
    }
  }

  makeDue(atMs: number): void {
    this.dueMs = Math.min(this.dueMs, atMs);
  }

  /** Readers may contradict it until it is due again. Each caller is a limit of the product. */
  excuse(name: Name): void {
    if (this.dueMs !== never) this.#waiver = { name, dueMs: this.dueMs };
    this.dueMs = never;
  }

  /** Why a reader that was last in contact at this time may contradict it. Undefined if it is not true, or binds the reader. */
  excuseFor(syncedMs: number): Name | 'notYetDue' | undefined {
    if (this.sinceMs === never || this.dueMs <= syncedMs) return undefined;
    return this.#waiver !== undefined && this.#waiver.dueMs <= syncedMs ? this.#waiver.name : 'notYetDue';
  }
}

export class Subject {
  readonly host: SimHost;
  readonly offer: Offer;
  readonly service: string;
  readonly port: number;
  readonly slot: string;
  readonly keys: Readonly<Record<'instance' | 'held' | 'mark' | 'node' | 'nodeMark', string>>;
  /** It is certainly registered, works, and is wanted. */
  readonly live = new Fact<ExcuseName<typeof gapExcuses>>();
  /** It is certainly not registered. */
  readonly gone = new Fact<'restored'>();
  /** It accepts no connections. */
  readonly dead = new Fact<'restored'>();
  readonly inMaintenance = new Fact<'restored'>();
  /** Its own drain was confirmed, and has not ended. */
  readonly drained = new Fact();
  /** Nothing in the store lets a reader return it. */
  readonly unlisted = new Fact();
  /** When the keeper last had yet to decide about its expiry. */
  undecidedMs = Number.NEGATIVE_INFINITY;
  /** When it last waited for a keeper that was missing or disturbed. */
  stalledMs = Number.NEGATIVE_INFINITY;

  constructor(host: SimHost, offer: Offer, port: number) {
    const { id, service } = offer;
    const slot = instanceSlot({ node: host.name, id, address: host.address, port });
    this.host = host;
    this.offer = offer;
    this.service = service;
    this.port = port;
    this.slot = slot;
    this.keys = {
      instance: instanceKey(service, slot),
      held: heldKey(service, slot),
      mark: drainedKey(service, slot),
      node: nodeKey(host.name),
      nodeMark: nodeDrainRecords.key(host.name),
    };
  }

  toString(): string {
    return `${this.offer.id} at ${this.host.name}:${this.port}`;
  }
}

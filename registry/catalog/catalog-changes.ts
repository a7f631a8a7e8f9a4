// When which part of the catalog changed last, and who waits for that: blocked HTTP queries, load
// balancers, pages. Revisions are those of the store. They are never too low, but may be too high
// after the store has been read again, because deletions were not seen then. They decrease only if
// the cluster was wiped or restored.

import { dnsLabel } from '../model/dns-label.ts';
import { type CatalogPart, nodeTopic, PartRevisions, partLabel } from './catalog-parts.ts';
import { ServiceRevisions } from './service-revisions.ts';
import { Subscribers } from './subscribers.ts';

export class CatalogChanges {
  /** Only of services that are not in the catalog; the others know theirs. */
  readonly #services = new ServiceRevisions();
  readonly #parts = new PartRevisions();
  /** By the node's label; exists once somebody has asked, because DNS and proxy never do. */
  #nodes: ServiceRevisions | undefined;
  readonly #subscribers = new Subscribers();
  #version = 0;
  #revision = 0;

  /** Increases with every change in the catalog. */
  get version(): number {
    return this.#version;
  }

  /** The latest store revision seen. */
  get revision(): number {
    return this.#revision;
  }

  /** The greatest revision that touched a service that is gone, or never existed. */
  ofAbsentService(label: string): number {
    return this.#services.ofAbsent(label);
  }

  ofPart(part: CatalogPart): number {
    return this.#parts.of(part);
  }

  /** The greatest revision that touched a node or one of its instances. */
  ofNode(name: string): number {
    if (this.#nodes === undefined) {
      this.#nodes = new ServiceRevisions();
      this.#nodes.loaded(this.#revision);
    }
    return this.#nodes.ofAbsent(dnsLabel(name));
  }

  /**
   * Calls `listener` after each batch of changes that touches the service with this DNS label,
   * which need not exist, and whenever the store has been read again. Returns a function that ends
   * the subscription. Throws a `SubscriberLimitError` if there are too many.
   */
  subscribe(label: string, listener: () => void): () => void {
    return this.#subscribers.add(label, listener);
  }

  /** Whether anybody has subscribed to this service. */
  isAwaited(label: string): boolean {
    return this.#subscribers.has(label);
  }

  /** Like `subscribe`, for a part of the catalog. */
  subscribeToPart(part: CatalogPart, listener: () => void): () => void {
    return this.#subscribers.add(partLabel(part), listener);
  }

  /** Like `subscribe`, for a node and the instances on it. Ask for its revision first. */
  subscribeToNode(name: string, listener: () => void): () => void {
    return this.#subscribers.add(nodeTopic(dnsLabel(name)), listener);
  }

  // Called by the catalog.

  touchService(label: string, revision: number): void {
    this.#subscribers.touch(label);
    this.touchPart('instances', revision);
  }

  touchPart(part: CatalogPart, revision: number): void {
    this.#parts.touch(part, revision);
    this.#subscribers.touch(partLabel(part));
  }

  /** `name` is called only if somebody follows nodes. */
  touchNode(name: () => string, revision: number): void {
    if (this.#nodes === undefined) return;
    const label = dnsLabel(name());
    this.#nodes.left(label, Math.max(revision, this.#nodes.ofAbsent(label)));
    this.#subscribers.touch(nodeTopic(label));
  }

  /** The service has lost its last instance. */
  serviceLeft(label: string, revision: number): void {
    this.#services.left(label, revision);
  }

  /** The catalog has applied a batch of changes. Calls those who wait for one of them. */
  applied(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#version++;
    this.#subscribers.callTouched();
  }

  /** The store has been read at `revision`. After `hasRestarted`, it counts from a lower one. */
  loaded(revision: number, hasRestarted: boolean): void {
    for (const revisions of [this.#services, this.#nodes]) {
      if (hasRestarted) revisions?.restarted(revision);
      else revisions?.loaded(revision);
    }
    this.#parts.loaded(revision, hasRestarted);
    // Not the maximum, because a cluster that was wiped restarts at 1.
    this.#revision = revision;
    this.#version++;
    this.#subscribers.touchAll();
    this.#subscribers.callTouched();
  }
}

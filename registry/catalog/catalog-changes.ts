// The index of each answer, and who waits for it to grow: blocked HTTP queries, placements, pages.
// An index is the store revision of the latest change. A change can also arrive late, because
// watches have no order, or have no revision, such as the end of the wait for a keeper. It then gets
// an index above every one that a client may have, so each changed answer has a greater index.
// Indexes decrease only if the cluster was wiped or restored.
//
// Worked example: the catalog is at revision 12, and web has the index 9. A deletion of revision 11
// arrives -> web has the index 13.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { dnsLabel } from '../records/names/dns-label.ts';
import type { CatalogPart } from './catalog-parts.ts';
import type { ServiceEntry } from './service-entry.ts';
import { Subscribers } from './subscribers.ts';

/** Topics that are not services begin with a colon, which no DNS label has. */
const partTopics = { definitions: ':definitions', nodes: ':nodes', instances: ':instances' } as const;

export class CatalogChanges {
  /** The indexes of services that are not in the catalog; the others have their own. */
  readonly #absent = new ServiceRevisions();
  readonly #parts: Record<CatalogPart, number> = { definitions: 0, nodes: 0, instances: 0 };
  /** By the node's label; exists once somebody has asked, because DNS and proxy never do. */
  #nodes: ServiceRevisions | undefined;
  readonly #subscribers = new Subscribers();
  /** The topics whose index has grown in this batch. */
  readonly #grown = new Set<string>();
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

  /** The index of a service that is gone, or never existed. */
  ofAbsentService(label: string): number {
    return this.#absent.ofAbsent(label);
  }

  ofPart(part: CatalogPart): number {
    return this.#parts[part];
  }

  /** The index of a node and its instances. */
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

  /** Like `subscribe`, for a part of the catalog. */
  subscribeToPart(part: CatalogPart, listener: () => void): () => void {
    return this.#subscribers.add(partTopics[part], listener);
  }

  /** Like `subscribe`, for a node and the instances on it. */
  subscribeToNode(name: string, listener: () => void): () => void {
    // Changes of nodes are tracked from the first question on.
    this.ofNode(name);
    return this.#subscribers.add(nodeTopic(dnsLabel(name)), listener);
  }

  // Called by the catalog.

  touchService(service: ServiceEntry, revision: number): void {
    service.revision = this.#next(service.label, service.revision, revision);
  }

  /** More than the health of its instances has changed. */
  touchDefinition(service: ServiceEntry, revision: number): void {
    service.definitionRevision = this.#next(`:definition:${service.label}`, service.definitionRevision, revision);
  }

  touchAbsentService(label: string, revision: number): void {
    this.#absent.left(label, this.#next(label, this.#absent.ofAbsent(label), revision));
  }

  touchPart(part: CatalogPart, revision: number): void {
    this.#parts[part] = this.#next(partTopics[part], this.#parts[part], revision);
  }

  touchNode(name: string, revision: number): void {
    if (this.#nodes === undefined) return;
    const label = dnsLabel(name);
    this.#nodes.left(label, this.#next(nodeTopic(label), this.#nodes.ofAbsent(label), revision));
  }

  /** The service has lost its last instance, and had this index then. */
  serviceLeft(label: string, index: number): void {
    this.#absent.left(label, index);
  }

  /** The listeners of this service, or else all, are called at the end of this batch. No index grows. */
  wake(label?: string): void {
    if (label === undefined) this.#subscribers.touchAll();
    else this.#subscribers.touch(label);
  }

  /** The catalog has applied a batch of changes. Calls those who wait for one of them. */
  applied(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#grown.clear();
    this.#version++;
    this.#subscribers.callTouched();
  }

  /**
   * The store has been read at `revision`, so what was deleted before is unknown. After
   * `hasRestarted`, the store counts from a lower revision.
   */
  loaded(revision: number, hasRestarted: boolean): void {
    for (const revisions of [this.#absent, this.#nodes]) {
      if (hasRestarted) revisions?.restarted(revision);
      else revisions?.loaded(revision);
    }
    for (const part of ['definitions', 'nodes', 'instances'] as const) {
      this.#parts[part] = hasRestarted ? revision : Math.max(this.#parts[part], revision);
    }
    // Not the maximum, because a cluster that was wiped restarts at 1.
    this.#revision = revision;
    this.wake();
    this.applied(revision);
  }

  /** A client may have the topic's index, or any revision of the catalog from another agent. */
  #next(topic: string, index: number, revision: number): number {
    if (this.#grown.has(topic)) return Math.max(index, revision);
    this.#grown.add(topic);
    this.#subscribers.touch(topic);
    return Math.max(revision, index + 1, this.#revision + 1);
  }
}

function nodeTopic(label: string): string {
  return `:node:${label}`;
}

/** How many services that are gone have a revision of their own. */
const goneMaxDefault = 10_000;

/**
 * The store revision that touched each service last, for services that are not in the catalog: clients that wait for a
 * change of `web` must notice that its last instance was removed. Memory is bounded: the revisions of services that
 * have been gone longest are merged into one lower limit, so a service may seem to have changed later than it did, but
 * never earlier.
 */
export class ServiceRevisions {
  /** By label; the longest gone come first. */
  readonly #gone = new Map<string, number>();
  readonly #goneMax: number;
  /** No other service that is absent was touched later. */
  #floor = 0;

  constructor(goneMax: number = goneMaxDefault) {
    this.#goneMax = goneMax;
  }

  /** The revision of a service that is not in the catalog. */
  ofAbsent(label: string): number {
    return Math.max(this.#gone.get(label) ?? 0, this.#floor);
  }

  /** The service has lost its last instance, at this revision. */
  left(label: string, revision: number): void {
    this.#gone.delete(label);
    this.#gone.set(label, revision);
    dropOldest(this.#gone, this.#goneMax, (oldest) => {
      this.#floor = Math.max(this.#floor, this.#gone.get(oldest)!);
      this.#gone.delete(oldest);
    });
  }

  /**
   * The whole store was read at this revision. A service may have come and gone before that without
   * being seen.
   */
  loaded(revision: number): void {
    this.#floor = Math.max(this.#floor, revision);
  }

  /** The store was wiped or restored, and its revisions have started again. */
  restarted(revision: number): void {
    this.#gone.clear();
    this.#floor = revision;
  }
}

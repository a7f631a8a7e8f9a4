// The overview as all pages see it, with the order in which its parts changed: a page that has seen
// everything up to some change gets only what came after it. Each part is turned into JSON once,
// however many pages there are.

import {
  type HealthFacts,
  healthVersion,
  knownNodes,
  knownServices,
  serviceHealth,
} from '../registry/overview/health.ts';
import { BoardParts } from './board-parts.ts';

/** Times in the parts grow old: all parts are made again after this time. */
export const renewalMs = 300_000;

export class Board {
  readonly #services = new BoardParts();
  readonly #nodes = new BoardParts();
  /** By label: when each service that flaps will have calmed down, unless it changes again. */
  #calmMs = new Map<string, number>();
  #change = 0;

  /** Increases whenever a page has something new to see. */
  get change(): number {
    return this.#change;
  }

  /** Something else has changed that pages should see. Returns the new `change`. */
  touch(): number {
    return ++this.#change;
  }

  /** Whether time alone has changed something: a service that flapped has calmed down. */
  isDue(nowMs: number): boolean {
    for (const calmMs of this.#calmMs.values()) if (calmMs <= nowMs) return true;
    return false;
  }

  /** Takes over what has changed. Costs little for services that have not. */
  refresh(facts: HealthFacts): void {
    const { catalog, history, nowMs, vacancies } = facts;
    history.dropOld(nowMs, (label) => catalog.service(label) !== undefined || vacancies.has(label));
    const change = this.#change + 1;
    const before = this.#calmMs;
    this.#calmMs = new Map([...before].filter(([, calmMs]) => calmMs > nowMs));
    const hasCalmed = (label: string): boolean => before.has(label) && !this.#calmMs.has(label);
    const age = Math.floor(nowMs / renewalMs);
    const changed = [
      this.#services.replaceAll(knownServices(facts), change, {
        nameOf: ({ label }) => label,
        versionOf: (service) => `${healthVersion(service, facts)} ${age} ${hasCalmed(service.label)}`,
        toJson: (service) => {
          const { calmMs, row } = serviceHealth(service, facts);
          if (calmMs === undefined) this.#calmMs.delete(row.label);
          else this.#calmMs.set(row.label, calmMs);
          return JSON.stringify(row);
        },
      }),
      this.#nodes.replaceAll(knownNodes(facts), change, {
        nameOf: ({ name }) => name,
        versionOf: (node) => Object.entries(node).join(),
        toJson: (node) => JSON.stringify(node),
      }),
    ];
    if (changed.includes(true)) this.#change = change;
  }

  /**
   * The fields `isFull` to `goneNodes` of an `Update`, as JSON without braces. `change` is the last
   * one that the page has seen, 0 if none.
   */
  since(change: number): string {
    const isFull = change === 0 || !this.#services.remembers(change) || !this.#nodes.remembers(change);
    const services = this.#services.since(isFull ? 0 : change);
    const nodes = this.#nodes.since(isFull ? 0 : change);
    return (
      `"isFull":${isFull},"services":${services.present},"goneServices":${services.removed},` +
      `"nodes":${nodes.present},"goneNodes":${nodes.removed}`
    );
  }
}

// The overview as all pages see it, with the order in which its parts changed: a page that has seen
// everything up to some change gets only what came after it. Each part is turned into JSON once,
// however many pages there are.

import type { Catalog } from '../registry/catalog/catalog.ts';
import type { ServiceEntry } from '../registry/catalog/service-entry.ts';
import { goneForMs } from '../registry/journal/explanation.ts';
import { dnsLabel, serviceOctetsMax } from '../registry/model/dns-label.ts';
import { rejectedDefinitions } from '../registry/model/node.ts';
import { coarseStrip } from '../registry/overview/coarse-strip.ts';
import { flappingOf } from '../registry/overview/flapping.ts';
import type { History } from '../registry/overview/history.ts';
import { isUnchecked } from '../registry/overview/instance-state.ts';
import type { ServiceRow } from '../registry/overview/rows.ts';
import { serviceRow } from '../registry/overview/service-row.ts';
import type { Troubles } from '../registry/overview/trouble-follower.ts';
import type { Vacancies } from '../registry/overview/vacancy-follower.ts';
import { asAnswered } from '../registry/resolve/selector.ts';
import { BoardParts } from './board-parts.ts';
import type { NodeRow } from './messages.ts';

/** How long a node that fell silent is listed, unless it comes back. */
const goneNodesForMs = 86_400_000;
/** Times in the parts grow old: all parts are made again after this time. */
export const renewalMs = 300_000;

export interface BoardSources {
  readonly catalog: Catalog;
  readonly history: History;
  readonly troubles: Troubles;
  readonly vacancies: Vacancies;
  readonly nowMs: number;
}

/** `entry` is undefined if all instances of the service have expired, or have left although it has callers. */
interface KnownService {
  readonly label: string;
  readonly name: string;
  readonly entry: ServiceEntry | undefined;
  readonly vacantSince?: number;
}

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
  refresh(sources: BoardSources): void {
    const { catalog, history, troubles, nowMs, vacancies } = sources;
    history.forgetBefore(nowMs - Math.max(goneForMs, goneNodesForMs), (name) => {
      const label = dnsLabel(name, serviceOctetsMax);
      return catalog.service(label) !== undefined || vacancies.has(label);
    });
    const change = this.#change + 1;
    const before = this.#calmMs;
    this.#calmMs = new Map([...before].filter(([, calmMs]) => calmMs > nowMs));
    const hasCalmed = (label: string): boolean => before.has(label) && !this.#calmMs.has(label);
    const age = Math.floor(nowMs / renewalMs);
    const changed = [
      this.#services.replaceAll(knownServices(sources), change, {
        nameOf: ({ label }) => label,
        versionOf: ({ label, name, entry, vacantSince }) =>
          `${catalog.routing.version}.${entry?.revision}.${entry?.version}.${history.versionOf(name)}.${age}${hasCalmed(label) ? ' calm' : ''} ${troubles.get(label)?.version} ${vacantSince}`,
        toJson: (service) => JSON.stringify(this.#rowOf(service, sources)),
      }),
      this.#nodes.replaceAll(knownNodes(catalog, history.goneNodes(nowMs - goneNodesForMs)), change, {
        nameOf: ({ name }) => name,
        versionOf: ({ address, gone, rejected }) => `${address} ${gone} ${rejected}`,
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

  #rowOf(
    { label, name, entry, vacantSince }: KnownService,
    { catalog, history, troubles, nowMs }: BoardSources,
  ): ServiceRow {
    const members = entry === undefined ? [] : [...asAnswered(entry, catalog.routing.policyOf(label)).members()];
    const instances = members.map(({ instance }) => instance);
    const unchecked = new Set(members.filter(isUnchecked).map(({ instance }) => instance.slot));
    const expired = history.expired(name, instances, nowMs);
    const strip = history.strip(name, instances, nowMs, unchecked);
    const flapping = flappingOf(strip, nowMs);
    if (flapping === undefined) this.#calmMs.delete(label);
    else this.#calmMs.set(label, flapping.calmMs);
    return serviceRow({
      label,
      name,
      instances,
      unchecked,
      expired,
      strip: coarseStrip(strip),
      flapsSince: flapping?.sinceMs,
      troubles: troubles.get(label)?.bySlot,
      vacantSince,
      split: catalog.routing.rules.splitOf(label),
    });
  }
}

function* knownServices({ catalog, history, nowMs, vacancies }: BoardSources): Generator<KnownService> {
  for (const entry of catalog.services()) yield { label: entry.label, name: entry.name, entry };
  for (const [label, { alarmMs, name, sinceMs }] of vacancies) {
    if (alarmMs !== undefined && catalog.service(label) === undefined)
      yield { label, name, entry: undefined, vacantSince: sinceMs };
  }
  for (const name of history.services()) {
    const label = dnsLabel(name, serviceOctetsMax);
    if (vacancies.has(label)) continue;
    if (catalog.service(label) !== undefined || history.expired(name, [], nowMs).length === 0) continue;
    yield { label, name, entry: undefined };
  }
}

function* knownNodes(catalog: Catalog, gone: ReadonlyMap<string, number>): Generator<NodeRow> {
  const present = new Set<string>();
  for (const node of catalog.nodes()) {
    const [{ name, address }, rejected] = [node, rejectedDefinitions(node)];
    present.add(name);
    yield { name, address, ...(rejected.length > 0 && { rejected }) };
  }
  for (const [name, goneMs] of gone) if (!present.has(name)) yield { name, address: '', gone: goneMs };
}

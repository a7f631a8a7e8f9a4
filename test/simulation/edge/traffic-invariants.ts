// The promises about traffic rules, for one reader: which rules it may have, and what its DNS responder
// and its balancer must make of them. invariants.ts checks which instances the reader knows.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';
import { demand } from '../journal.ts';
import { lastRulesExcuses } from './excuses.ts';
import type { Site } from './machine.ts';
import type { SimReader } from './reader.ts';
import { readMs, rules } from './rules.ts';
import { type Name, TrafficClients } from './traffic-clients.ts';
import {
  instanceTags,
  roleUnder,
  ruledNames,
  ruledServices,
  type Shares,
  splitFrom,
  type TrafficModel,
  type Written,
} from './traffic-model.ts';
import { Watcher } from './watcher.ts';

/** A process saves its copy every 10 s. */
const saveMs = 11_000;
/** Clients ask after each change, and otherwise at one look in so many. */
const looksPerQuestion = 16;
const longAgo = Number.NEGATIVE_INFINITY;

interface Process {
  readonly resolver: Resolver;
  readonly clients: TrafficClients;
  /** Blocking queries for the plain names. */
  readonly watchers: readonly Watcher[];
  /** By service: the instances and the split when clients last asked. */
  readonly asked: Map<string, string>;
  /** The names for which it has had rules. */
  readonly known: Set<string>;
}

export class TrafficInvariants {
  readonly #site: Site;
  readonly #reader: SimReader;
  readonly #model: TrafficModel;
  readonly #random: Random;
  /** When a process of this reader last had each write, or for a name, no rules. */
  readonly #hadMs = new Map<Written | string, number>();
  /** Its saved copy must have the rules of this time, or later ones. */
  #savedMs = longAgo;
  #process: Process | undefined;

  constructor(site: Site, reader: SimReader, model: TrafficModel) {
    this.#site = site;
    this.#reader = reader;
    this.#model = model;
    this.#random = seededRandom(site.random.below(2 ** 31));
  }

  /** Between two events. `isSettled`: the reader and the core are. */
  check(isSettled: boolean): void {
    const reader = this.#reader;
    if (!reader.isServing) return;
    if (isSettled && reader.disk.isFaultless) this.#savedMs = this.#site.timeline.nowMs - saveMs;
    const process = this.#currentProcess();
    for (const watcher of process.watchers) watcher.check(watcher.ask());
    for (const service of ruledServices) {
      const answer = reader.clientsOf(service).ask();
      if (!('listed' in answer)) continue;
      const records = new Map(ruledNames.map((name) => [name, this.#checkedRecord(name, process)]));
      const split = splitFrom((name) => records.get(name), service);
      const state = JSON.stringify([answer.returned, split]);
      if (process.asked.get(service) === state && this.#random.below(looksPerQuestion) > 0) continue;
      process.asked.set(service, state);
      const available = answer.listed.filter(({ slot }) => answer.returned.includes(slot));
      const tag = instanceTags[this.#random.below(instanceTags.length)]!;
      this.#checkName({ service }, available, split);
      this.#checkName(
        { service, tag },
        available.filter(({ tags }) => tags.includes(tag)),
        [],
      );
    }
  }

  #currentProcess(): Process {
    const { name, process, resolver } = this.#reader;
    if (this.#process?.resolver === resolver) return this.#process;
    const { timeline } = this.#site;
    const clients = new TrafficClients(resolver, process!, this.#random);
    const watchers = ruledServices.map((service) => new Watcher({ name, timeline, resolver, query: { service } }));
    this.#process = { resolver, clients, watchers, asked: new Map(), known: new Set() };
    return this.#process;
  }

  /** The write that the reader has: one that was stored since its last contact, or that it kept instead of a corrupt one. */
  #checkedRecord(name: string, { known, resolver }: Process): Written | undefined {
    const own = resolver.rules.own.get(name);
    const readable = this.#model.storedSince(name).filter((stored) => stored !== 'corrupt');
    const record = readable.findLast((stored) => stored?.idleTimeoutMs === own?.idleTimeoutMs);
    const sinceMs = Math.max(this.#reader.syncedMs, this.#savedMs) - readMs;
    const stored = this.#model.storedSince(name, sinceMs);
    const isKept = (this.#hadMs.get(record ?? name) ?? longAgo) >= sinceMs;
    const isRight = stored.includes(record) || (stored.includes('corrupt') && isKept);
    if (own !== undefined) known.add(name);
    const isLost = stored.includes('corrupt') && !known.has(name) && !this.#reader.disk.isFaultless;
    const isExcused = this.#site.journal.excuses.note(lastRulesExcuses, !isRight && isLost && 'nothingLeft');
    demand(
      isRight || isExcused,
      () =>
        `${rules.lastRules}: ${this.#reader.name} has ${JSON.stringify(own)} for ${name}, not ${JSON.stringify(stored)}`,
    );
    this.#hadMs.set(record ?? name, this.#site.timeline.nowMs);
    return record;
  }

  #checkName(name: Name, available: readonly Instance[], split: Shares): void {
    const { clients } = this.#process!;
    for (const way of ['addresses', 'targets', 'attempts'] as const) {
      const placesOf = (role: ReturnType<typeof roleUnder>): readonly string[] =>
        available
          .filter(({ tags }) => roleUnder(split, tags) === role)
          .map(({ address, port }) => (way === 'addresses' ? address : `${address}:${port}`));
      const [used, given] = [placesOf('used'), clients[way](name)];
      // Addresses have no weights, so they have the reserve only while it is in use.
      const shown = way === 'addresses' && used.length > 0 ? used : [...used, ...placesOf('reserve')];
      const broken = (rule: string) => () =>
        `${name.tag === undefined ? rule : rules.tagged}: ${this.#reader.name} has the ${way} [${given}], not [${shown}], for ${JSON.stringify({ ...name, split })}`;
      demand(
        given.every((place) => shown.includes(place)),
        broken(rules.hidden),
      );
      // One answer has the addresses of exactly one side.
      const due = way === 'addresses' && shown.length > 0 ? sidesOf(available, split) : [shown];
      demand(
        due.some((places) => new Set(places).symmetricDifference(new Set(given)).size === 0),
        broken(rules.split),
      );
      // The balancer also turns to the reserve while it avoids the others.
      demand(way === 'attempts' || used.length === 0 || used.includes(given[0]!), broken(rules.reserve));
    }
  }
}

/** The addresses by the first tag of the split that their instance has. */
function sidesOf(available: readonly Instance[], split: Shares): string[][] {
  const sides = Map.groupBy(available, ({ tags }) => split.find(({ tag }) => tags.includes(tag))?.tag);
  return [...sides.values()].map((side) => side.map(({ address }) => address));
}

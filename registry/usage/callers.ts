// What the reports of hosts say: who uses a service, which names are missing, and which services
// nobody asks for. Whether a name exists is decided here, by the registry of now. Pure.

import { editDistance, nearestNames } from '../../common/config/nearest.ts';
import type { Instance } from '../records/instances/instance.ts';
import { usageAgeMaxMs } from '../records/lifetimes.ts';
import { labelOfService, namesBelow } from '../records/names/dns-label.ts';
import {
  coveredUntilMs,
  type DirectKind,
  inUseMs,
  type KnownCaller,
  type LookupMethod,
  type Use,
  wrongTag,
} from '../records/reports/usage-record.ts';
import type { Aliases } from '../records/routing/service-alias.ts';
import type { ClusterUsage, HostReport } from './cluster-usage.ts';

/** When something was last asked for. */
export interface Recency {
  /** Wall-clock ms. */
  readonly lastMs: number;
  /** The host has not reported the end of this use: it goes on, or the host has failed. */
  readonly mayBeLater: boolean;
  /** It was asked for within `inUseMs`, and its host still runs. */
  readonly isInUse: boolean;
  /** It is in use, and `lastMs` is older than that. So it has been repeated. */
  readonly isSteady: boolean;
}

export interface Caller extends Recency {
  /** The alias by which it asks for the service. */
  readonly alias?: string | undefined;
  readonly host: string;
  /** Only for a host of another datacenter. */
  readonly hostDatacenter?: string | undefined;
  /** The services on that host. Any of them may be the caller, or none. */
  readonly hostServices: readonly string[];
  /** Only on evidence. */
  readonly caller?: KnownCaller | undefined;
  readonly how: LookupMethod | DirectKind;
  /** It reads a list of the API to which no split applies. */
  readonly ignoresSplit?: true;
  /** The empty tag stands for all instances. */
  readonly tags: readonly string[];
  /** The datacenter that the client asks for. */
  readonly datacenter: string;
}

export interface MissingName extends Recency {
  /** Its label. */
  readonly service: string;
  /** As clients ask for it. */
  readonly name: string;
  readonly tag?: string | undefined;
  /** Only if the client names another one. */
  readonly datacenter?: string | undefined;
  /** In the same form: `web`, or `v2.web` if only the tag is wrong. */
  readonly nearest?: string | undefined;
  readonly how: readonly Caller['how'][];
  readonly hosts: readonly string[];
}

export interface Scanner extends Recency {
  readonly host: string;
  readonly program: string;
}

export interface UnusedService {
  readonly service: string;
  readonly instances: number;
  /** Absent if no use is known. */
  readonly lastMs?: number | undefined;
}

/** What the reports may lack. */
export interface ReportCoverage {
  /** Nothing is known about earlier times. Absent if no host has reported. */
  readonly knownSinceMs?: number | undefined;
  readonly reportingHosts: number;
  /** Hosts that run without reporting, or that use more than a report holds. */
  readonly notReporting: readonly string[];
  /** Hosts whose reports begin after the time in question. */
  readonly reportingLater: readonly string[];
}

export interface UsageFacts {
  readonly usage: ClusterUsage;
  /** All that are registered in our datacenter. */
  readonly instances: Iterable<Pick<Instance, 'service' | 'node' | 'tags'>>;
  /** A name that has become an alias is not missing. */
  readonly aliases?: Aliases;
  /** The reports in other datacenters, by their names. */
  readonly remotes?: ReadonlyMap<string, ClusterUsage> | undefined;
}

interface Registered {
  readonly name: string;
  /** In lower case. */
  readonly spellings: Set<string>;
  readonly tags: Set<string>;
  instances: number;
}

interface Sighting extends Recency {
  readonly use: Use;
  readonly record: HostReport;
  readonly remote: string | undefined;
  /** It was not asked for after this time. */
  readonly latestMs: number;
}

/** Finding the nearest name compares a name with all others. */
const suggestedMax = 200;
/** Hosts that start together do not start in the same moment. */
const startSlackMs = 600_000;

export class UsageIndex {
  readonly #facts: UsageFacts;
  readonly #services = new Map<string, Registered>();
  readonly #servicesByNode = new Map<string, Set<string>>();
  /** By the label of the service. */
  readonly #sightings = new Map<string, Sighting[]>();
  /** Some of the same, by the label of the alias that was asked for. */
  readonly #byAlias = new Map<string, Sighting[]>();

  constructor(facts: UsageFacts) {
    this.#facts = facts;
    for (const instance of facts.instances) this.register(instance);
    this.#addUses(facts.usage, undefined, () => true);
    // Without a host of ours, we do not know what others call this datacenter.
    const own = new Set(facts.usage.records.map(({ datacenter }) => datacenter));
    const isOurs = (name: string | undefined): boolean => name !== undefined && (own.size === 0 || own.has(name));
    for (const [name, usage] of facts.remotes ?? []) {
      this.#addUses(usage, name, ({ datacenter, fallbacks = [] }) => [datacenter, ...fallbacks].some(isOurs));
    }
  }

  /** Sorted. */
  servicesOn(node: string): readonly string[] {
    return [...(this.#servicesByNode.get(node) ?? [])].sort();
  }

  /** Ordered by host. */
  callers(service: string): Caller[] {
    const keyOf = ({ record, remote = '', use }: Sighting): string =>
      [
        remote,
        record.node,
        use.caller?.service,
        use.caller?.evidence,
        use.direct ?? use.how,
        use.datacenter,
        use.alias ?? use.name,
      ].join('\n');
    const label = labelOfService(service);
    return groups([...(this.#sightings.get(label) ?? []), ...(this.#byAlias.get(label) ?? [])], keyOf).map((all) => {
      const [{ record, remote, use }] = all;
      return {
        host: record.node,
        hostDatacenter: remote,
        hostServices: remote === undefined ? this.servicesOn(record.node) : [],
        caller: use.caller,
        how: use.direct ?? use.how,
        ...(all.some((each) => each.isInUse && each.use.ignoresSplit) && { ignoresSplit: true as const }),
        alias: all.at(-1)!.use.alias,
        tags: distinct(all.flatMap(({ use: { tag = '' } }) => (tag === wrongTag ? [] : tag))),
        datacenter: use.datacenter ?? record.datacenter,
        ...latest(all),
      };
    });
  }

  /** The most recent come first. */
  missing(): MissingName[] {
    const { records } = this.#facts.usage;
    // Resolvers try the name of a host below each search domain.
    const nodes = new Set([...this.#servicesByNode.keys(), ...records.map(({ node }) => node)].map(labelOfService));
    const sightings = [...this.#sightings.values()].flat().filter((each) => this.#isMissing(each));
    const real = sightings.filter(({ use }) => use.how !== 'dns' || !nodes.has(use.name));
    const names = groups(real, ({ use }) => [use.spelling ?? use.name, use.tag, use.datacenter].join('\n')).map(
      (all) => ({
        service: all[0].use.name,
        name: all[0].use.spelling ?? all[0].use.name,
        tag: all[0].use.tag,
        datacenter: all[0].use.datacenter,
        how: distinct(all.map(({ use }) => use.direct ?? use.how)),
        hosts: distinct(all.map(({ record }) => record.node)),
        ...latest(all),
      }),
    );
    return names
      .sort((a, b) => Number(b.isInUse) - Number(a.isInUse) || b.lastMs - a.lastMs)
      .map((name, at) => ({ ...name, nearest: at < suggestedMax ? this.#nearest(name) : undefined }));
  }

  /** The services that nobody can have asked for since this time, as far as hosts report. */
  unused(sinceMs: number): UnusedService[] {
    const unused = [...this.#services].flatMap(([label, { name, instances }]) => {
      const all = (this.#sightings.get(label) ?? []).filter(mayReachUs);
      if (all.some(({ isInUse, latestMs }) => isInUse || latestMs >= sinceMs)) return [];
      return { service: name, instances, lastMs: latest(all).lastMs || undefined };
    });
    return unused.sort((a, b) => (a.service < b.service ? -1 : 1));
  }

  scanners(): Scanner[] {
    const { nowMs, records } = this.#facts.usage;
    const all = records.flatMap((record) => record.scanners.map((use) => sightingOf(use, record, undefined, nowMs)));
    return groups(all, ({ record, use }) => `${record.node}\n${use.name}`).map((each) => ({
      host: each[0].record.node,
      program: each[0].use.name,
      ...latest(each),
    }));
  }

  /** `sinceMs`: the beginning of the time in question; default: all that is known. */
  coverage(sinceMs?: number): ReportCoverage {
    const { remotes = [], usage } = this.#facts;
    const startMs = usage.records.reduce((first, record) => Math.min(first, record.sinceMs), Infinity);
    const knownSinceMs = Math.max(startMs, usage.nowMs - usageAgeMaxMs);
    const fromMs = Math.max(knownSinceMs, sinceMs ?? 0);
    const hostsWith = (has: (record: HostReport) => boolean, more = (_: ClusterUsage): readonly string[] => []) =>
      [['', usage] as const, ...remotes].flatMap(([name, each]) =>
        distinct([...more(each), ...each.records.filter(has).map(({ node }) => node)]).map((node) =>
          name === '' ? node : `${node} (${name})`,
        ),
      );
    return {
      knownSinceMs: Number.isFinite(knownSinceMs) ? knownSinceMs : undefined,
      reportingHosts: hostsWith(({ isCurrent }) => isCurrent).length,
      notReporting: hostsWith(
        // An overflow that goes on is no reason to write the record again.
        ({ isCurrent, overflowMs = 0, writtenMs }) =>
          overflowMs >= fromMs || (isCurrent && overflowMs >= writtenMs - inUseMs),
        ({ unreported }) => unreported,
      ),
      reportingLater: hostsWith((record) => record.isCurrent && record.sinceMs > fromMs + startSlackMs),
    };
  }

  /** Adds an instance to those of the facts. */
  register({ node, service, tags }: Pick<Instance, 'service' | 'node' | 'tags'>): void {
    const label = labelOfService(service);
    const known = this.#services.getOrInsertComputed(label, () => ({
      name: service,
      spellings: new Set(),
      tags: new Set(),
      instances: 0,
    }));
    known.instances++;
    known.spellings.add(service.toLowerCase());
    for (const tag of tags) for (const name of [tag.toLowerCase(), ...namesBelow(tag)]) known.tags.add(name);
    if (node !== '') this.#servicesByNode.set(node, (this.#servicesByNode.get(node) ?? new Set<string>()).add(service));
  }

  #addUses({ nowMs, records }: ClusterUsage, remote: string | undefined, counts: (use: Use) => boolean): void {
    for (const record of records) {
      for (const use of [...record.uses, ...record.missing].filter(counts)) {
        const sighting = sightingOf(use, record, remote, nowMs);
        this.#sightings.getOrInsert(use.name, []).push(sighting);
        if (use.alias !== undefined) this.#byAlias.getOrInsert(use.alias, []).push(sighting);
      }
    }
  }

  /** For other datacenters, only the host knows. A name that once existed counts while it is in use. */
  #isMissing({ isInUse, record, remote, use }: Sighting): boolean {
    if (remote !== undefined || this.#facts.aliases?.has(use.name)) return false;
    const wasMissing = record.missing.includes(use);
    if (use.datacenter !== undefined || use.fallbacks !== undefined) return wasMissing && !this.#exists(use);
    return (wasMissing || isInUse) && !this.#exists(wasMissing ? use : { name: use.name });
  }

  #exists({ datacenter, name, spelling, tag }: Pick<Use, 'datacenter' | 'name' | 'spelling' | 'tag'>): boolean {
    const known = datacenter === undefined ? this.#services.get(name) : undefined;
    if (known === undefined || (spelling !== undefined && !known.spellings.has(spelling))) return false;
    return tag === undefined || tag.split(',').every((each) => known.tags.has(each));
  }

  #nearest({ datacenter, service, tag }: Pick<MissingName, 'datacenter' | 'service' | 'tag'>): string | undefined {
    if (datacenter !== undefined) return undefined;
    const known = this.#services.get(service);
    if (known !== undefined && tag === undefined) return known.name;
    if (known === undefined) {
      const label = closeName(service, this.#services.keys());
      return label && this.#services.get(label)!.name;
    }
    const nearest = closeName(tag ?? '', known.tags);
    return nearest && `${nearest}.${known.name}`;
  }
}

/** Nobody has typed these names just now, so `web` must not be offered for `db`. */
function closeName(name: string, names: Iterable<string>): string | undefined {
  return nearestNames(name, names, 3).find(
    (near) => near.includes(name) || name.includes(near) || editDistance(name, near) <= Math.ceil(name.length / 3),
  );
}

function sightingOf(use: Use, record: HostReport, remote: string | undefined, nowMs: number): Sighting {
  const latestMs = use.isOngoing ? Math.min(nowMs, coveredUntilMs(record)) : (use.untilMs ?? use.lastMs);
  const isOngoing = use.isOngoing === true;
  const mayBeLater = isOngoing || use.untilMs !== undefined;
  const isInUse = isOngoing && record.isCurrent;
  const isSteady = isInUse && nowMs - use.lastMs > inUseMs;
  return { use, record, remote, lastMs: use.lastMs, latestMs, mayBeLater, isInUse, isSteady };
}

/** False for a host of ours that asks only for other datacenters. */
function mayReachUs({ record, remote, use }: Sighting): boolean {
  return remote !== undefined || use.datacenter === undefined || use.fallbacks?.includes(record.datacenter) === true;
}

function latest(all: readonly Recency[]): Recency {
  return {
    lastMs: all.reduce((last, { lastMs }) => Math.max(last, lastMs), 0),
    mayBeLater: all.some(({ mayBeLater }) => mayBeLater),
    isInUse: all.some(({ isInUse }) => isInUse),
    isSteady: all.some(({ isSteady }) => isSteady),
  };
}

/** Ordered by their keys. */
function groups<T>(items: readonly T[], keyOf: (item: T) => string): [T, ...T[]][] {
  const byKey = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    if (byKey.get(key)?.push(item) === undefined) byKey.set(key, [item]);
  }
  return [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
}

function distinct<T extends string>(texts: readonly T[]): T[] {
  return [...new Set(texts)].sort();
}

// The placements of one process: which places the policy gives each service, and how long its
// placement lasts. With a policy for all services, every random name has a policy, and must cost no
// memory. So only a service that exists somewhere, or that somebody waits for, gets a placement.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Source, Sources } from '../catalog/source.ts';
import { Subscribers } from '../catalog/subscribers.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { policyDefaults, policyRecords, type ServicePolicy } from '../records/routing/service-policy.ts';
import type { TierSource } from './choice.ts';
import { Placement } from './placement.ts';

/** Beyond this, the oldest that nobody waits for is made again at its next use. */
const placementsMax = 50_000;

export interface PlacementsOptions {
  readonly sources: Sources;
  /** The client's zone in lower case; empty if it has none. */
  readonly zone: string;
  /** An answer has changed although no catalog has. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class Placements {
  readonly byLabel = new Map<string, Placement>();
  /** Shared by all services that are too unknown to have a placement. It exceeds each version that they have had. */
  absentVersion: number;
  readonly #options: PlacementsOptions;
  readonly #subscribers = new Subscribers();
  #version = 0;

  constructor(options: PlacementsOptions) {
    this.#options = options;
    this.absentVersion = this.#nextVersion();
  }

  /** It is the wall clock in ms or more, so it also increases over a restart. */
  #nextVersion(): number {
    this.#version = Math.max(this.#version + 1, Math.floor(this.#options.clock.wallMs()));
    return this.#version;
  }

  policyOf(label: string): ServicePolicy {
    return this.#options.sources.home.catalog.routing.policyOf(label) ?? policyDefaults;
  }

  /** The places that the policy gives this client, the nearest first. Connects to their datacenters. */
  placesOf(service: string, label: string, { failover, preferZone }: ServicePolicy): readonly TierSource[] {
    const { sources, zone } = this.#options;
    const { catalog } = sources.home;
    const home: TierSource = { source: sources.home, zone: undefined, isHome: true, need: { service } };
    const near = preferZone && zone !== '' ? [{ ...home, zone }, home] : [home];
    if (failover.length === 0) return near;
    const entry = catalog.service(label);
    // Names that nobody knows here must not cost a watch there.
    const exists = entry !== undefined || catalog.routing.policies.has(label);
    const need = { service: entry?.name ?? service, exists, isFallback: true };
    return [...near, ...this.#remotesOf(failover).map((source) => ({ source, zone: undefined, isHome: false, need }))];
  }

  /** Opens it if the service exists, and its policy has several places or `isAlways` is set. */
  of(service: string, label: string, isAlways = false): Placement | undefined {
    const known = this.byLabel.get(label);
    if (known !== undefined) return known;
    const policy = this.policyOf(label);
    const hasChoice = isAlways || policy.preferZone || policy.failover.length > 0;
    return hasChoice && this.#isWanted(label, policy) ? this.#open(service, label) : undefined;
  }

  /** Calls `listener` when the policy of the service has changed, or what it gives. */
  subscribe(service: string, listener: () => void): () => void {
    const label = labelOfService(service);
    const isAbsent = this.of(service, label, true) === undefined;
    const unsubscribe = this.#subscribers.add(label, listener);
    // That somebody waits for a service changes no answer.
    if (isAbsent) this.#open(service, label).version = this.absentVersion;
    return unsubscribe;
  }

  /** Policies, rules or datacenters have changed. */
  reconsider(): void {
    // Connecting takes several round trips, which no client should wait for.
    for (const policy of this.#options.sources.home.catalog.routing.policies.values()) {
      this.#remotesOf(policy?.failover ?? []);
    }
    for (const [label, placement] of [...this.byLabel]) {
      const { places, policy } = placement.options;
      const { service } = places[0]!.need;
      const now = this.policyOf(label);
      const sources = this.placesOf(service, label, now).map(({ source }) => source);
      const hasSamePlaces = sources.length === places.length && places.every((it, at) => it.source === sources[at]);
      if (!hasSamePlaces || policyRecords.format(now) !== policyRecords.format(policy)) {
        this.#drop(label);
        this.#open(service, label).review();
      } else if (placement.hasOldSplit) placement.review();
    }
  }

  /** Drops those whose services are gone, or with `dropsIdle` were not asked for since the last such call. */
  sweep(dropsIdle: boolean): void {
    for (const [label, placement] of this.byLabel) {
      const isIdle = dropsIdle && !placement.isUsed && !this.#subscribers.has(label);
      if (isIdle || !this.#isWanted(label, placement.options.policy)) this.#drop(label);
      if (dropsIdle) placement.isUsed = false;
    }
  }

  close(): void {
    for (const label of this.byLabel.keys()) this.#drop(label);
  }

  #remotesOf(names: readonly string[]): readonly Source[] {
    return names.flatMap((name) => this.#options.sources.remote(name) ?? []);
  }

  #isWanted(label: string, { failover }: ServicePolicy): boolean {
    const { home } = this.#options.sources;
    if (this.#subscribers.has(label) || home.catalog.routing.policies.has(label)) return true;
    return [home, ...this.#remotesOf(failover)].some(({ catalog }) => catalog.service(label) !== undefined);
  }

  #open(service: string, label: string): Placement {
    for (const other of this.byLabel.keys()) {
      if (this.byLabel.size < placementsMax) break;
      if (!this.#subscribers.has(other)) this.#drop(other);
    }
    const policy = this.policyOf(label);
    const placement = new Placement({
      ...this.#options,
      label,
      policy,
      split: () => this.#options.sources.home.catalog.routing.rules.splitOf(label),
      places: this.placesOf(service, label, policy),
      nextVersion: () => this.#nextVersion(),
      onReview: (isTimed) => {
        this.#subscribers.touch(label);
        this.#subscribers.callTouched();
        if (isTimed) this.#options.onChange();
      },
    });
    this.byLabel.set(label, placement);
    return placement;
  }

  #drop(label: string): void {
    const placement = this.byLabel.get(label);
    if (placement === undefined) return;
    if (placement.version > this.absentVersion) this.absentVersion = this.#nextVersion();
    placement.close();
    this.byLabel.delete(label);
  }
}

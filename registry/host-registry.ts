// The registry as one process has it: its datacenters, the resolver on top of them, one candidacy
// for the keeper, and one status report. Agent, DNS responder and proxy get it as an argument,
// so in one process they share it, and cannot disagree.

import { Pace } from '../common/client/pace.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import { type Changes, toldTo, waitUntil } from '../common/runtime/wait.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { FullStore } from './catalog/may-be-held.ts';
import { layoutsOf, type RegistryValues, withSlash } from './catalog/registry-options.ts';
import { createKeeper, type RawProbes } from './create-keeper.ts';
import { DirectClients } from './direct/direct-clients.ts';
import { Datacenter } from './follow/datacenter.ts';
import { Datacenters } from './follow/datacenters.ts';
import { OwnInstances, type OwnRecords } from './follow/own-instances.ts';
import {
  type CopyMedium,
  type CopySource,
  openRegistryCopy,
  type RegistryCopyOptions,
} from './follow/registry-copy.ts';
import { HealthCounter, type HealthCounts } from './health-counter.ts';
import type { Keeper } from './keeper/keeper.ts';
import type { KeyLayout } from './records/layouts/key-layout.ts';
import { labelOfService } from './records/names/dns-label.ts';
import { type Reporter, reporterName } from './records/reports/usage-keys.ts';
import { HostAddresses, type HostLookup } from './resolve/host-addresses.ts';
import { Resolver } from './resolve/resolver.ts';
import type { AccessTo } from './sites/site-access.ts';
import { homeOf } from './sites/site-options.ts';
import { type Answering, StatusReport } from './status-report.ts';
import type { HostUsage } from './usage/host-usage.ts';
import { TrafficReporter } from './usage/traffic-reporter.ts';
import { UsageReporter } from './usage/usage-reporter.ts';

export interface HostRegistryOptions extends RoleEnvironment {
  readonly service: Service & CopySource;
  readonly values: RegistryValues & RegistryCopyOptions['values'];
  readonly reporter: Reporter;
  readonly access: AccessTo;
  /** For the keeper. */
  readonly probes: RawProbes;
  /** For the saved copies. Default: the disk. */
  readonly medium?: CopyMedium;
}

export class HostRegistry {
  readonly resolver: Resolver;
  readonly home: Datacenter;
  readonly status: StatusReport;
  readonly directClients: DirectClients;
  /** For all bulk work of this process in its own cluster. */
  readonly pace: Pace;
  readonly datacenters: Datacenters;
  readonly access: AccessTo;
  readonly foreignLayouts: readonly KeyLayout[];
  /** Resolves with whether there may be a saved copy. */
  readonly hasCopy: Promise<boolean>;
  /** Undefined with `--report-usage=false`. */
  readonly usage: HostUsage | undefined;
  /** See `HostAddressesOptions`. */
  readonly slowLane = { isTaken: false };
  /** While this process is the keeper: the services that have callers and no instance. */
  vacant: readonly string[] = [];
  readonly #options: HostRegistryOptions;
  readonly #reporter: UsageReporter | undefined;
  #traffic: TrafficReporter | undefined;
  #hosts: HostAddresses | undefined;
  readonly #keeper: Keeper;
  readonly #counter: HealthCounter;
  #counts: HealthCounts | undefined;
  readonly #own: OwnInstances;
  readonly #listeners = new Set<() => void>();
  /** Reports each change of an answer or of its freshness, until the result is called. */
  readonly onChange: Changes = toldTo(this.#listeners);
  /** The datacenters and services that are followed for good. */
  readonly #kept = new Set<string>();
  /** What the keeper has been told. */
  #toldKeeper: boolean | undefined;
  #isReading = false;
  #leaving: Promise<unknown> | undefined;

  /** Throws a UsageError for invalid prefixes. Nothing is read from the cluster or written yet. */
  constructor(options: HostRegistryOptions) {
    const { values } = options;
    const prefix = withSlash(values.prefix);
    const [{ datacenter: name, zone }, layouts] = [homeOf(values), layoutsOf(values)];
    const copy = openRegistryCopy(options, options.medium);
    const onChange = (): void => this.#changed();
    const isCandidate = (): boolean => this.#keeper.isCandidate;
    const { follow, staleFor: staleForMs } = values;
    this.#options = options;
    this.access = options.access;
    this.foreignLayouts = layouts.slice(1);
    this.pace = new Pace(options);
    this.hasCopy = copy.then((opened) => opened !== undefined);
    this.home = new Datacenter({
      ...options,
      name,
      layouts,
      follow,
      staleForMs,
      copy,
      isCandidate,
      fullStore: () => this.#fullStore(),
      onChange,
      pace: this.pace,
    });
    this.datacenters = new Datacenters(this.home, { ...options, onChange });
    this.resolver = new Resolver({
      ...options,
      sources: this.datacenters,
      zone,
      node: options.reporter.node,
      usedServices: () => this.home.subscriptions.services().map(({ service }) => service),
      onChange: () => this.#tell(),
    });
    this.#own = new OwnInstances(this.home);
    const onVacant = (names: readonly string[]): void => {
      this.vacant = names;
    };
    const { probes, ...rest } = options;
    const named = { ...rest, name: reporterName(options.reporter), prefix };
    this.#keeper = createKeeper({ ...named, onVacant }, probes);
    const onCounts = (counts: HealthCounts | undefined): void => {
      this.#counts = counts;
    };
    const { clock, log, random, service } = options;
    this.#counter = new HealthCounter({
      clock,
      log,
      random,
      service,
      foreignLayouts: this.foreignLayouts,
      isKeeper: () => this.#keeper.isKeeper,
      borrowRegistry: () =>
        this.isWhole ? { state: this.home, close: this.resolver.follow('everything') } : undefined,
      onCounts,
    });
    const direct = new DirectClients({
      ...rest,
      resolver: this.resolver,
      addresses: () => this.#hosts?.known,
      onFirst: () => this.answer({}),
      onProblems: (problems) => this.status.problems.set('direct clients', problems),
    });
    this.directClients = direct;
    this.status = new StatusReport({ ...named, home: this.home, datacenters: this.datacenters, direct });
    this.#reporter = values.reportUsage
      ? new UsageReporter({ ...options, prefix, datacenter: name, jitterMs: () => this.jitterMs })
      : undefined;
    this.usage = this.#reporter?.usage;
  }

  /** For the metrics. Undefined unless this process is the keeper, and was asked before. */
  healthCounts(): HealthCounts | undefined {
    this.#counter.want();
    return this.#counts;
  }

  /** How many values could not be read so far. */
  get unreadableValues(): number {
    return this.home.unreadableValues;
  }

  /** Whether the catalog of our own datacenter has all services. */
  get isWhole(): boolean {
    return this.home.coverage.isWhole;
  }

  /** See `Datacenter.revisionOf`. */
  revisionOf(service: string): number {
    return this.home.revisionOf(service);
  }

  /** Starts reading the registry, unless that has been done. */
  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    this.home.connect(this.#options.service);
    this.resolver.start();
    for (const name of this.#options.values.followServices) this.keep(name);
  }

  /** Resolves when the registry has been read, or after `timeoutMs`. */
  async loaded(timeoutMs: number): Promise<void> {
    const isMet = (): boolean => this.resolver.status.freshness !== 'loading';
    await waitUntil(this.#options.clock, { isMet, changes: this.onChange, timeoutMs });
  }

  /**
   * Follows a service before its first use, for as long as this process runs: in the datacenter
   * that is named, or else here and where it may fail over to.
   */
  keep(service: string, datacenter?: string): void {
    const key = JSON.stringify([service, datacenter]);
    if (!this.#kept.has(key)) this.resolver.subscribe({ service, datacenter }, () => {});
    this.#kept.add(key);
  }

  /** Like `read`, for a role whose clients a drain must wait for. */
  answer(role: Answering): void {
    this.read();
    this.status.add(role);
  }

  /** Over which time the hosts of this fleet spread their reports. */
  get jitterMs(): number {
    return this.home.jitterMs;
  }

  /** Starts writing what `usage` counts. */
  reportUsage(): void {
    this.#reporter?.start();
  }

  /** Starts at the first call. Undefined with `--report-usage=false`. */
  reportTraffic(): TrafficReporter | undefined {
    this.#traffic ??=
      this.usage && new TrafficReporter({ ...this.#options, prefix: withSlash(this.#options.values.prefix) });
    return this.#traffic;
  }

  /** The addresses of the host names that instances have. Their lookups begin with the first call. */
  hostAddresses(lookup: HostLookup): HostAddresses {
    if (this.#hosts === undefined) {
      const [saved, { slowLane }] = [this.directClients.savedAddresses, this];
      this.#hosts = new HostAddresses({ ...this.#options, isOwn: () => false, lookup, saved, slowLane });
      this.#hosts.onChange(() => this.directClients.addressesChanged());
    }
    this.#hosts.follow(this.resolver.hostNames);
    return this.#hosts;
  }

  /** The agent of this process wants these changes in the cluster. */
  setOwn(records: OwnRecords): void {
    if (this.#own.set(records, this.resolver.node)) this.#tell();
  }

  /** No answer denies a service for which `lacksOwn` is true. */
  doubtWhile(lacksOwn: (label: string) => boolean): void {
    this.home.lacksOwn = lacksOwn;
  }

  get isKeeper(): boolean {
    return this.#keeper.isKeeper;
  }

  /** Becomes a candidate for the keeper. */
  campaign(): void {
    this.#keeper.start();
    if (this.#options.values.followServices.length > 0) this.read();
  }

  /**
   * Saves the registry and tells the cluster that this process ends. Without the cluster that takes
   * seconds, so roles go on answering meanwhile.
   */
  async leave(): Promise<void> {
    this.#leaving ??= Promise.all([
      this.datacenters.saveLast(),
      this.#keeper.close(),
      this.directClients.close(this.status.close().then(() => this.status.readerKey)),
      this.#reporter?.close(),
    ]);
    await this.#leaving;
  }

  async close(): Promise<void> {
    this.#counter.close();
    this.#traffic?.close();
    await this.leave();
    this.resolver.close();
    this.#hosts?.close();
    this.datacenters.close();
    this.pace.close();
  }

  #changed(): void {
    const { catalog } = this.home;
    this.#own.update();
    this.datacenters.update();
    this.resolver.update();
    this.#tell();
    if (!catalog.hasLoaded(catalog.layouts[0]!)) return;
    // Without holds, the catalog does not show the keeper's key.
    const hasKeeper = catalog.silent?.hasKeeper;
    if (hasKeeper !== undefined && hasKeeper !== this.#toldKeeper) {
      this.#toldKeeper = hasKeeper;
      this.#keeper.see(hasKeeper);
    }
    this.status.confirmDrains();
  }

  #fullStore(): FullStore | undefined {
    const probes = this.#keeper.ownProbes;
    if (probes === undefined) return undefined;
    return {
      isAlive: (instance) => probes.isAlive(instance),
      splitOf: (service) => this.resolver.rules.splitOf(labelOfService(service)),
    };
  }

  #tell(): void {
    this.#hosts?.follow(this.resolver.hostNames);
    for (const listener of this.#listeners) listener();
  }
}

// The registry as one process has it: its datacenters, the resolver on top of them, one candidacy
// for the keeper, and one record for drains. Agent, DNS responder and proxy get it as an argument,
// so in one process they share it, and cannot disagree.

import { Pace } from '../common/client/pace.ts';
import { readUserText } from '../common/files/user-file.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { layoutsOf, type RegistryValues, withSlash } from './catalog/registry-options.ts';
import { createKeeper } from './create-keeper.ts';
import { Datacenter } from './follow/datacenter.ts';
import { Datacenters } from './follow/datacenters.ts';
import { OwnInstances, type OwnRecords } from './follow/own-instances.ts';
import {
  type CopyMedium,
  type CopySource,
  openRegistryCopy,
  type RegistryCopyOptions,
} from './follow/registry-copy.ts';
import type { RemoteLinkOptions } from './follow/remote-link.ts';
import type { Keeper } from './keeper/keeper.ts';
import type { Probes } from './keeper/probe-queue.ts';
import type { AclReport } from './model/acl-report.ts';
import type { KeyLayout } from './model/key-layout.ts';
import type { Complaint } from './model/proxy-reports.ts';
import type { DnsLack, OpenTraffic, ReaderState } from './model/reader-record.ts';
import { openField } from './model/reader-record.ts';
import { taskProblems } from './model/task-problems.ts';
import { reporterNamed } from './model/usage-keys.ts';
import { ReaderPresence } from './presence/reader-presence.ts';
import { Resolver } from './resolve/resolver.ts';
import type { AccessFiles } from './sites/remote-access.ts';
import { remoteAccess } from './sites/remote-access.ts';
import { homeOf } from './sites/site-options.ts';
import type { HostUsage } from './usage/host-usage.ts';
import { TrafficReporter } from './usage/traffic-reporter.ts';
import { UsageReporter } from './usage/usage-reporter.ts';

export interface HostRegistryOptions extends RoleEnvironment {
  readonly service: Service & CopySource;
  readonly values: RegistryValues & RegistryCopyOptions['values'];
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
  /** Default: over the network, with the files in --datacenter-dir. */
  readonly access?: RemoteLinkOptions['access'];
  /** For the keeper. Default: over the network. */
  readonly probes?: Probes;
  /** For the saved copies. Default: the disk. */
  readonly medium?: CopyMedium;
}

/** What a role adds to the record for drains. */
export interface Answering {
  /** How long its clients may go on using an answer. */
  readonly ttlSeconds?: number;
  readonly openTraffic?: () => readonly OpenTraffic[];
  readonly complaints?: () => readonly Complaint[];
  /** Whether the next process takes over its open traffic, so that drains must go on waiting. */
  readonly isHandingOver?: () => boolean;
}

export class HostRegistry {
  readonly resolver: Resolver;
  readonly home: Datacenter;
  /** For all bulk work of this process in its own cluster. */
  readonly pace: Pace;
  readonly datacenters: Datacenters;
  readonly accessFiles: AccessFiles;
  readonly foreignLayouts: readonly KeyLayout[];
  /** Resolves with whether there may be a saved copy. */
  readonly hasCopy: Promise<boolean>;
  /** Undefined with `--report-usage=false`. */
  readonly usage: HostUsage | undefined;
  /** While this process is the keeper: the services that have callers and no instance. */
  vacant: readonly string[] = [];
  readonly #options: HostRegistryOptions;
  readonly #reporter: UsageReporter | undefined;
  readonly #keeper: Keeper;
  readonly #presence: ReaderPresence;
  readonly #own: OwnInstances;
  readonly #listeners = new Set<() => void>();
  readonly #answering: Answering[] = [];
  /** The datacenters and services that are followed for good. */
  readonly #kept = new Set<string>();
  /** What the keeper and the record for drains have been told. */
  #toldKeeper: boolean | undefined;
  #toldPosition: Readonly<Record<'followed' | 'marks', readonly number[]>> = { followed: [0], marks: [0] };
  #isReading = false;
  /** An agent shows the tasks that fail in the record of its node. */
  #hasAgent = false;
  #problems: readonly string[] = [];
  #dnsLack: DnsLack | undefined;
  #acls: AclReport | undefined;
  #leaving: Promise<unknown> | undefined;

  /** Throws a UsageError for invalid prefixes. Nothing is read from the cluster or written yet. */
  constructor(options: HostRegistryOptions) {
    const { values } = options;
    const prefix = withSlash(values.prefix);
    const [{ datacenter: name, zone }, layouts] = [homeOf(values), layoutsOf(values)];
    const copy = openRegistryCopy(options, options.medium);
    const onChange = (): void => this.#changed();
    const isCandidate = (): boolean => this.#keeper.isCandidate;
    const files = { directory: values.datacenterDir, readFile: readUserText };
    const { follow, staleFor: staleForMs } = values;
    this.#options = options;
    this.accessFiles = files;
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
      onChange,
      pace: this.pace,
    });
    this.datacenters = new Datacenters(this.home, { access: (it) => remoteAccess(it, files), ...options, onChange });
    this.resolver = new Resolver({
      ...options,
      sources: this.datacenters,
      zone,
      node: options.name.split(' on ')[1],
      usedServices: () => this.home.subscriptions.services().map(({ service }) => service),
      onChange: () => this.#tell(),
    });
    this.#own = new OwnInstances(this.home);
    const onVacant = (names: readonly string[]): void => {
      this.vacant = names;
    };
    this.#keeper = createKeeper({ ...options, prefix, onVacant }, options.probes);
    const storage = options.values.dataDir === '' ? ({ lacksDataDir: true } as const) : {};
    this.#presence = new ReaderPresence({ ...options, prefix, state: () => ({ ...this.#readerState(), ...storage }) });
    const reporter = reporterNamed(options.name);
    options.tasks?.onChange(() => this.#setProblems(this.#hasAgent ? [] : taskProblems(options.tasks)));
    this.#reporter = values.reportUsage
      ? new UsageReporter({ ...options, prefix, reporter, datacenter: name, jitterMs: () => this.jitterMs })
      : undefined;
    this.usage = this.#reporter?.usage;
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
    if (this.#answering.push(role) === 1) this.#presence.start();
    else this.#presence.changed();
    if (this.#options.values.follow === 'used') this.#presence.adds();
  }

  /** See `ReaderPresence.inherit`. */
  inheritRecord(key: string): () => void {
    return this.#presence.inherit(key);
  }

  /** The key of the record for drains. */
  get readerKey(): string | undefined {
    return this.#presence.key;
  }

  /** Over which time the hosts of this fleet spread their reports. */
  get jitterMs(): number {
    return this.home.jitterMs;
  }

  /** A role's `complaints` have changed. */
  complain(): void {
    this.#presence.report();
  }

  /** Starts writing what `usage` counts. */
  reportUsage(): void {
    this.#reporter?.start();
  }

  /** The caller closes it. Undefined with `--report-usage=false`. */
  reportTraffic(): TrafficReporter | undefined {
    const { name, values } = this.#options;
    const prefix = withSlash(values.prefix);
    return this.usage && new TrafficReporter({ ...this.#options, prefix, reporter: reporterNamed(name) });
  }

  /** For operators, who read it in the record of this process. */
  setDnsLack(lack: DnsLack | undefined): void {
    if (lack === this.#dnsLack) return;
    this.#dnsLack = lack;
    this.#presence.changed();
  }

  /** The same for the ACLs that it enforces. */
  setAcls(report: AclReport): void {
    this.#acls = report;
    if (!this.#hasAgent) this.#presence.changed();
  }

  /** See `ReaderPresence.offerLease`. */
  offerLease(ttlMs: number): ((leaseId: bigint | undefined) => void) | undefined {
    this.#hasAgent = true;
    return this.#presence.offerLease(ttlMs);
  }

  /** The agent of this process wants these changes in the cluster. */
  setOwn(records: OwnRecords): void {
    if (this.#own.set(records)) this.#tell();
  }

  get isKeeper(): boolean {
    return this.#keeper.isKeeper;
  }

  /** Becomes a candidate for the keeper. */
  campaign(): void {
    this.#keeper.start();
    if (this.#options.values.followServices.length > 0) this.read();
  }

  /** Reports each change of an answer or of its freshness, until the result is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Saves the registry and tells the cluster that this process ends. Without the cluster that takes
   * seconds, so roles go on answering meanwhile.
   */
  async leave(): Promise<void> {
    this.#leaving ??= Promise.all([
      this.datacenters.saveLast(),
      this.#keeper.close(),
      this.#presence.close({ keepsRecord: this.#answering.some((role) => role.isHandingOver?.()) }),
      this.#reporter?.close(),
    ]);
    await this.#leaving;
  }

  async close(): Promise<void> {
    await this.leave();
    this.resolver.close();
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
    this.#confirmDrains();
  }

  /** Many readers see a mark at the same time, but not a change of what this process follows. */
  #confirmDrains(): void {
    const all = [this.home, ...this.datacenters.remotes.values()];
    const told = this.#toldPosition;
    const marks = all.map(({ catalog }) => catalog.drains.version);
    const followed = all.map(({ positionVersion }, i) => positionVersion - marks[i]!);
    this.#toldPosition = { followed, marks };
    if (followed.join() !== told.followed.join()) {
      const rest = (position: typeof told): string => `${position.followed.slice(1)} ${position.marks}`;
      const isAddition = !this.isWhole && rest(this.#toldPosition) === rest(told);
      if (isAddition) this.#presence.adds();
      else this.#presence.changed();
      return;
    }
    const spreads = all.filter((_, i) => marks[i] !== told.marks[i]).map(({ catalog }) => catalog.drains.spreadMs);
    if (spreads.length > 0) this.#presence.marked(Math.min(...spreads));
  }

  #setProblems(problems: readonly string[]): void {
    if (problems.join() !== this.#problems.join()) this.#presence.changed();
    this.#problems = problems;
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }

  #readerState(): ReaderState {
    const open = this.#answering.flatMap(({ openTraffic }) => openTraffic?.() ?? []);
    const openIn = (name: string | undefined) => openField(open.filter(({ datacenter }) => datacenter === name));
    const complaints = this.#answering.flatMap((role) => role.complaints?.() ?? []);
    return {
      ...this.home.position,
      ...(this.#problems.length > 0 && { problems: this.#problems }),
      ...(complaints.length > 0 && { complaints }),
      ...openIn(undefined),
      ...(this.#dnsLack && { [this.#dnsLack]: true }),
      ...(this.#acls && !this.#hasAgent && { acls: this.#acls }),
      ttlSeconds: Math.max(0, ...this.#answering.map(({ ttlSeconds = 0 }) => ttlSeconds)),
      remotes: Array.from(this.datacenters.links, ([name, { clusterId, datacenter }]) => ({
        clusterId,
        ...datacenter.position,
        ...openIn(name),
      })),
    };
  }
}

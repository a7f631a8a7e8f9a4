// The registry as one process has it: one catalog with its feed and its saved copy, one candidacy
// for the keeper, one record for drains, and its links to other datacenters. Agent, DNS responder
// and proxy get it as an argument, so in one process they share it, and cannot disagree.

import { readUserText } from '../common/files/user-file.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import { Catalog } from './catalog/catalog.ts';
import { CatalogFeed } from './catalog/catalog-feed.ts';
import { type OpenTraffic, ReaderPresence } from './catalog/reader-presence.ts';
import { openRegistryCopy, type RegistryCopy, type RegistryCopyOptions } from './catalog/registry-copy.ts';
import { layoutsOf, type RegistryValues, withSlash } from './catalog/registry-options.ts';
import { createKeeper } from './create-keeper.ts';
import type { Keeper } from './keeper/keeper.ts';
import type { Probes } from './keeper/probe-queue.ts';
import { remoteAccess } from './sites/remote-access.ts';
import { homeOf } from './sites/site-options.ts';
import { Sites, type SitesOptions } from './sites/sites.ts';

export interface HostRegistryOptions extends RoleEnvironment {
  readonly service: RegistryCopyOptions['service'];
  readonly values: RegistryValues & RegistryCopyOptions['values'];
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
  /** Default: over the network, with the files in --datacenter-dir. */
  readonly access?: SitesOptions['access'];
  /** For the keeper. Default: over the network. */
  readonly probes?: Probes;
}

/** What a role adds to the record for drains. */
export interface Answering {
  /** How long its clients may go on using an answer. */
  readonly ttlSeconds?: number;
  readonly openTraffic?: () => readonly OpenTraffic[];
}

export class HostRegistry {
  readonly catalog: Catalog;
  readonly feed: CatalogFeed;
  readonly sites: Sites;
  /** How many values could not be read so far. */
  unreadableValues = 0;
  readonly #keeper: Keeper;
  readonly #presence: ReaderPresence;
  readonly #copy: RegistryCopy | undefined;
  readonly #followServices: readonly string[];
  readonly #listeners = new Set<() => void>();
  readonly #answering: Answering[] = [];
  #isReading = false;
  #leaving: Promise<unknown> | undefined;

  /** Throws a UsageError for invalid prefixes. Nothing is read or written yet. */
  constructor(options: HostRegistryOptions, copy?: RegistryCopy) {
    const { log, values } = options;
    const prefix = withSlash(values.prefix);
    const answering = this.#answering;
    this.catalog = new Catalog(layoutsOf(values), ({ key, problem, modRevision }) => {
      this.unreadableValues++;
      log.warn('cannot read a registry value; omitting it from answers', { key, problem, modRevision });
    });
    this.#copy = copy;
    this.#followServices = values.followServices;
    this.#keeper = createKeeper({ ...options, prefix }, options.probes);
    this.#presence = new ReaderPresence({
      ...options,
      prefix,
      get ttlSeconds() {
        return Math.max(0, ...answering.map(({ ttlSeconds = 0 }) => ttlSeconds));
      },
      revision: () => this.catalog.revision,
      follows: () => this.feed.follower?.drainedRevisions,
      openTraffic: () => answering.flatMap(({ openTraffic }) => openTraffic?.() ?? []),
    });
    const tell = (): void => {
      for (const listener of this.#listeners) listener();
    };
    this.feed = new CatalogFeed({
      ...options,
      catalog: this.catalog,
      copy,
      follow: values.follow,
      keeper: this.#keeper,
      presence: this.#presence,
      staleForMs: values.staleFor,
      onChange: () => {
        this.sites.update();
        tell();
      },
    });
    const files = { directory: values.datacenterDir, readFile: readUserText };
    this.sites = new Sites({
      access: (record) => remoteAccess(record, files),
      ...options,
      home: homeOf(values),
      catalog: this.catalog,
      need: (need) => this.feed.need(need),
      staleForMs: values.staleFor,
      usedLabels: () => this.feed.follower?.usedLabels ?? [],
      onChange: tell,
    });
  }

  /** With the saved copy in `--data-dir`. */
  static async open(options: HostRegistryOptions): Promise<HostRegistry> {
    return new HostRegistry(options, await openRegistryCopy(options));
  }

  get hasCopy(): boolean {
    return this.#copy !== undefined;
  }

  /** Starts reading the registry, unless that has been done. */
  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    this.feed.start();
    for (const name of this.#followServices) this.keep(name);
  }

  /**
   * Follows a service before its first use, for as long as this process runs: in the datacenter
   * that is named, or else here and where it may fail over to.
   */
  keep(service: string, datacenter = this.sites.home.datacenter): void {
    if (datacenter === this.sites.home.datacenter) this.feed.follower?.keep(service);
    this.sites.keep(service, datacenter);
  }

  /** Like `read`, for a role whose clients a drain must wait for. */
  answer(role: Answering): void {
    this.read();
    if (this.#answering.push(role) === 1) this.#presence.start();
    else this.#presence.changed();
  }

  /** Becomes a candidate for the keeper. */
  campaign(): void {
    this.#keeper.start();
    if (this.#followServices.length > 0) this.read();
  }

  /** Reports each change of the catalog or its freshness, until the result is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Saves the registry and tells the cluster that this process ends. Without the cluster that takes
   * seconds, so roles go on answering meanwhile.
   */
  async leave(): Promise<void> {
    this.#leaving ??= Promise.all([this.#copy?.close(), this.#keeper.close(), this.#presence.close()]);
    await this.#leaving;
  }

  async close(): Promise<void> {
    await this.leave();
    this.sites.close();
    this.feed.close();
  }
}

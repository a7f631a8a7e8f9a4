// The link to another datacenter: a catalog with a partial feed from its cluster, which is only
// read. It follows the services that are used here, and keeps their last known state.

import type { Service } from '../../common/api/generated/service.ts';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Catalog, type Need } from '../catalog/catalog.ts';
import { CatalogFeed, type Freshness } from '../catalog/catalog-feed.ts';
import type { DatacenterRecord } from '../model/datacenter-record.ts';
import type { KeyLayout } from '../model/key-layout.ts';
import { remoteReading } from '../model/remote-reading.ts';
import type { RemoteAccess } from './remote-access.ts';

/** How long answers wait for a new link. */
const firstReadMsMax = 3_000;
/** How long an answer waits for a fallback. After a wait in vain, none does for `slowForMs`. */
const fallbackMsMax = 1_000;
const slowForMs = 10_000;

export type RemoteClient = Service & Partial<Pick<ClusterClient, 'endpointStatus'>> & { close(): unknown };

export interface LinkOptions extends RoleEnvironment {
  /** Our own, as in this cluster. */
  readonly layout: KeyLayout;
  readonly staleForMs: number;
  /** Throws if the files of this host are wrong. */
  readonly access: (record: DatacenterRecord) => RemoteAccess<RemoteClient>;
  /** Called after every change of the catalog or its freshness. */
  readonly onChange: () => void;
}

interface Connection {
  readonly fingerprint: string;
  readonly client: RemoteClient;
  readonly feed: CatalogFeed;
}

export class Link {
  readonly name: string;
  readonly catalog: Catalog;
  readonly #options: LinkOptions;
  #record: DatacenterRecord;
  #connection: Connection | undefined;
  /** What is wrong with the files of this host. */
  #refusal: string | undefined;
  #connectedAtMs: number;
  #firstRead: { readonly done: Promise<void>; readonly timer: Timer; readonly end: () => void } | undefined;
  #slowUntilMs = 0;

  /** Connects at once. */
  constructor(record: DatacenterRecord, options: LinkOptions) {
    const { clock, layout } = options;
    const log = options.log.child({ datacenter: record.name });
    this.name = record.name;
    this.#record = record;
    this.#options = { ...options, log };
    this.#connectedAtMs = clock.monotonicMs();
    const read: KeyLayout['read'] = (key, value) => remoteReading(layout.read(key, value), this.#record);
    this.catalog = new Catalog([{ ...layout, read }], ({ key, problem }) =>
      log.warn('cannot read a registry value; omitting it from answers', { key, problem }),
    );
    this.follow(record);
  }

  /** While a new connection is loading, the state from the last one is stale. */
  get freshness(): Freshness {
    const freshness = this.#connection?.feed.freshness;
    if (freshness === undefined) return 'loading';
    return freshness === 'loading' && this.catalog.complete ? 'stale' : freshness;
  }

  /** Whether the catalog may be used. */
  get hasState(): boolean {
    const { freshness } = this;
    return freshness === 'live' || freshness === 'stale';
  }

  /** Why the datacenter cannot be read; undefined while it can, or may. */
  get problem(): string | undefined {
    if (this.freshness === 'live') return undefined;
    const { client, feed } = this.#connection ?? {};
    // The feed knows only why the link ended, not why it does not come back.
    const errors = client?.endpointStatus?.().map(({ error }) => error) ?? [];
    return this.#refusal ?? (errors.includes(undefined) ? undefined : errors[0]) ?? feed?.problem;
  }

  /** For how long the catalog has not been in sync with that cluster; 0 while it is. */
  get lostForMs(): number {
    const feed = this.#connection?.feed;
    if (feed !== undefined && feed.freshness !== 'loading') return feed.lostForMs;
    return this.#options.clock.monotonicMs() - this.#connectedAtMs;
  }

  /** Like `CatalogFeed.need`, but it also waits for the first read, and is false without a state. */
  need(need: Need): boolean | Promise<boolean> {
    const isMet = this.#connection?.feed.need(need) ?? false;
    if (this.#firstRead !== undefined) return this.#firstRead.done.then(() => this.need(need));
    return this.hasState && isMet;
  }

  /** Like `need`, for a client that can do without. Undefined if there is no reason to wait. */
  awaitFallback(need: Need): Promise<void> | undefined {
    const { clock } = this.#options;
    const isMet = this.need(need);
    if (typeof isMet === 'boolean' || clock.monotonicMs() < this.#slowUntilMs) return undefined;
    return new Promise((resolve) => {
      const end = (wasMet: boolean): void => {
        timer.cancel();
        if (!wasMet) this.#slowUntilMs = clock.monotonicMs() + slowForMs;
        resolve();
      };
      const timer = clock.after(fallbackMsMax, () => end(false));
      void isMet.then(end);
    });
  }

  /** Connects again if the record has changed, or the files of this host have. */
  follow(record: DatacenterRecord): void {
    const { access, clock, log, random } = this.#options;
    if (record !== this.#record) this.close();
    this.#record = record;
    try {
      const { fingerprint, open } = access(record);
      if (fingerprint !== this.#connection?.fingerprint) this.#connect(fingerprint, open({ clock, log, random }));
      this.#refusal = undefined;
    } catch (error) {
      if (messageOf(error) !== this.#refusal) log.error(`cannot connect to the datacenter: ${messageOf(error)}`);
      this.#refusal = messageOf(error);
    }
  }

  close(): void {
    this.#connection?.feed.close();
    void this.#connection?.client.close();
    this.#connection = undefined;
    this.#endFirstRead();
  }

  #connect(fingerprint: string, client: RemoteClient): void {
    const { clock, onChange } = this.#options;
    this.close();
    const feed: CatalogFeed = new CatalogFeed({
      ...this.#options,
      service: client,
      catalog: this.catalog,
      follow: 'used',
      onChange: () => {
        if (feed.freshness !== 'loading' || feed.problem !== undefined) this.#endFirstRead();
        onChange();
      },
    });
    this.#connection = { fingerprint, client, feed };
    this.#connectedAtMs = clock.monotonicMs();
    feed.start();
    if (this.catalog.complete) return;
    let end = (): void => {};
    const done = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#firstRead = { done, end, timer: clock.after(firstReadMsMax, () => this.#endFirstRead()) };
  }

  #endFirstRead(): void {
    this.#firstRead?.timer.cancel();
    this.#firstRead?.end();
    this.#firstRead = undefined;
  }
}

// The dashboards of one process: that of its own datacenter, and one for each other datacenter and each set of
// rights that pages ask for. Each of those reads through its own Service, which decides what it can know, so
// nothing that is derived from the registry can show more. DESIGN.md has the rules.

import type { Need, Rules } from '../access/acl/rights.ts';
import { visibleCatalog } from '../access/acl/visible-catalog.ts';
import { visibleRegistry } from '../access/acl/visible-registry.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../common/runtime/limits/fair-share.ts';
import { type Changes, waitUntil } from '../common/runtime/wait.ts';
import { apiError } from '../common/wire/api/errors.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { OnDemandRegistry, type OnDemandRegistryOptions } from '../registry/on-demand-registry.ts';
import type { KeyLayout } from '../registry/records/layouts/key-layout.ts';
import type { DatacenterRecord } from '../registry/records/routing/datacenter-record.ts';
import type { AccessTo, RemoteAccess } from '../registry/sites/site-access.ts';
import { Dashboard, type DashboardOptions } from './dashboard.ts';

/** Each reads and follows a registry. */
export const viewsMax = 16;
/** An open page asks for its view every few seconds. */
export const viewIdleMs = 30_000;
const loadingMaxMs = 10_000;

export interface DashboardViewsOptions extends DashboardOptions {
  readonly foreignLayouts: readonly KeyLayout[];
  /** The other datacenters. Rejects if they are not known. */
  datacenters(): Promise<ReadonlyMap<string, DatacenterRecord>>;
  readonly access: AccessTo;
}

export interface WantedView {
  /** Empty for the own one. */
  readonly datacenter: string;
  /** Undefined if nothing is hidden. */
  readonly rights: Rules | undefined;
  /** A view counts for the client that has asked for it first. */
  readonly holder: Holder;
}

interface OpenView {
  readonly dashboard: Dashboard;
  /** Of the access to another datacenter. */
  readonly fingerprint: string | undefined;
  readonly close: () => void;
  idle?: Timer;
}

export class DashboardViews {
  readonly home: Dashboard;
  readonly #options: DashboardViewsOptions;
  readonly #views = new Map<string, OpenView>();
  readonly #share = new FairShare({ name: 'dashboard views', max: viewsMax });
  readonly #unlist: (() => void) | undefined;
  #isClosed = false;

  constructor(options: DashboardViewsOptions) {
    this.#options = options;
    this.#unlist = options.limitList?.add(this.#share);
    this.home = new Dashboard(options);
  }

  async otherDatacenters(): Promise<string[]> {
    return [...(await this.#options.datacenters()).keys()].sort();
  }

  /** Rejects with an ApiError. A view whose link was renewed is replaced, and its pages connect again. */
  async of({ datacenter, holder, rights }: WantedView): Promise<Dashboard> {
    if (datacenter === '' && rights === undefined) return this.home;
    const record = datacenter === '' ? undefined : await this.#recordOf(datacenter);
    if (this.#isClosed) throw apiError('stopped');
    const key = `${datacenter} ${rights?.digest}`;
    const access = record && orRefusal(() => this.#options.access(record));
    if (this.#views.get(key)?.fingerprint !== access?.fingerprint) this.#end(key);
    const view = this.#views.getOrInsertComputed(key, () => this.#open({ access, holder, record, rights }));
    view.idle?.cancel();
    view.idle = this.#options.clock.after(viewIdleMs, () => this.#end(key));
    return view.dashboard;
  }

  /** Like `of`, for a single answer, which must not take a view that is still empty for an empty registry. */
  async loaded(wanted: WantedView): Promise<Dashboard> {
    const dashboard = await this.of(wanted);
    const { registry } = dashboard;
    const isMet = (): boolean => dashboard === this.home || registry.freshness !== 'loading';
    const changes: Changes = (look) => registry.follow(look);
    if (await waitUntil(this.#options.clock, { isMet, changes, timeoutMs: loadingMaxMs })) return dashboard;
    throw new ApiError(Status.UNAVAILABLE, registry.problem ?? 'the registry has not been read yet');
  }

  close(): void {
    this.#isClosed = true;
    this.#unlist?.();
    this.home.close();
    for (const key of this.#views.keys()) this.#end(key);
  }

  async #recordOf(name: string): Promise<DatacenterRecord> {
    const record = (await this.#options.datacenters()).get(name);
    if (record !== undefined) return record;
    throw new ApiError(Status.NOT_FOUND, `this cluster knows no datacenter ${JSON.stringify(name.slice(0, 64))}`);
  }

  #open({ access, holder, record, rights }: ViewParts): OpenView {
    if (!this.#share.admits(holder)) {
      const message = `this dashboard already shows ${viewsMax} views of other rights or datacenters; use another host`;
      throw new ApiError(Status.RESOURCE_EXHAUSTED, message);
    }
    const options = this.#options;
    const { clock, log, random } = options;
    const client = access && orRefusal(() => access.open({ clock, log, random }));
    const whole = client ?? options.service;
    // The user of a link may read only the registry.
    const foreignLayouts = record === undefined ? options.foreignLayouts : [];
    const sees = (need: Need): boolean => rights?.decide({ datacenter: record?.name, ...need }).isAllowed ?? true;
    const service = rights === undefined ? whole : visibleRegistry(whole, sees, foreignLayouts);
    const lastKnown: OnDemandRegistryOptions['lastKnown'] = () => {
      const { resolver } = options.registry;
      const known = record === undefined ? resolver?.status : resolver?.remotes.get(record.name);
      return known?.freshness === 'stale' ? visibleCatalog(known.catalog, sees, known.lostForMs) : undefined;
    };
    const registry = new OnDemandRegistry({ clock, log, random, service, foreignLayouts, lastKnown });
    const remote = record && { datacenter: record.name, endpoints: record.urls.join(), access: { cacert: 'CA_FILE' } };
    const dashboard = new Dashboard({
      ...options,
      hello: { ...options.hello, ...remote, isPartial: rights !== undefined },
      registry,
      service,
      // The members of another datacenter may be out of reach from here, and would look as if they had failed.
      cluster: record === undefined ? options.cluster : undefined,
    });
    // Otherwise, a view without an open page would grow old unnoticed.
    const unfollow = registry.follow(() => {});
    this.#share.add(holder);
    const close = (): void => {
      this.#share.remove(holder);
      unfollow();
      dashboard.close();
      registry.close();
      void client?.close();
    };
    return { dashboard, fingerprint: access?.fingerprint, close };
  }

  #end(key: string): void {
    const view = this.#views.get(key);
    this.#views.delete(key);
    view?.idle?.cancel();
    view?.close();
  }
}

interface ViewParts extends Pick<WantedView, 'holder' | 'rights'> {
  readonly record: DatacenterRecord | undefined;
  readonly access: RemoteAccess | undefined;
}

function orRefusal<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw new ApiError(Status.FAILED_PRECONDITION, messageOf(error));
  }
}

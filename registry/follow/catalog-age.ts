// How old the catalog of one datacenter may be, and the confirmation that it is current. A change is
// in the catalog only when its mirror has delivered it, the loads have applied it, and no doubt about
// its slot keeps it back. layout-age.ts has the coarser question of whether the cluster is known to be away.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { outageMs } from '../../common/client/watch/stream-liveness.ts';
import { ViewAge } from '../../common/client/watch/view-age.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { polled, waitUntil } from '../../common/runtime/wait.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Source } from '../catalog/source.ts';
import { formatRecord } from '../records/format-guard.ts';
import type { KeyLayout } from '../records/layouts/key-layout.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import type { Feed } from './feed.ts';
import type { FollowedService } from './followed-service.ts';
import type { LayoutAge } from './layout-age.ts';
import type { SlicedLoads } from './sliced-loads.ts';
import type { Waits } from './waits.ts';

const timeoutMs = 5_000;
/** Nothing announces a read that finds a slot unchanged. */
const lookEveryMs = 5;

export interface CatalogAgeOptions {
  readonly clock: Clock;
  readonly source: Pick<Source, 'catalog' | 'freshness' | 'lostForMs' | 'problem' | 'subscribe'>;
  readonly ages: ReadonlyMap<KeyLayout, LayoutAge>;
  readonly loads: SlicedLoads;
  readonly waits: Waits;
}

interface Connection {
  readonly feed: Feed;
  readonly service: Service;
}

export class CatalogAge {
  readonly #options: CatalogAgeOptions;
  readonly #age: ViewAge;
  /** When each layout was last known to be current. This outlasts the connection. */
  readonly #currentAtMs = new Map<KeyLayout, number>();
  #connection: Connection | undefined;

  constructor(options: CatalogAgeOptions) {
    this.#options = options;
    this.#age = new ViewAge({
      clock: options.clock,
      watchedAtMs: () => this.#watchedAtMs(),
      readRevision: () => this.#readRevision(),
      reach: (revision) => this.#reach(revision),
    });
  }

  /** Call this before the last feed is closed. */
  follow(connection: Connection | undefined): void {
    this.#watchedAtMs();
    this.#connection = connection;
  }

  /** The layout has come from a saved copy of this age. */
  restored(layout: KeyLayout, ageMs: number): void {
    this.#currentAtMs.set(layout, this.#options.clock.monotonicMs() - ageMs);
  }

  ageMs(service: string | undefined): number {
    let atMs = this.#age.currentAtMs;
    for (const { settledAtMs } of this.#followed(service)) atMs = Math.min(atMs, settledAtMs);
    return this.#options.clock.monotonicMs() - atMs;
  }

  async confirm(service: string | undefined): Promise<void> {
    const { clock, source } = this.#options;
    if (source.lostForMs > outageMs) throw this.#outage();
    // The keeper's lists may lack a service that was just registered, so its keys are read.
    const release = service === undefined ? undefined : source.subscribe({ service });
    try {
      await this.#age.confirm();
      const tests = this.#followed(service).map((followed) => followed.hurry());
      const isMet = (): boolean => !this.#options.loads.isLoading && tests.every((isDone) => isDone());
      if (!(await waitUntil(clock, { isMet, changes: polled(clock, lookEveryMs), timeoutMs }))) throw this.#outage();
    } finally {
      release?.();
    }
  }

  #followed(service: string | undefined): readonly FollowedService[] {
    return (service !== undefined && this.#connection?.feed.partial?.followed(labelOfService(service))) || [];
  }

  #watchedAtMs(): number {
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const layout of this.#options.ages.keys()) {
      const view = this.#options.loads.isLoading ? undefined : this.#connection?.feed.views.get(layout);
      const knownMs = this.#currentAtMs.get(layout) ?? Number.NEGATIVE_INFINITY;
      const atMs = Math.max(knownMs, view?.currentAtMs ?? knownMs);
      this.#currentAtMs.set(layout, atMs);
      if (this.#isAnswered(layout)) earliestMs = Math.min(earliestMs, atMs);
    }
    return earliestMs;
  }

  /** Nothing is answered from a layout of another system that has no state. */
  #isAnswered(layout: KeyLayout): boolean {
    const { ages, source } = this.#options;
    return layout === source.catalog.layouts[0] || ages.get(layout)!.hasState;
  }

  async #readRevision(): Promise<number> {
    const { catalog } = this.#options.source;
    if (this.#connection === undefined) throw this.#outage();
    const knownRevision = catalog.revision;
    const request = RangeRequest.create({
      key: Buffer.from(formatRecord.under(catalog.layouts[0]!.prefix).key()),
      countOnly: true,
    });
    const { header } = await this.#connection.service.range(request, outgoingCall({ timeoutMs }));
    const revision = header?.revision ?? 0;
    if (revision < knownRevision) throw new Error('the cluster has been restored, and is being read again');
    return revision;
  }

  /** Only a watch that is open shows that its revisions are of the cluster's present history. */
  async #reach(revision: number): Promise<void> {
    const { loads, source, waits } = this.#options;
    const isLive = (): boolean => source.freshness === 'live';
    if (!isLive()) await waits.until(':live', timeoutMs, isLive);
    const connection = this.#connection;
    if (connection === undefined || !isLive()) throw this.#outage();
    const views = [...connection.feed.views].filter(([layout]) => this.#isAnswered(layout));
    await Promise.all(views.map(([, view]) => view.reach(revision)));
    await new Promise<void>((resolve) => loads.after(resolve));
    if (connection !== this.#connection) throw this.#outage();
  }

  #outage(): Error {
    return new Error(this.#options.source.problem ?? 'this host is behind the cluster');
  }
}

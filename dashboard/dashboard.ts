// The dashboard of one process: the overview that its pages share, the state of the cluster, and
// the streams. It follows both only while a page is open. `dashboard-routes.ts` puts it on a port.

import type { ServerResponse } from 'node:http';
import { FairShare, type Holder } from '../common/runtime/limits/fair-share.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { Freshness } from '../registry/catalog/source.ts';
import { JournalFollower } from '../registry/overview/journal-follower.ts';
import { timelineOf } from '../registry/overview/past.ts';
import type { Timeline } from '../registry/overview/rows.ts';
import { TroubleFollower, type Troubles } from '../registry/overview/trouble-follower.ts';
import { type Vacancies, VacancyFollower } from '../registry/overview/vacancy-follower.ts';
import type { Resolver } from '../registry/resolve/resolver.ts';
import { UsageCache } from '../registry/usage/usage-cache.ts';
import { Board, renewalMs } from './board.ts';
import { type ClusterSource, ClusterWatch } from './cluster-watch.ts';
import type { Hello, SiteFacts } from './messages.ts';
import type { PageCaller } from './page-caller.ts';
import { type PageSource, PageStreams, pagesMax } from './page-streams.ts';
import { siteFacts } from './site-facts.ts';
import { DashboardUsage } from './usage/dashboard-usage.ts';

/** After a keeper has died, there is another one within this time. */
const electionMaxMs = 10_000;
/** Counting the instances of zones looks at all of them. */
const sitesPeriodMs = 1_000;

/** The registry, as current as this process knows it. */
export interface RegistryView {
  readonly catalog: Catalog;
  /** Absent on a core node. */
  readonly resolver?: Resolver;
  readonly freshness: Freshness;
  /** For how long the cluster has been unavailable; 0 while it is not. */
  readonly lostForMs: number;
  /** Why the registry cannot be read at the moment. */
  readonly problem: string | undefined;
  /** Starts reading, and calls `onChange` after each change. Returns a function that ends it. */
  follow(onChange: () => void): () => void;
}

export interface DashboardOptions extends TaskEnvironment {
  readonly hello: Omit<Hello, 'mayWrite' | 'person'>;
  readonly registry: RegistryView;
  /** Whether this process has all services of the registry. Default: yes. */
  readonly isWhole?: () => boolean;
  /** Undefined: the page says nothing about the members. */
  readonly cluster: ClusterSource | undefined;
  /** For the journal, and for the reports of hosts. */
  readonly service: Service;
  /** How a user calls this program, if not as `rollcall`. */
  readonly command?: string;
}

export class Dashboard implements PageSource {
  readonly #options: DashboardOptions;
  readonly #board = new Board();
  readonly #cluster: ClusterWatch | undefined;
  readonly #streams: PageStreams;
  readonly #pages = new FairShare({ name: 'dashboard pages', max: pagesMax });
  readonly #unlist: (() => void) | undefined;
  readonly journal: JournalFollower;
  readonly troubles: TroubleFollower;
  readonly vacancies: VacancyFollower;
  readonly usage: DashboardUsage;
  #unfollow = (): void => {};
  /** The change of the board with which the facts about the cluster came. */
  #clusterChange = 0;
  #timelineChange = 0;
  #timeline: Timeline | undefined;
  #sites: SiteFacts | undefined;
  #sitesChange = 0;
  #sitesDueMs = 0;
  #historyVersion = 0;
  #shownTroubles: Troubles | undefined;
  #shownVacancies: Vacancies | undefined;
  #freshness: Freshness | undefined;
  /** The last time that parts of the board could grow old, in units of `renewalMs`. */
  #age = 0;
  #catalogVersion: number | undefined;
  /** When this process first saw that the registry has no keeper. */
  #unkeptSinceMs: number | undefined;
  #hasNoKeeper = false;

  constructor(options: DashboardOptions) {
    this.#options = options;
    this.#streams = new PageStreams({ source: this, clock: options.clock });
    this.#unlist = options.limitList?.add(this.#pages);
    this.journal = new JournalFollower(options);
    const reports = new UsageCache(options);
    this.usage = new DashboardUsage({ ...options, reports });
    this.troubles = new TroubleFollower({ ...options, usage: reports });
    this.vacancies = new VacancyFollower(options);
    this.#cluster =
      options.cluster &&
      new ClusterWatch(options.cluster, options.clock, () => {
        this.#clusterChange = this.#board.touch();
        this.#streams.changed();
      });
  }

  get hello(): DashboardOptions['hello'] {
    return this.#options.hello;
  }

  get service(): Service {
    return this.#options.service;
  }

  get registry(): RegistryView {
    return this.#options.registry;
  }

  /** Whether the process can serve one more page. */
  hasRoomFor(holder: Holder): boolean {
    return this.#pages.admits(holder);
  }

  /** Sends everything, then changes, until the page disconnects or `check` rejects. */
  open(
    response: ServerResponse,
    caller: Pick<PageCaller, 'check' | 'holder' | 'mayWrite' | 'person'>,
    own?: Partial<Hello>,
  ): void {
    const { check, holder, mayWrite, person } = caller;
    this.#pages.add(holder);
    response.once('close', () => this.#pages.remove(holder));
    const { command } = this.#options;
    const hello: Hello = { ...this.hello, ...own, mayWrite, person, ...(command === undefined ? {} : { command }) };
    this.#streams.add(response, JSON.stringify(hello), check);
  }

  close(): void {
    this.#unlist?.();
    this.#streams.close();
    this.watched(false);
  }

  // ---- called by the streams

  get change(): number {
    return this.#board.change;
  }

  watched(isWatched: boolean): void {
    this.#unfollow();
    this.#unfollow = isWatched ? this.registry.follow(() => this.#streams.changed()) : () => {};
    if (isWatched) {
      this.#cluster?.start();
      this.journal.start(() => this.#streams.changed());
      this.troubles.start(() => this.#streams.changed());
      this.vacancies.start(() => this.#streams.changed());
    } else {
      this.#cluster?.stop();
      this.journal.stop();
      this.troubles.stop();
      this.vacancies.stop();
      this.usage.stop();
    }
  }

  refresh(): void {
    const { catalog, freshness } = this.registry;
    const { history } = this.journal;
    const troubles = this.troubles.current;
    const vacancies = this.vacancies.current;
    const nowMs = this.#options.clock.wallMs();
    const hasHistory = history.version !== this.#historyVersion;
    const age = Math.floor(nowMs / renewalMs);
    const isDue = age !== this.#age || this.#board.isDue(nowMs);
    const hasReports = troubles !== this.#shownTroubles || vacancies !== this.#shownVacancies;
    if (catalog.version !== this.#catalogVersion || hasHistory || isDue || hasReports) {
      this.#board.refresh({ catalog, history, troubles, vacancies, nowMs });
    }
    this.#shownTroubles = troubles;
    this.#shownVacancies = vacancies;
    this.#age = age;
    if (freshness !== this.#freshness) this.#board.touch();
    if (hasHistory || (isDue && this.#timeline !== undefined)) {
      this.#timeline = timelineOf(this.journal.entries(), nowMs);
      this.#timelineChange = this.#board.touch();
    }
    const isUnkept = freshness === 'live' && catalog.silent?.hasKeeper === false;
    this.#unkeptSinceMs = isUnkept ? (this.#unkeptSinceMs ?? nowMs) : undefined;
    const hasNoKeeper = nowMs - (this.#unkeptSinceMs ?? nowMs) >= electionMaxMs;
    if (hasNoKeeper !== this.#hasNoKeeper) this.#board.touch();
    this.#hasNoKeeper = hasNoKeeper;
    this.#catalogVersion = catalog.version;
    this.#freshness = freshness;
    this.#historyVersion = history.version;
    this.#refreshSites();
  }

  #refreshSites(): void {
    const { clock } = this.#options;
    const { catalog, freshness, resolver } = this.registry;
    if (freshness === 'loading' || clock.monotonicMs() < this.#sitesDueMs) return;
    this.#sitesDueMs = clock.monotonicMs() + sitesPeriodMs;
    const facts = siteFacts(catalog, resolver, clock.wallMs());
    if (JSON.stringify(facts) === JSON.stringify(this.#sites)) return;
    this.#sites = facts;
    this.#sitesChange = this.#board.touch();
  }

  updateSince(change: number): string {
    const { catalog, freshness, lostForMs, problem } = this.registry;
    const head = {
      at: this.#options.clock.wallMs(),
      revision: catalog.revision,
      freshness,
      lostForMs: Math.round(lostForMs),
      problem,
      hasOnlyUsed: (freshness === 'stale' && this.#options.isWhole?.() === false) || undefined,
      unreadable: catalog.unreadableCount,
      isUnkept: this.#hasNoKeeper || undefined,
      cluster: this.#clusterChange > change ? this.#cluster?.facts : undefined,
      sites: this.#sitesChange > change ? (this.#sites ?? null) : undefined,
      timeline: this.#timelineChange > change ? this.#timeline : undefined,
    };
    return `${JSON.stringify(head).slice(0, -1)},${this.#board.since(change)}}`;
  }
}

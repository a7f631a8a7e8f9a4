// The elected copy of a bridge. It sees both registries, and asks twins.ts what crosses whenever a service
// changes in either. The publisher reads the imports from it, and the exporter gets the exports.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { bridgeSource, isExportOf } from '../../registry/model/consul-bridge.ts';
import { copiedNodes, syncListPrefix } from '../../registry/model/sync-records.ts';
import { type Feed, type FeedContext, type FeedListener, type Reading, unknown } from '../source.ts';
import { ConsulCatalog } from './consul-catalog.ts';
import type { ConsulEntry } from './consul-rows.ts';
import { Exporter } from './exporter.ts';
import { type ExportPlan, exportPlan } from './exports.ts';
import { importedInstance, importedNodes } from './imports.ts';
import { OurSide } from './our-side.ts';
import { QueryImports } from './query-imports.ts';
import { type Crossing, crossingOf } from './twins.ts';

const originPrefix = 'Consul service ';
/** The subject of the exporter that is no service. */
const ofNodes = '\0nodes';
const tidyEveryMs = 1_000;

export interface ConsulFeedOptions extends RoleEnvironment, FeedContext {
  readonly api: ConsulApi;
  readonly listener: FeedListener;
  readonly exports: boolean;
}

export class ConsulFeed implements Feed {
  readonly #options: ConsulFeedOptions;
  readonly #theirs: ConsulCatalog;
  readonly #ours: OurSide;
  readonly #queries: QueryImports;
  readonly #exporter: Exporter | undefined;
  readonly #timer: Timer;
  #isUntidy = false;
  #isClosed = false;

  constructor(options: ConsulFeedOptions) {
    const { clock, listener } = options;
    this.#options = options;
    this.#queries = new QueryImports(options);
    this.#theirs = new ConsulCatalog({
      ...options,
      confirm: (datacenter) => {
        listener.confirm(bridgeSource(datacenter));
        this.#queries.start();
      },
      onService: (name) => this.#changed([name]),
      onNodes: () => clock.atTurnEnd(() => this.#listNodes()),
      onState: () => this.#stateChanged(),
    });
    this.#ours = new OurSide({
      ...options,
      onServices: (names) => this.#changed(names),
      onAll: () => {
        this.#changed(this.#names());
        listener.changedAll();
      },
    });
    const plan = (subject: string) => (subject === ofNodes ? this.#nodesPlan() : this.#plan(subject));
    const onWritten = (subject: string) =>
      subject === ofNodes ? listener.changedState() : this.#theirs.readAgain(subject);
    this.#exporter = options.exports ? new Exporter({ ...options, plan, onWritten }) : undefined;
    this.#timer = clock.every(tidyEveryMs, () => this.#tidy());
  }

  get isComplete(): boolean {
    return this.#theirs.isCurrent && this.#ours.isLive;
  }

  get trouble(): string | undefined {
    return this.#theirs.trouble;
  }

  get problems(): readonly string[] {
    const failure = this.#exporter?.failureOf(ofNodes);
    const ofExports = failure === undefined ? [] : [`cannot remove an empty node from Consul: ${failure}`];
    // While all of Consul is away, `trouble` says so.
    return [...ofExports, ...(this.trouble === undefined ? this.#queries.problems : [])];
  }

  origins(): Iterable<string> {
    return Array.from(this.#theirs.names(), (name) => originPrefix + name);
  }

  read(origin: string): Reading {
    // Instances of another kind of sync with this name.
    if (!origin.startsWith(originPrefix)) return unknown;
    const name = origin.slice(originPrefix.length);
    const view = this.#theirs.service(name);
    if (view === undefined || !this.#ours.isLive) return unknown;
    if ('problem' in view) return { instances: undefined, problems: [view.problem] };
    const { exports, imports } = this.#crossing(name, view.entries);
    const failure = this.#exporter?.failureOf(name);
    const problems = [
      ...(this.#exporter === undefined ? [] : this.#exportPlan(exports, view.entries).problems),
      ...(failure === undefined ? [] : [`cannot export it: ${failure}`]),
    ];
    return { instances: imports.map(importedInstance), problems };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    for (const part of [this.#exporter, this.#theirs, this.#ours, this.#queries]) part?.close();
  }

  #names(): ReadonlySet<string> {
    return new Set([...this.#theirs.names(), ...this.#ours.names()]);
  }

  #changed(names: Iterable<string>): void {
    if (this.#isClosed) return;
    this.#isUntidy = true;
    for (const name of names) {
      this.#exporter?.review(name);
      this.#options.listener.changed([originPrefix + name]);
    }
  }

  #stateChanged(): void {
    if (this.#isClosed) return;
    this.#options.listener.changedState();
    // The publisher asks whether the feed is complete only after a change.
    this.#changed([]);
    this.#options.listener.changed([]);
  }

  #listNodes(): void {
    if (this.#isClosed || !this.#theirs.isWhole) return;
    this.#isUntidy = true;
    const checks = [...this.#theirs.checks()].filter(({ ServiceID }) => ServiceID === '');
    this.#options.listener.listed(
      syncListPrefix(this.#options.node, copiedNodes),
      importedNodes(this.#theirs.nodes(), checks),
    );
  }

  #entries(name: string): readonly ConsulEntry[] | undefined {
    const view = this.#theirs.service(name);
    return view !== undefined && 'entries' in view ? view.entries : undefined;
  }

  #crossing(name: string, theirs: readonly ConsulEntry[]): Crossing {
    const crossing = crossingOf({ theirs, ours: this.#ours.instances(name) }, this.#ours.handedOver);
    // We have `a/b` as `a-b`, and export it under that name.
    return name.includes('/') ? { ...crossing, exports: [] } : crossing;
  }

  #plan(name: string): ExportPlan | undefined {
    const entries = this.#entries(name);
    if (entries === undefined || !this.#ours.isLive) return undefined;
    return this.#exportPlan(this.#crossing(name, entries).exports, entries);
  }

  #exportPlan(instances: Crossing['exports'], entries: readonly ConsulEntry[]): ExportPlan {
    return exportPlan(instances, entries, {
      syncNode: this.#options.node,
      ourNode: (name) => this.#ours.node(name),
      theirNode: (name) => this.#theirs.node(name),
    });
  }

  /** Removes our nodes without instances. A new instance there would go with them, and be written again. */
  #nodesPlan(): ExportPlan | undefined {
    const all = [...this.#theirs.names()].map((name) => this.#entries(name));
    if (!this.isComplete || all.includes(undefined)) return undefined;
    const used = new Set(all.flatMap((entries) => entries!.map(({ Node }) => Node.Node)));
    const afterwards = [...this.#theirs.nodes()]
      .filter(({ Meta, Node }) => isExportOf(Meta, this.#options.node) && !used.has(Node))
      .map(({ Node }) => ({ path: 'catalog/deregister', body: { Node } }) as const);
    return { first: [], afterwards, problems: [] };
  }

  /** What needs all services is done once a second at most, and when nothing else is going on. */
  #tidy(): void {
    if (!this.#isUntidy || !this.isComplete || this.#exporter?.isIdle === false) return;
    this.#isUntidy = false;
    const names = [...this.#theirs.names()];
    if (this.#ours.handedOver.size > 0) {
      const twins = new Set(names.flatMap((name) => this.#crossing(name, this.#entries(name) ?? []).twinNodes));
      for (const node of this.#ours.handedOver) if (!twins.has(node)) this.#ours.endHandOver(node);
    }
    for (const name of names) {
      if (this.#entries(name)?.length === 0 && this.#ours.instances(name).length === 0) this.#theirs.forget(name);
    }
    this.#exporter?.review(ofNodes);
  }
}

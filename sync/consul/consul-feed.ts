// The elected copy of a bridge. It sees both registries, and asks twins.ts what crosses whenever a service
// changes in either. The publisher reads the imports from it, and the exporter gets the exports.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { processOf } from '../../registry/records/drains/drained-instances.ts';
import { givenNameOf, type Instance, serviceNames } from '../../registry/records/instances/instance.ts';
import {
  bridgeSource,
  drainReportRecords,
  exportedNodeName,
  isExported,
  isExportOf,
  unmarked,
} from '../../registry/records/sync/consul-bridge.ts';
import { copiedNodes, syncListPrefix } from '../../registry/records/sync/sync-records.ts';
import {
  type Feed,
  type FeedContext,
  type FeedListener,
  type Reading,
  type SourceInstance,
  unknown,
} from '../source.ts';
import { ConsulCatalog } from './consul-catalog.ts';
import { type ConsulEntry, processOfEntry } from './consul-rows.ts';
import { drainReporter } from './drain-reports.ts';
import { Exporter } from './exporter.ts';
import { type ExportPlan, exportPlan } from './exports.ts';
import { importedInstance, importedNodes } from './imports.ts';
import { OurSide } from './our-side.ts';
import { OwnIdentity, type OwnIdentityOptions } from './own-identity.ts';
import { QueryImports } from './query-imports.ts';
import { type Crossing, crossingOf } from './twins.ts';
import { VanishedImports } from './vanished-imports.ts';

const originPrefix = 'Consul service ';
/** The subject of the exporter that is no service. */
const ofNodes = '\0nodes';
const tidyEveryMs = 1_000;
const reportsPauseMs = 50;

export interface ConsulFeedOptions extends RoleEnvironment, FeedContext {
  readonly api: ConsulApi;
  readonly listener: FeedListener;
  readonly exports: boolean;
  /** The ids of exports that an operator has declared this cluster's. */
  readonly adopts: readonly string[];
  readonly memory: OwnIdentityOptions['memory'];
}

export class ConsulFeed implements Feed {
  readonly #options: ConsulFeedOptions;
  readonly #theirs: ConsulCatalog;
  readonly #ours: OurSide;
  readonly #queries: QueryImports;
  readonly #exporter: Exporter | undefined;
  readonly #identity: OwnIdentity | undefined;
  readonly #vanished: VanishedImports;
  readonly #reporting: Task;
  readonly #timer: Timer;
  /** The last leader may have left some. */
  #hasReports = true;
  #hasDeferred = false;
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
      onService: (name) => {
        this.#changed([name]);
        listener.changed(this.#vanished.waiting().map((waiting) => originPrefix + waiting));
      },
      onNodes: () => clock.atTurnEnd(() => this.#listNodes()),
      onState: () => this.#stateChanged(),
    });
    this.#ours = new OurSide({
      ...options,
      onServices: (names) => this.#changed(names, 'here'),
      onAll: () => this.#changedAll(),
      onMarks: () => this.#reporting.want(),
    });
    const onChange = (name: string): void => listener.changed([originPrefix + name]);
    this.#vanished = new VanishedImports({ ...options, theirs: this.#theirs, onChange });
    this.#reporting = new Task(options, { name: 'report drains', run: async () => this.#reportDrains() });
    this.#identity = options.exports
      ? new OwnIdentity({
          ...options,
          adopted: (isFirst) => this.#adopted(isFirst),
          onChange: () => this.#changedAll(),
        })
      : undefined;
    const plan = (subject: string): ExportPlan | undefined => {
      if (!options.isInOffice()) return undefined;
      return subject === ofNodes ? this.#nodesPlan() : this.#plan(subject);
    };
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
    const awaited = this.#vanished.awaited(name, this.#vanishedFrom(name, view.entries));
    const { drained, exports, imports } = this.#crossing(name, view.entries);
    const failure = this.#exporter?.failureOf(name);
    const problems = [
      ...(this.#exportPlan(exports, view.entries)?.problems ?? []),
      ...(failure === undefined ? [] : [`cannot export it: ${failure}`]),
    ];
    const instances = imports.map((entry): SourceInstance => {
      const instance = importedInstance(entry);
      return drained.has(entry) && instance.status !== 'critical' ? { ...instance, status: 'draining' } : instance;
    });
    return { instances, kept: awaited.filter((it) => !this.#hasOwn(name, processOf(it))), problems };
  }

  resumed(): void {
    this.#changedAll();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    for (const part of [this.#exporter, this.#identity, this.#vanished, this.#theirs, this.#ours, this.#queries])
      part?.close();
    void this.#reporting.stop();
  }

  #names(): ReadonlySet<string> {
    return new Set([...this.#theirs.names(), ...this.#ours.names()]);
  }

  /** What was last read of Consul may be old, so a change here imports nothing while Consul cannot be read. */
  #changed(names: Iterable<string>, where: 'here' | 'in Consul' = 'in Consul'): void {
    if (this.#isClosed) return;
    const isDeferred = where === 'here' && !this.#theirs.isReadable;
    this.#hasDeferred ||= isDeferred;
    this.#isUntidy = true;
    this.#identity?.review();
    this.#reporting.want();
    for (const name of names) {
      this.#exporter?.review(name);
      if (!isDeferred) this.#options.listener.changed([originPrefix + name]);
    }
  }

  #changedAll(): void {
    this.#changed(this.#names(), 'here');
    if (this.#theirs.isReadable) this.#options.listener.changedAll();
  }

  /** The exports of 0.3.0 have no id. They are ours if its bridge ran here, or if they have one of our hosts. */
  #adopted(isFirst: boolean): readonly string[] | undefined {
    const { adopts, lastStatus, node } = this.#options;
    if (!isFirst) return adopts;
    if (!this.#theirs.isWhole || !this.#ours.isLive) return undefined;
    const isOld = (host: string): boolean =>
      isExportOf(this.#theirs.node(exportedNodeName(host))?.Meta, node, [unmarked]);
    const hasOld = (lastStatus?.exports && !lastStatus.reportsDrains) || [...this.#ours.hosts()].some(isOld);
    return hasOld ? [...adopts, unmarked] : adopts;
  }

  #vanishedFrom(name: string, entries: readonly ConsulEntry[]): readonly Instance[] {
    const { node } = this.#options;
    const drained = this.#ours
      .instances(name)
      .filter(
        (it) => it.node === node && it.origin === originPrefix + name && it.status === 'draining' && !it.isNodeDrained,
      );
    const present = new Set(drained.length === 0 ? [] : entries.map(processOfEntry));
    return drained.filter((instance) => !present.has(processOf(instance)));
  }

  #reportDrains(): void {
    const { listener, node } = this.#options;
    if (!this.#ours.isLive || !this.#theirs.isWhole || this.trouble !== undefined) return;
    const reporters = new Map<string, ReturnType<typeof drainReporter> | undefined>();
    const reports = new Map<string, string>();
    for (const mark of this.#ours.marks()) {
      const name = mark.service.toLowerCase();
      if (!reporters.has(name)) reporters.set(name, this.#reporterFor(name));
      const report = reporters.get(name)?.(mark);
      if (report !== undefined) reports.set(`${mark.service}/${mark.slot}`, JSON.stringify(report));
    }
    if (reports.size > 0 || this.#hasReports) listener.listed(drainReportRecords.key(node), reports);
    this.#hasReports = reports.size > 0;
    this.#reporting.rest(reportsPauseMs);
  }

  /** Undefined while the service is not known well enough. */
  #reporterFor(name: string): ReturnType<typeof drainReporter> | undefined {
    const names = new Set([name, ...[...this.#names()].filter((it) => serviceNames(it).service === name)]);
    const [theirs, stale]: [ConsulEntry[], ConsulEntry[]] = [[], []];
    for (const each of names) {
      const [entries, plan] = [this.#entries(each), this.#plan(each)];
      // A write that is on its way may yet make Consul return the instance.
      const isExporting = this.#exporter !== undefined && (plan === undefined || this.#exporter.isWriting(each));
      if (entries === undefined || isExporting) return undefined;
      theirs.push(...entries);
      stale.push(...(plan?.stale ?? []));
    }
    return drainReporter({
      ours: this.#ours.stored(name),
      theirs,
      stale,
      renamed: (process) => this.#original(process),
    });
  }

  /** In any service in which we have no instance of that node and id. */
  #original(process: string): ConsulEntry | undefined {
    const [node = '', ...id] = process.split('/');
    const name = this.#theirs.serviceAt(node, id.join('/'));
    if (name === undefined || this.#hasOwn(name, process)) return undefined;
    return this.#entries(name)?.find((it) => processOfEntry(it) === process && !isExported(it.Service.Meta));
  }

  #hasOwn(name: string, process: string): boolean {
    return this.#ours.stored(name).some((it) => it.sourceNode === undefined && processOf(it) === process);
  }

  #stateChanged(): void {
    if (this.#isClosed) return;
    this.#options.listener.changedState();
    if (this.#hasDeferred && this.#theirs.isReadable) {
      this.#hasDeferred = false;
      this.#changedAll();
    }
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
    const crossing = crossingOf({ theirs, ours: this.#ours.instances(name) }, this.#ours.handedOver, this.#ours.taken);
    return { ...crossing, exports: crossing.exports.filter((it) => givenNameOf(it).toLowerCase() === name) };
  }

  #plan(name: string): ExportPlan | undefined {
    const entries = this.#entries(name);
    if (entries === undefined || !this.#ours.isLive || !this.#theirs.isFresh(name)) return undefined;
    return this.#exportPlan(this.#crossing(name, entries).exports, entries);
  }

  #exportPlan(instances: Crossing['exports'], entries: readonly ConsulEntry[]): ExportPlan | undefined {
    const ids = this.#identity?.ids;
    if (ids === undefined) return undefined;
    return exportPlan(instances, entries, {
      syncNode: this.#options.node,
      ids,
      hasNamesake: (instance) =>
        this.#ours.instancesOn(instance.node).filter((it) => processOf(it) === processOf(instance)).length > 1,
      theirService: (node, id) => this.#theirs.serviceAt(node, id),
      ourNode: (name) => this.#ours.node(name),
      theirNode: (name) => this.#theirs.node(name),
    });
  }

  /** Removes our nodes without instances. A new instance there would go with them, and be written again. */
  #nodesPlan(): ExportPlan | undefined {
    const all = [...this.#theirs.names()].map((name) => this.#entries(name));
    const ids = this.#identity?.ids;
    if (!this.isComplete || all.includes(undefined) || ids === undefined) return undefined;
    const used = new Set(all.flatMap((entries) => entries!.map(({ Node }) => Node.Node)));
    const afterwards = [...this.#theirs.nodes()]
      .filter(({ Meta, Node }) => isExportOf(Meta, this.#options.node, ids) && !used.has(Node))
      .map(({ Node }) => ({ path: 'catalog/deregister', body: { Node }, target: { node: Node } }) as const);
    return { first: [], afterwards, stale: [], problems: [] };
  }

  /** What needs all services is done once a second at most, and when nothing else is going on. */
  #tidy(): void {
    for (const subject of this.#exporter?.sweep() ?? []) {
      if (subject === ofNodes) this.#options.listener.changedState();
      else this.#changed([subject]);
    }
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

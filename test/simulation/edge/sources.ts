// Kubernetes and Consul, with the processes that they know, and what their operators do: they rename
// services, change ports, replace pods, begin a maintenance, and move a host to Rollcall and back.

import type { Random } from '../../../common/runtime/random.ts';
import { type DrainMark, parseMark } from '../../../registry/records/drains/drained-instances.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { instanceRecords } from '../../../registry/records/instances/instance-value.ts';
import { exportedNodeName, exportMeta } from '../../../registry/records/sync/consul-bridge.ts';
import { storedInstance } from '../../../sync/synced-records.ts';
import { ModelConsul } from '../../sync/consul/model-consul.ts';
import { ModelKubernetes } from '../../sync/model-kubernetes.ts';
import { service, slice, synced } from '../../sync/objects.ts';
import { Breach } from '../journal.ts';
import type { Machine, Site } from './machine.ts';
import { metricsPort, rules } from './rules.ts';
import { Fact } from './subject.ts';
import { bridgeNode, MovingHost, SyncMachine } from './sync-machines.ts';
import { Trouble } from './trouble.ts';

export const movingNode = 'vm-1';
/** The id with which another cluster exports to the same Consul. */
export const otherCluster = 'other1';
const [podNames, consulNames] = [
  ['pods', 'pods-v2'],
  ['shop', 'shop-v2'],
] as const;
export const sourcedServices = [...podNames, ...consulNames, 'canary', 'consul'];

/** Its address identifies it, whatever its keys are. */
export class SourcedProcess {
  /** As `processOf` names it. */
  readonly name: string;
  readonly address: string;
  readonly isPod: boolean;
  service: string;
  port = 8080;
  /** For a pod: it exists. */
  inSource = true;
  inRollcall = false;
  isReady = true;
  isInMaintenance = false;
  /** Its source has lost it since the registry last agreed with that. */
  hasLeftSource = false;
  /** Somebody has tried to drain it. */
  wasOrdered = false;
  drainsUnderWay = 0;
  /** A mark up to this revision may be deleted. */
  endedRevision = 0;
  changedMs = 0;
  readonly live = new Fact<'moverTroubled' | 'restored'>();
  readonly out = new Fact<'restored'>();
  readonly drained = new Fact();

  constructor(name: string, address: string, service: string) {
    [this.name, this.address, this.service, this.isPod] = [name, address, service, name.includes('.sync/')];
  }

  toString(): string {
    return `${this.name} at ${this.address}`;
  }
}

interface StoreContent {
  readonly revision: number;
  readonly size: number;
  readonly instances: readonly Instance[];
  readonly marks: readonly DrainMark[];
}

export class Sources {
  readonly consul: ModelConsul;
  readonly kube: ModelKubernetes;
  readonly machines: readonly Machine[];
  readonly mover: MovingHost;
  readonly processes: SourcedProcess[];
  readonly trouble: Trouble;
  readonly #site: Site;
  readonly #parsed = new WeakMap<object, Instance>();
  #content: StoreContent | undefined;
  #restoreConsul: (() => void) | undefined;

  constructor(site: Site, random: Random, fail: (error: Error) => void) {
    this.#site = site;
    this.trouble = new Trouble(site.timeline);
    this.consul = new ModelConsul(site.timeline);
    this.kube = new ModelKubernetes(site.timeline);
    this.mover = new MovingHost(movingNode, site);
    const copies = random.below(3) === 0 ? [1, 2] : [1];
    this.machines = [
      ...copies.map((number) => SyncMachine.ofConsul(`bridge-${number}`, site, this.consul)),
      ...copies.map((number) => SyncMachine.ofKubernetes(`sync-${number}`, site, this.kube)),
      this.mover,
    ];
    this.processes = [
      ...[1, 2].map((number) => new SourcedProcess(`prod.sync/pod-${number}.pods.shop`, `10.2.0.${number}`, 'pods')),
      ...[1, 2].map((number) => new SourcedProcess(`vm-${number}/main`, `10.1.0.${number}`, 'shop')),
    ];
    this.#publish();
    const marks = exportMeta(bridgeNode, otherCluster);
    const Service = { ID: 'a', Service: 'web', Address: '10.3.0.1', Port: 80, Meta: marks };
    this.consul.register({
      Node: exportedNodeName(`host-${1 + random.below(4)}`),
      Address: '10.3.0.1',
      NodeMeta: marks,
      Service,
    });
    this.consul.onOverwrite = (meta) => {
      const owner = meta === undefined ? undefined : (meta?.['rollcall-cluster'] ?? 'Consul');
      if (owner === otherCluster || owner === 'Consul')
        fail(new Breach(`${rules.own}: it has changed something of ${owner}`));
    };
  }

  /** The instances in the store. */
  stored({ address }: Partial<Pick<Instance, 'address'>> = {}): readonly Instance[] {
    return this.#view().instances.filter((instance) => (address ?? instance.address) === instance.address);
  }

  /** The marks in the store that name this process. */
  marksOf({ name }: SourcedProcess): readonly DrainMark[] {
    return this.#view().marks.filter(({ process }) => process === name);
  }

  change(process: SourcedProcess, random: Random): void {
    const kind = random.below(6);
    const affected = process.isPod && kind < 2 ? this.processes.filter((it) => it.isPod && it.inSource) : [process];
    // The two agents of a host must agree, as a hand-over demands.
    const isFree = !process.inRollcall && this.stored(process).every(({ sourceNode }) => process.isPod || sourceNode);
    const names: readonly string[] = process.isPod ? podNames : consulNames;
    const [name, port] = [names.find((it) => it !== process.service)!, 8080 + 9090 - process.port];
    if (kind === 0 && isFree) for (const each of affected) this.#rename(each, name);
    else if (kind === 1 && isFree) for (const each of affected) each.port = port;
    else if (process.isPod && kind < 4) this.#replace(process);
    else if (process.isPod) process.isReady = !process.isReady;
    else if (kind === 2) process.isInMaintenance = process.inSource && !process.isInMaintenance;
    else this.#move(process, random);
    for (const each of affected) each.changedMs = this.#site.timeline.nowMs;
    const { inRollcall, inSource, isInMaintenance, isReady, service } = process;
    const state = { service, port: process.port, inSource, inRollcall, isInMaintenance, isReady };
    this.#site.journal.note(`CHANGE ${process}: ${JSON.stringify(state)}`);
    this.#publish();
  }

  setDown(isDown: boolean): void {
    this.consul.isDown = isDown;
    this.kube.fails = () => (isDown ? new Error('connect ECONNREFUSED') : undefined);
    if (isDown) this.kube.cut();
  }

  /** Consul's agents register their services again at once. */
  backUpOrRestore(): void {
    const restore = this.#restoreConsul;
    this.#restoreConsul = restore === undefined ? this.consul.snapshot() : undefined;
    if (restore === undefined) return;
    this.trouble.note();
    restore();
    this.#publish();
  }

  #view(): StoreContent {
    const { keys, revision } = this.#site.core.store;
    if (this.#content?.revision === revision && this.#content.size === keys.size) return this.#content;
    const content = { revision, size: keys.size, instances: [] as Instance[], marks: [] as DrainMark[] };
    for (const [key, kv] of keys) {
      if (key.includes('/drained/')) content.marks.push(parseMark(kv)!);
      if (!key.startsWith(instanceRecords.prefix)) continue;
      if (!this.#parsed.has(kv)) this.#parsed.set(kv, storedInstance(key, String(kv.value))!);
      content.instances.push(this.#parsed.get(kv)!);
    }
    this.#content = content;
    return content;
  }

  #rename(process: SourcedProcess, name: string): void {
    process.service = name;
    process.live.set(false, 0);
  }

  /** A pod of a StatefulSet returns with its name. */
  #replace(pod: SourcedProcess): void {
    const next = new SourcedProcess(pod.name, `10.2.0.${this.processes.length + 1}`, pod.service);
    [next.port, next.changedMs] = [pod.port, this.#site.timeline.nowMs];
    [pod.inSource, pod.hasLeftSource] = [false, true];
    this.processes.push(next);
  }

  #move(process: SourcedProcess, random: Random): void {
    const isKnown = this.stored(process).every(
      ({ port, service }) => service === process.service && port === process.port,
    );
    const mayMove = process.name.startsWith(`${movingNode}/`) && isKnown;
    // Mostly, one of the two agents stays.
    const flipsOurs =
      process.inRollcall === process.inSource || random.below(5) === 0 ? random.below(2) === 0 : process.inSource;
    if (flipsOurs && mayMove) process.inRollcall = !process.inRollcall;
    else if (!flipsOurs) process.inSource = !process.inSource;
    process.hasLeftSource ||= !process.inSource;
    process.isInMaintenance &&= process.inSource;
  }

  #publish(): void {
    const pods = this.processes.filter(({ inSource, isPod }) => isPod && inSource);
    const ports = [
      { name: 'p8080', port: 8080 },
      { name: 'p9090', port: 9090 },
      { name: 'metrics', port: metricsPort },
    ];
    const annotations = { ...synced, 'rollcall/name': pods[0]!.service, 'rollcall/port': `p${pods[0]!.port}` };
    const endpoints = pods.map(({ address, isReady, name }) => ({
      addresses: [address],
      conditions: { ready: isReady },
      targetRef: { kind: 'Pod', name: /pod-\d/.exec(name)![0] },
    }));
    this.kube.put('services', service('pods', annotations, { ports }));
    this.kube.put('endpointslices', slice('pods', [], { ports, endpoints }));
    const others = this.processes.filter(({ isPod }) => !isPod);
    for (const { address, inSource, isInMaintenance, name, port, service } of others) {
      // Consul has the names in upper case.
      const Node = name.split('/')[0]!.toUpperCase();
      const Checks = isInMaintenance ? [{ CheckID: '_service_maintenance:main', Status: 'critical' }] : [];
      if (inSource)
        this.consul.register({ Node, Address: address, Service: { ID: 'main', Service: service, Port: port }, Checks });
      else this.consul.deregister(Node, 'main');
    }
    // Its id is unique here, and not in Consul.
    const canary = { service: 'canary', id: 'Main', address: '10.1.1.1', port: 80 };
    this.mover.offer([
      canary,
      ...others
        .filter(({ inRollcall }) => inRollcall)
        .map(({ address, port, service }) => ({ id: 'main', address, port, service })),
    ]);
  }
}

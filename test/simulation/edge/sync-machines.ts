// The machines that come with the syncs: their copies, and a host that moves from Consul and back.

import type { KubernetesApi } from '../../../common/kubernetes/api-client.ts';
import type { DesiredRecords } from '../../../registry/publish/desired-record.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import { formatInstance } from '../../../registry/records/instances/instance.ts';
import { instanceSlot } from '../../../registry/records/layouts/instance-slot.ts';
import { instanceKey } from '../../../registry/records/layouts/key-layout.ts';
import { ConsulSource } from '../../../sync/consul/main.ts';
import { KubernetesSource } from '../../../sync/kubernetes/main.ts';
import type { Source } from '../../../sync/source.ts';
import { SyncCopy } from '../../../sync/sync-copy.ts';
import type { ModelConsul } from '../../sync/consul/model-consul.ts';
import type { ModelKubernetes } from '../../sync/model-kubernetes.ts';
import type { SimProcess } from '../process.ts';
import { type Life, Machine, type Signal, type Site } from './machine.ts';
import { leaseTtlMs } from './rules.ts';

export const bridgeNode = 'consul.sync';
export const podsNode = 'prod.sync';

export class SyncMachine extends Machine {
  readonly #node: string;
  readonly #source: (life: Life) => Source;

  static ofConsul(name: string, site: Site, consul: ModelConsul): SyncMachine {
    const api = ({ clock, random }: Life) => consul.client(clock, () => 1 + 20 * random.next() ** 4);
    return new SyncMachine(
      name,
      site,
      bridgeNode,
      (life) => new ConsulSource({ ...life, api: api(life), exports: true }),
    );
  }

  static ofKubernetes(name: string, site: Site, kube: ModelKubernetes): SyncMachine {
    const lists = { namespaces: [], onlyNamespaces: [], excludeNamespaces: [] };
    const settings = {
      clusterName: 'prod',
      all: false,
      podAddresses: false,
      nodeAddress: 'external',
      ...lists,
    } as const;
    return new SyncMachine(
      name,
      site,
      podsNode,
      (life) => new KubernetesSource({ ...life, settings, api: within(life.clock, kube.client()) }),
    );
  }

  private constructor(name: string, site: Site, node: string, source: (life: Life) => Source) {
    super(name, site);
    this.#node = node;
    this.#source = source;
  }

  protected async open(life: Life) {
    const settings = { node: this.#node, name: this.name, keepForSeconds: 3_600, prepareRights: async () => {} };
    const copy = new SyncCopy({ ...life, ...settings, service: this.connect(life), source: this.#source(life) });
    return () => copy.stop();
  }
}

/** A process that is paused or dead gets no answers. */
function within(process: SimProcess, api: KubernetesApi): KubernetesApi {
  const arrive = <T>(answer: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      answer.then(
        (value) => process.run(() => resolve(value)),
        (error: unknown) => process.run(() => reject(error)),
      );
    });
  return {
    ...api,
    get: (path, signal) => arrive(api.get(path, signal)),
    watch: (path, { onEvent, onOpen, ...rest }) =>
      arrive(
        api.watch(path, {
          ...rest,
          onOpen: () => process.run(onOpen),
          onEvent: (event) => process.run(() => onEvent(event)),
        }),
      ),
  };
}

export interface OwnInstance {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly port: number;
}

/** It has only a registrar, because the other hosts try the rest of an agent. */
export class MovingHost extends Machine {
  #instances: readonly OwnInstance[] = [];
  #registrar: Registrar | undefined;

  offer(instances: readonly OwnInstance[]): void {
    this.#instances = instances;
    const registrar = this.#registrar;
    this.process?.run(() => registrar?.setDesired(this.#records()));
  }

  protected async open(life: Life) {
    const holder = { node: this.name, name: 'agent', dropExpired: true };
    const registrar = new Registrar({
      ...life,
      service: this.connect(life),
      leaseTtlSeconds: leaseTtlMs / 1000,
      holder,
    });
    this.#registrar = registrar;
    registrar.setDesired(this.#records());
    return (signal: Signal) =>
      signal === 'SIGINT' ? registrar.stop(2_000).catch(() => {}) : registrar.handOver(2_000);
  }

  #records(): DesiredRecords {
    const { name: node } = this;
    return new Map(
      this.#instances.map((own) => {
        const slot = instanceSlot({ node, ...own });
        const rest = {
          protocol: 'tcp',
          tags: [],
          meta: {},
          weight: 1,
          priority: 1,
          checks: [],
          status: 'passing',
        } as const;
        const value = formatInstance({ ...own, ...rest, node, slot });
        return [instanceKey(own.service, slot), { value, essence: value }];
      }),
    );
  }
}

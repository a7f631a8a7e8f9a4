// Copies of a sync between a model of Kubernetes and a model of the registry, in simulated time.

import { seededRandom } from '../../common/runtime/random.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { syncStatusRecords } from '../../registry/records/sync/sync-records.ts';
import type { KubernetesSettings } from '../../sync/kubernetes/kubernetes-feed.ts';
import { KubernetesSource } from '../../sync/kubernetes/main.ts';
import { SyncCopy } from '../../sync/sync-copy.ts';
import { storedInstance } from '../../sync/synced-records.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { ModelKubernetes } from './model-kubernetes.ts';
import { service, slice, synced } from './objects.ts';

const defaults: KubernetesSettings = {
  clusterName: 'prod',
  all: false,
  namespaces: [],
  onlyNamespaces: [],
  excludeNamespaces: [],
  podAddresses: false,
  nodeAddress: 'external',
};

export interface RunningCopy {
  readonly sync: SyncCopy;
  readonly log: RecordingLogger;
  /** It does not reach Kubernetes. */
  isCutOff: boolean;
  /** Its writes of instances are on their way for this long. */
  writeMs: () => number;
  /** Nothing from it arrives any more, except the writes that are on their way. */
  kill(): void;
  stop(): Promise<void>;
}

export class SyncWorld {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  readonly kube = new ModelKubernetes(this.clock);
  /** Returns the error with which the write of an instance fails. */
  refuses: (key: string) => 'denied' | 'lost' | undefined = () => undefined;
  /** These leases have a key that the sync may not write, so it may not renew, use or revoke them. */
  readonly deniedLeases = new Set<bigint>();
  #seed: number;

  constructor(seed = 1) {
    this.#seed = seed;
    // The model notices that leases have expired only during a call.
    this.clock.every(1_000, () => this.etcd.delete('nothing'));
  }

  /** A Service with one slice. */
  add(name: string, endpoints: readonly string[], annotations: object = synced, spec = {}, rest = {}): void {
    this.kube.put('services', service(name, annotations, spec, rest));
    this.kube.put('endpointslices', slice(name, endpoints));
  }

  /** Starts a copy, and gives it the time to do its work. */
  async start({
    kube = this.kube,
    keepForSeconds = 3_600,
    ...given
  }: Partial<KubernetesSettings> & { kube?: ModelKubernetes; keepForSeconds?: number } = {}): Promise<RunningCopy> {
    const settings = { ...defaults, ...given };
    const environment = { clock: this.clock, random: seededRandom(this.#seed++), log: new RecordingLogger() };
    let isDead = false;
    const source = new KubernetesSource({ ...environment, settings, api: kube.client(() => isDead || copy.isCutOff) });
    const sync = new SyncCopy({
      ...environment,
      service: this.#service(
        () => isDead,
        () => copy.writeMs(),
      ),
      source,
      node: `${settings.clusterName}.sync`,
      name: 'pod',
      keepForSeconds,
      prepareRights: async () => {},
    });
    const copy: RunningCopy = {
      sync,
      log: environment.log,
      isCutOff: false,
      writeMs: () => 1,
      kill: () => {
        isDead = true;
        void sync.stop();
      },
      stop: () => this.clock.outcome(sync.stop()),
    };
    await this.run(2);
    return copy;
  }

  run(seconds = 1): Promise<void> {
    return this.clock.runFor(seconds * 1000);
  }

  get instances(): Instance[] {
    return Object.entries(this.etcd.values).flatMap(([key, value]) => storedInstance(key, value) ?? []);
  }

  /** `web-shop 10.0.0.1:8080`, with the status unless that is passing. */
  get answers(): string[] {
    const text = ({ address, port, service, status }: Instance): string =>
      `${service} ${address}:${port}${status === 'passing' ? '' : ` ${status}`}`;
    return this.instances.map(text).sort();
  }

  /** How often an instance has been put or deleted. */
  get writes(): number {
    return this.etcd.history.filter(({ kv }) => kv!.key.includes('/services/')).length;
  }

  get status() {
    return syncStatusRecords.parse(this.etcd.rows.get(syncStatusRecords.key('prod.sync'))?.value);
  }

  /** The fewest passing instances that a service has had since it got its first. */
  fewestPassing(name: string): number {
    const passing = new Set<string>();
    let fewest = Number.POSITIVE_INFINITY;
    for (const { kv, type } of this.etcd.history.filter(({ kv }) => kv!.key.includes(`/services/${name}/`))) {
      const key = kv!.key.toString();
      if (type === EventEventType.PUT && storedInstance(key, String(kv!.value))?.status === 'passing') passing.add(key);
      else if (passing.delete(key)) fewest = Math.min(fewest, passing.size);
    }
    return Math.min(fewest, passing.size);
  }

  #service(isDead: () => boolean, writeMs: () => number): Service {
    const { service: model } = this.etcd;
    const lost = () => new TransportError('connection lost', false);
    const alive =
      <A extends unknown[], R>(method: (...args: A) => R) =>
      async (...args: A) => {
        if (isDead()) throw lost();
        return method(...args);
      };
    return {
      ...model,
      range: alive(model.range),
      leaseGrant: alive(model.leaseGrant),
      leaseRevoke: alive((request, call) => {
        if (this.deniedLeases.has(request.id)) throw apiError('permissionDenied');
        return model.leaseRevoke(request, call);
      }),
      leaseKeepAlive: (call, out) => {
        const stream = model.leaseKeepAlive(call, out);
        const message: typeof stream.message = (request) => {
          if (this.deniedLeases.has(request.id)) out.fail(apiError('permissionDenied'));
          else if (!isDead()) stream.message(request);
        };
        return { ...stream, message };
      },
      txn: alive(async (request, call) => {
        const writes = request.success.flatMap((it) => it.requestTxn?.success ?? it);
        const key = writes.map((it) => (it.requestPut ?? it.requestDeleteRange)?.key).join();
        if (writes.some((it) => this.deniedLeases.has(it.requestPut?.lease ?? 0n))) throw apiError('permissionDenied');
        if (key.includes('/services/')) {
          await new Promise<void>((resolve) => this.clock.after(writeMs(), resolve));
          const refusal = this.refuses(key);
          if (refusal !== undefined) throw refusal === 'lost' ? lost() : apiError('permissionDenied');
        }
        return model.txn(request, call);
      }),
    };
  }
}

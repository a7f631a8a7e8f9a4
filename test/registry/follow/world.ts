// A cluster in simulated time with a keeper, and readers whose watches each have a delay of their own.

import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { Need } from '../../../registry/catalog/source.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { settled } from '../../../registry/resolve/resolution.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { noNetwork } from '../../harness/no-network.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

export const minuteMs = 60_000;

export class World {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  readonly deadPorts = new Set<number>();
  readonly random;

  constructor(seed = 1) {
    this.random = seededRandom(seed);
  }

  readonly probes = {
    reach: async (_: string, port: number) => (this.deadPorts.has(port) ? ('dead' as const) : ('alive' as const)),
    failsCheck: async () => false,
  };

  keeper() {
    const parts = { service: this.etcd.service, clock: this.clock, random: this.random, log: silentLogger };
    const keeper = createKeeper({ ...parts, name: 'keeper' }, this.probes);
    keeper.start();
    return keeper;
  }

  reader(follow: 'all' | 'used' | 'auto', { delayMsMax = 0, node = 'a', followServices = [] as string[] } = {}) {
    const { clock, etcd, random } = this;
    const calls = { reads: 0, events: 0 };
    const counted = <T>(answer: T): T => {
      calls.reads++;
      return answer;
    };
    const service: Service = {
      ...etcd.service,
      range: (request, call) => counted(etcd.service.range(request, call)),
      txn: (request, call) => counted(etcd.service.txn(request, call)),
      watch(call, out) {
        const delaysMs = new Map<number, number>();
        const send: typeof out.send = (response) => {
          const { created, events, watchId } = response;
          calls.events += events.length;
          if (!delaysMs.has(watchId)) delaysMs.set(watchId, created ? random.below(delayMsMax + 1) : delayMsMax);
          clock.after(delaysMs.get(watchId)!, () => out.send(response));
          return true;
        };
        return etcd.service.watch(
          call,
          Object.assign(Object.create(out), { send, fail: out.fail.bind(out), end: out.end.bind(out) }),
        );
      },
    };
    const values = { ...registryDefaults, follow, followServices, endpoints: [], discoverySrv: '' };
    const reporter = { role: 'dns', node };
    const registry = new HostRegistry({
      ...noNetwork,
      service,
      values,
      reporter,
      clock,
      random,
      log: silentLogger,
      probes: this.probes,
    });
    registry.answer({});
    const { home, resolver } = registry;
    const { catalog } = home;
    const members = (label: string) =>
      [...(catalog.service(label)?.whole().members() ?? [])].map(({ instance }) => instance);
    const serving = (label: string) =>
      (catalog.service(label)?.whole().serving ?? []).map(({ instance }) => instance.port).toSorted((a, b) => a - b);
    /** The ports as a client gets them; undefined for an error. */
    const ask = async (label: string) =>
      (await clock.outcome(resolver.settle({ service: label }))).kind === 'unavailable' ? undefined : serving(label);
    const has = async (need: Need) =>
      (await clock.outcome(settled((mayWait) => resolver.list(need, undefined, mayWait)))).kind === 'found';
    return { registry, catalog, home, resolver, calls, members, serving, ask, has };
  }

  put(service: string, port: number): number {
    return this.etcd.put(`/rollcall/services/${service}/i${port}`, `10.0.0.1:${port}`);
  }

  slotOf(port: number): string {
    return `host-${port}~i~1`;
  }

  /** As an agent does it, with a new lease that lasts until `expire`. */
  register(service: string, port: number): bigint {
    const [node, lease] = [`host-${port}`, BigInt(this.etcd.revision)];
    this.etcd.grant(lease, 1e6);
    this.etcd.put(
      leaseRecordKey(node, lease),
      leaseRecords.format({ node, holder: 'agent', ttlSeconds: 15, since: 1 }),
      lease,
    );
    this.etcd.put(
      `/rollcall/services/${service}/${this.slotOf(port)}`,
      JSON.stringify({ address: '10.0.0.1', port, node }),
      lease,
    );
    return lease;
  }

  deregister(service: string, port: number): void {
    this.etcd.delete(`/rollcall/services/${service}/${this.slotOf(port)}`);
  }

  expire(lease: bigint): void {
    this.etcd.leases.delete(lease);
    this.etcd.delete('nothing');
  }

  get names(): string[] {
    const prefix = '/rollcall/registry/names/';
    return Object.keys(this.etcd.values).flatMap((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : []));
  }
}

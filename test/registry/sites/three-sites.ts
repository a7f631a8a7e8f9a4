// Three clusters in simulated time, and a host in zone a of dc1 with its DNS resolver and balancer.

import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { nameFromText } from '../../../dns/wire/name.ts';
import { RecordType } from '../../../dns/wire/protocol.ts';
import { BootstrapNames } from '../../../dns/zone/bootstrap.ts';
import { resolve } from '../../../dns/zone/resolver.ts';
import { createZone } from '../../../dns/zone/zone.ts';
import { Balancer } from '../../../proxy/balance/balancer.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import type { CopyMedium } from '../../../registry/follow/registry-copy.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { waitsMax } from '../../../registry/resolve/resolution.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

type Name = 'dc1' | 'dc2' | 'dc3';
const names = ['dc1', 'dc2', 'dc3'] as const;

const probes = { reach: async () => 'alive' as const, failsCheck: async () => false };

const zone = createZone({
  domain: 'test',
  datacenter: 'dc1',
  ttlSeconds: 5,
  negativeTtlSeconds: 1,
  nameServerAddresses: [],
  isOnDnsPort: false,
});

export class ThreeSites {
  readonly clock = new SimulatedClock();
  readonly etcd = { dc1: new ModelEtcd(this.clock), dc2: new ModelEtcd(this.clock), dc3: new ModelEtcd(this.clock) };
  /** Reads from there never end. */
  readonly silent = new Set<string>();
  readonly reads = { dc1: 0, dc2: 0, dc3: 0 };
  readonly staleForMs = 60_000;
  readonly registry: HostRegistry;
  readonly balancer: Balancer;

  constructor(follow: 'all' | 'used', medium?: CopyMedium) {
    const parts = { clock: this.clock, random: seededRandom(1), log: silentLogger, probes };
    for (const name of names) createKeeper({ ...parts, service: this.etcd[name].service, name }, probes).start();
    for (const name of names.slice(1)) this.addDatacenter(name);
    this.registry = new HostRegistry({
      ...parts,
      service: this.etcd.dc1.service,
      reporter: { role: 'host', node: '' },
      values: {
        ...registryDefaults,
        follow,
        zone: 'A',
        staleFor: this.staleForMs,
        endpoints: ['dc1:2379'],
        discoverySrv: '',
        dataDir: medium ? '/data' : '',
      },
      ...(medium && { medium }),
      access: (record) => ({ fingerprint: JSON.stringify(record), open: () => this.#client(record.name as Name) }),
    });
    const { resolver } = this.registry;
    this.balancer = new Balancer({ ...parts, resolver, resolve: () => undefined, thawed: async () => {} });
  }

  static async started(
    follow: 'all' | 'used',
    fill: (world: ThreeSites) => void,
    medium?: CopyMedium,
  ): Promise<ThreeSites> {
    const world = new ThreeSites(follow, medium);
    fill(world);
    await world.clock.runFor(5_000);
    world.registry.answer({});
    await world.clock.runFor(100);
    return world;
  }

  addDatacenter(name: string, more: object = {}): void {
    this.etcd.dc1.put(`/rollcall/routing/datacenters/${name}`, JSON.stringify({ urls: [`${name}:2379`], ...more }));
  }

  policy(service: string, policy: object | string): void {
    const value = typeof policy === 'string' ? policy : JSON.stringify(policy);
    this.etcd.dc1.put(`/rollcall/routing/policies/${service}`, value);
  }

  /** The first digit of the port says which datacenter it is in. */
  put(port: number, fields: object = {}, service = 'web'): void {
    const value = JSON.stringify({ address: '10.0.0.1', port, ...fields });
    this.#of(port).put(`/rollcall/services/${service}/i${port}`, value);
  }

  remove(port: number, service = 'web'): void {
    this.#of(port).delete(`/rollcall/services/${service}/i${port}`);
  }

  cut(name: Name): void {
    this.etcd[name].down = new TransportError('connection refused', true);
    this.etcd[name].cut();
  }

  /** Without waiting: the ports in order, or the name of the error. */
  now(name = 'web.service', mayWait = true): number[] | string {
    const result = this.lookUp(name, RecordType.SRV, mayWait);
    if (!('answers' in result)) return result.until === undefined ? 'SERVFAIL' : 'waits';
    if (result.rcode !== 0) return 'NXDOMAIN';
    const members = 'members' in result.answers ? result.answers.members : [];
    return members.map(({ instance }) => instance.port).toSorted((a, b) => a - b);
  }

  lookUp(name: string, type: number = RecordType.SRV, mayWait = true) {
    return this.#resolve(`${name}.test`, type, mayWait);
  }

  reverse(address: string, type: number) {
    return this.#resolve(`${address.split('.').reverse().join('.')}.in-addr.arpa`, type, true);
  }

  #resolve(name: string, type: number, mayWait: boolean) {
    const { home, resolver } = this.registry;
    const hosts = { version: 0, octets: () => undefined };
    const view = { zone, resolver, hosts, bootstrap: new BootstrapNames([]), freshness: home.freshness };
    return resolve(view, { name: nameFromText(name), type }, mayWait);
  }

  /** As the responder does it. */
  async ask(name = 'web.service'): Promise<number[] | string> {
    for (let waits = 0; waits < waitsMax; waits++) {
      const result = this.lookUp(name);
      if ('answers' in result || result.until === undefined) break;
      if (!(await this.clock.outcome(result.until))) break;
    }
    return this.now(name, false);
  }

  /** Lets the changes arrive first. */
  async after(ms: number, name?: string): Promise<number[] | string> {
    await this.clock.runFor(ms);
    return this.now(name);
  }

  #of(port: number): ModelEtcd {
    return this.etcd[`dc${String(port)[0]}` as Name];
  }

  #client(name: Name) {
    const { service } = this.etcd[name];
    const read = <T>(send: () => T): T | Promise<never> => {
      this.reads[name]++;
      return this.silent.has(name) ? new Promise(() => {}) : send();
    };
    const range: Service['range'] = (request, call) => read(() => service.range(request, call));
    const txn: Service['txn'] = (request, call) => read(() => service.txn(request, call));
    return { ...service, range, txn, close() {} };
  }
}

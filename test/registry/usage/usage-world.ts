// A cluster and its hosts in simulated time. Each host has a real registry, DNS responder and balancer.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { withCalls } from '../../../common/client/with-calls.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { Responder } from '../../../dns/respond/responder.ts';
import { createStats } from '../../../dns/stats.ts';
import { BootstrapNames } from '../../../dns/zone/bootstrap.ts';
import { createZone } from '../../../dns/zone/zone.ts';
import type { Destination } from '../../../proxy/balance/balancer.ts';
import { followServices } from '../../../proxy/services.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { UsageIndex } from '../../../registry/usage/callers.ts';
import { proxyingHosts, readClusterUsage } from '../../../registry/usage/cluster-usage.ts';
import { hostOutliers, troublesOf } from '../../../registry/usage/troubles.ts';
import { buildQuery } from '../../dns/harness/build-query.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { noNetwork } from '../../harness/no-network.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

export const minute = 60_000;
export const hour = 60 * minute;
export const day = 24 * hour;

const probes = { reach: async () => 'alive' as const, failsCheck: async () => false };
const zone = createZone({
  domain: 'test',
  datacenter: 'dc1',
  ttlSeconds: 5,
  negativeTtlSeconds: 1,
  nameServerAddresses: [],
  isOnDnsPort: false,
});

export class UsageWorld {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  readonly #instances = new Map<string, { service: string; node: string; tags: string[] }>();
  #seed = 0;

  parts() {
    return { clock: this.clock, random: seededRandom(++this.#seed), log: silentLogger, service: this.etcd.service };
  }

  register(
    service: string,
    id: string,
    fields: { node?: string; tags?: string[]; status?: string; ports?: object[] } = {},
  ): void {
    this.#instances.set(`${service}/${id}`, { service, node: '', tags: [], ...fields });
    this.etcd.put(`/rollcall/services/${service}/${id}`, JSON.stringify({ address: '10.0.0.1', port: 80, ...fields }));
  }

  deregister(service: string, id: string): void {
    this.#instances.delete(`${service}/${id}`);
    this.etcd.delete(`/rollcall/services/${service}/${id}`);
  }

  startKeeper(onVacant?: (names: readonly string[]) => void) {
    const keeper = createKeeper({ ...this.parts(), name: 'keeper', onVacant }, probes);
    keeper.start();
    return keeper;
  }

  async startHost(node: string, values: object = {}) {
    const { clock, etcd } = this;
    const host = { writes: 0, isCut: false };
    const counted = (name: 'put' | 'txn' | 'deleteRange') => (request: never, call: never) => {
      host.writes++;
      return host.isCut ? Promise.reject(new Error('cut off')) : etcd.service[name](request, call);
    };
    const calls = { put: counted('put'), txn: counted('txn'), deleteRange: counted('deleteRange') };
    const parts = { ...this.parts(), service: withCalls(etcd.service, calls as never) };
    const unreachable = Object.assign(new ModelEtcd(clock), { down: new TransportError('connection refused', true) });
    const registry = new HostRegistry({
      ...noNetwork,
      ...parts,
      reporter: { role: 'host', node },
      access: () => ({ fingerprint: '', open: () => ({ ...unreachable.service, close: async () => {} }) as never }),
      values: { ...registryDefaults, endpoints: [], discoverySrv: '', ...values },
    });
    const { balancer, close } = followServices(registry, { ...noNetwork, ...parts });
    const { resolver, usage } = registry;
    const hosts = { version: 0, octets: () => undefined };
    const view = { zone, resolver, usage, hosts, bootstrap: new BootstrapNames([]), freshness: 'live' as const };
    const responder = new Responder({ ...parts, view, stats: createStats(), udpOctetsMax: 1232, isLocal: () => true });
    registry.reportUsage();
    await clock.runFor(2_000);
    return Object.assign(host, {
      registry,
      balancer,
      ask: (name: string, address = '127.0.0.1') =>
        responder.respond(buildQuery(`${name}.test`), { transport: 'udp', address }),
      /** One proxied request. `statusOf`: the status that the chosen instance answers with; 0 if it refuses. */
      request(destination: Destination, statusOf: (id: string) => number = () => 200): void {
        balancer.useOf(destination)?.set('127.0.0.1');
        const attempt = balancer.pick(destination, { tried: [] });
        const status = attempt && statusOf(attempt.instance.id);
        if (status === 0) attempt?.failed('unreachable', 'connection refused');
        else attempt?.connected();
        if (status === 200) attempt?.succeeded();
        if (status === 500) attempt?.failed('error', 'status 500');
        attempt?.closed();
      },
      async stop(): Promise<void> {
        close();
        await clock.outcome(registry.close());
      },
    });
  }

  /** Calls `step` every `periodMs` for `ms`. */
  async repeat(ms: number, periodMs: number, step: () => void): Promise<void> {
    const timer = this.clock.every(periodMs, step);
    await this.clock.runFor(ms);
    timer.cancel();
  }

  usage() {
    return readClusterUsage({ service: this.etcd.service, call: outgoingCall }, this.clock.wallMs());
  }

  async index(): Promise<UsageIndex> {
    return new UsageIndex({ usage: await this.usage(), instances: this.#instances.values() });
  }

  async troubles(): Promise<string[]> {
    const reports = this.rowsBelow('/rollcall/answering/').flatMap((kv) => hostOutliers(kv) ?? []);
    return troublesOf(reports, proxyingHosts(await this.usage())).map(({ id, text }) => `${id}: ${text}`);
  }

  /** The entries of the journal about errors, or of another kind. */
  errorEntries(wanted = 'traffic') {
    const entries = this.rowsBelow('/rollcall/journal/').flatMap(({ value }) => journalRecords.parse(value).entries);
    return entries.filter(({ kind }) => kind === wanted);
  }

  rowsBelow(prefix: string) {
    return [...this.etcd.rows.values()].filter(({ key }) => key.toString().startsWith(prefix));
  }
}

// A joined host of the simulated year, with the real agent, registry, balancer, KV and ACLs. It has one
// connection, and no fault but its end.

import { buffer } from 'node:stream/consumers';
import { HostAcls } from '../../../access/acl/host-acls.ts';
import type { JoinedHostOptions } from '../../../access/join/host-identity.ts';
import { JoinedHost } from '../../../access/join/joined-host.ts';
import { formatToken } from '../../../access/trust/join-token.ts';
import type { MachineEnvironment } from '../../../access/trust/machine-files.ts';
import { ProbeGate } from '../../../agent/checks/probe-gate.ts';
import { openDataDirectory } from '../../../agent/data-directory.ts';
import { ConsulKv } from '../../../agent/kv/consul-kv.ts';
import { readSettings } from '../../../agent/kv/session.ts';
import { openAgent } from '../../../agent/open-agent.ts';
import { RegistryReader } from '../../../agent/registry-reader.ts';
import { sessionChecks } from '../../../agent/session-checks.ts';
import { chosenAddress } from '../../../common/client/host-address.ts';
import { clientOptions } from '../../../common/config/client-options.ts';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { followServices } from '../../../proxy/services.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { operation } from '../../agent/kv/kv-agents.ts';
import { noNetwork } from '../../harness/no-network.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { SimDisk } from '../edge/disk.ts';
import { SimConnection } from '../join/connection.ts';
import { dataDir, Machine, type MachineProcess } from '../join/machine.ts';
import type { Site, Token } from '../join/site.ts';

const leaseTtlMs = 15_000;

export class YearHost extends Machine {
  readonly metrics = new MetricsRegistry();
  readonly #site: Site;
  readonly #token: Token;
  readonly #disk = new SimDisk(this.world.timeline, this.world.random);
  #connection: SimConnection | undefined;
  /** Undefined until it has started. */
  does: Awaited<ReturnType<YearHost['open']>> | undefined;

  constructor(site: Site, node: string, token: Token) {
    super(site.world, node);
    this.#site = site;
    this.#token = token;
  }

  override async run(process: MachineProcess, environment: MachineEnvironment): Promise<void> {
    this.does = await this.open(process, environment);
  }

  override ended(): void {
    this.#connection?.destroy();
  }

  async open(process: MachineProcess, environment: MachineEnvironment) {
    const { label: node, metrics } = this;
    const given = { endpoints: [clientOptions.endpoints.default], join: formatToken(this.#token.text) };
    const values = { ...given, dataDir, joinFile: '', user: '', password: '', passwordFile: '' };
    const joined = (await JoinedHost.open({ ...environment, node, values } as JoinedHostOptions))!;
    const [cert, ca] = ['cert', 'ca'].map((name) => process.held[`${dataDir}/tls/${name}.pem`]!);
    this.#connection = await SimConnection.open(process, this.#site.cores[0]!.endpoint, { cert, ca });
    const service = joined.over({ ...this.#connection.service, endpointStatus: () => [], listedMembers: () => [] });
    const disk = this.#disk.of(process);
    const parts = { ...noNetwork, ...environment, disk, metrics, node, service };
    const reporter = { role: 'host', node };
    const registry = new HostRegistry({
      ...parts,
      reporter,
      values: { ...registryDefaults, endpoints: ['core:2379'], discoverySrv: '', dataDir },
      medium: { ...disk, compress: (texts) => buffer(texts), decompress: async (bytes) => bytes },
    });
    const address = '10.0.0.1';
    const opened = openAgent({
      ...parts,
      data: await openDataDirectory(dataDir, { node, address }, parts),
      leaseTtlMs,
      onLease: registry.status.offerLease(leaseTtlMs),
      dropExpired: false,
      hasFiles: false,
      gate: new ProbeGate({ clock: process }),
      hostAddress: chosenAddress(address),
      udpPorts: () => new Set(),
      self: { node, datacenter: 'dc1', httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
    });
    opened.begin(Promise.resolve());
    const { balancer } = followServices(registry, parts, metrics);
    registry.reportUsage();
    const nodes = sessionChecks(node, opened.agent, new RegistryReader(registry, process));
    const kv = new ConsulKv({ ...parts, nodes, checks: () => new Map() });
    const acls = new HostAcls({ ...parts, dataDir, datacenter: 'dc1', reporter, readDefaults: () => ({}) });
    await acls.rules.start();
    const { registrations } = opened.agent;
    return {
      register: (Name: string, ID: string, Port: number, tag: string) =>
        registrations.register({ Name, ID, Port, Tags: [tag] }, { replacesChecks: true }),
      deregister: (id: string) => registrations.deregister(id, { by: 'a script', why: 'it is replaced' }),
      /** Whether the service has answered. */
      request(name: string, tag: string): boolean {
        const destination = { service: name, tag };
        balancer.useOf(destination)?.set('127.0.0.1');
        const attempt = balancer.pick(destination, { tried: [] });
        for (const step of ['connected', 'succeeded', 'closed'] as const) attempt?.[step]();
        return attempt !== undefined;
      },
      show: (secret: string): boolean => acls.holderOf(secret) !== undefined,
      /** Whether a new session without a TTL or a check has got the lock. */
      async lock(key: string): Promise<boolean> {
        const read = readSettings({ NodeChecks: [], LockDelay: '1s' }, node);
        const session = await kv.sessions.create('settings' in read ? read.settings : (undefined as never));
        return (await kv.store.run([operation({ verb: 'lock', key, session })])).failures.length === 0;
      },
      files: async () => (await disk.list(dataDir)).length + this.files.size,
      fileBytes: async () => {
        const files = await Promise.all((await disk.list(dataDir)).map((name) => disk.read(`${dataDir}/${name}`)));
        return files.reduce((sum, { length }) => sum + length, 0);
      },
      async leave(): Promise<void> {
        await registry.close();
        await opened.stop({ handsOver: false });
        await joined.leave();
      },
    };
  }
}

// A host that is also the keeper, and a sync, in simulated time. `work` gives each of their duties
// something to do, and `fault` decides what becomes of each write.

import { buffer } from 'node:stream/consumers';
import { AclTable, aclRowOf } from '../../access/acl/acl-table.ts';
import { SavedAcls } from '../../access/acl/saved-acls.ts';
import { UseReports } from '../../access/acl/use-reports.ts';
import { ProbeGate } from '../../agent/checks/probe-gate.ts';
import { openDataDirectory } from '../../agent/data-directory.ts';
import { openAgent } from '../../agent/open-agent.ts';
import { noDeliveryStore } from '../../agent/webhooks/delivery-store.ts';
import { startWebhooks } from '../../agent/webhooks/webhooks.ts';
import { MemberNews } from '../../common/client/endpoints/member-news.ts';
import { chosenAddress } from '../../common/client/host-address.ts';
import { withCalls } from '../../common/client/with-calls.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { TaskList } from '../../common/runtime/tasks/task-list.ts';
import {
  KeyValue,
  Member,
  MemberListResponse,
  type PutRequest,
  StatusResponse,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { HostRegistry } from '../../registry/host-registry.ts';
import { MemberAnnouncements } from '../../registry/member-announcements.ts';
import { Registrar } from '../../registry/publish/registrar.ts';
import { aclKey, aclModeRecord } from '../../registry/records/access/acl-records.ts';
import type { RecordKind } from '../../registry/records/declaration.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { agentHolder } from '../../registry/records/leases/lease-record.ts';
import { kindOf } from '../../registry/records/record-kinds.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { KubernetesSource } from '../../sync/kubernetes/main.ts';
import { SyncCopy } from '../../sync/sync-copy.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { noNetwork } from '../harness/no-network.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { registryDefaults } from '../harness/registry-defaults.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { SimDisk } from '../simulation/edge/disk.ts';
import { ModelKubernetes } from '../sync/model-kubernetes.ts';
import { service as kubeService, slice, synced } from '../sync/objects.ts';

const probes = { reach: async () => 'alive' as const, failsCheck: async () => false };
const settings = { all: false, namespaces: [], onlyNamespaces: [], excludeNamespaces: [], podAddresses: false };

/** The keys that a request writes. */
function written(request: Partial<TxnRequest & PutRequest>): string[] {
  if (request.key !== undefined) return [request.key.toString()];
  return [...request.success!, ...request.failure!].flatMap(({ requestDeleteRange, requestPut, requestTxn }) => {
    const write = requestPut ?? requestDeleteRange ?? requestTxn;
    return write === undefined ? [] : written(write);
  });
}

export class BusySite {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  readonly kube = new ModelKubernetes(this.clock);
  readonly disk = new SimDisk({ nowMs: 0 } as never, seededRandom(1));
  readonly log = new RecordingLogger();
  readonly hostTasks = new TaskList();
  readonly syncTasks = new TaskList();
  readonly delivered: string[] = [];
  /** An error refuses the write, and a promise delays it. */
  fault: (kinds: readonly (RecordKind | undefined)[]) => Error | Promise<void> | undefined = () => undefined;
  /** Gives each duty something to do. */
  work = async (): Promise<void> => {};
  stop = async (): Promise<void> => {};

  get failing(): string[] {
    const all = [...this.hostTasks.all(), ...this.syncTasks.all()];
    return all.flatMap(({ failure, name }) => (failure === undefined ? [] : `${name}: ${failure.code}`)).sort();
  }

  /** Without the parts that differ from run to run. */
  get keys(): string[] {
    const keys = [...this.etcd.rows.keys()].map((key) => key.replace(/(journal\/|looks\/|~)[0-9a-z]+$/, '$1…'));
    return [...new Set(keys)].sort();
  }

  async start(): Promise<this> {
    const { clock, etcd, log } = this;
    const service = this.#service();
    const disk = this.disk.of(clock as never);
    const parts = { clock, log, service, disk, random: seededRandom(1), tasks: this.hostTasks, prefix: '/rollcall/' };
    const [node, address] = ['a', '10.0.0.1'];
    // The model notices that leases have expired only during a call.
    const expiry = clock.every(1_000, () => etcd.delete('nothing'));
    const registry = new HostRegistry({
      ...noNetwork,
      ...parts,
      probes,
      reporter: { role: 'host', node },
      values: { ...registryDefaults, endpoints: ['core:2379'], discoverySrv: '', dataDir: '/data' },
      medium: { ...disk, compress: (texts) => buffer(texts), decompress: async (bytes) => bytes },
    });
    const data = await clock.outcome(openDataDirectory('/data', { node, address }, parts));
    const opened = openAgent({
      ...noNetwork,
      ...parts,
      node,
      data,
      leaseTtlMs: 15_000,
      problems: registry.status.problems,
      onLease: registry.status.offerLease(15_000),
      dropExpired: false,
      hasFiles: true,
      gate: new ProbeGate({ clock }),
      hostAddress: chosenAddress(address),
      metrics: new MetricsRegistry(),
      udpPorts: () => new Set(),
      self: { node, datacenter: 'dc1', httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
    });
    opened.setFiles(new Map());
    opened.begin(Promise.resolve());
    registry.answer({ ttlSeconds: 5 });
    registry.campaign();
    registry.reportUsage();
    const traffic = registry.reportTraffic()!;
    const members = new MemberAnnouncements({ ...parts, news: new MemberNews(), isKeeper: () => registry.isKeeper });
    const uses = new UseReports({ ...parts, reporter: 'a~host' });
    const acls = new SavedAcls({ ...parts, dataDir: '/data' });
    const post = async (_: string, body: string) => this.delivered.push(body) && 200;
    const endHooks = startWebhooks(
      { urls: ['http://hook.test'], words: [], secret: undefined },
      { ...parts, node, post, store: noDeliveryStore },
    );
    const ofSync = { ...parts, tasks: this.syncTasks };
    const kubernetes = { ...settings, clusterName: 'prod', nodeAddress: 'external' } as const;
    const sync = new SyncCopy({
      ...ofSync,
      source: new KubernetesSource({ ...ofSync, settings: kubernetes, api: this.kube.client() }),
      node: 'prod.sync',
      name: 'pod',
      keepForSeconds: 3_600,
      prepareRights: async () => {},
    });
    let requests: Timer | undefined;
    let departure: Timer | undefined;
    this.work = async () => {
      const file = { text: JSON.stringify({ service: 'twice', port: 1, checks: [] }) };
      opened.setFiles(new Map(['a.json', 'b.json'].map((name) => [name, file])));
      const registered = opened.agent.registrations.register({ Name: 'web', Port: 80 }, { replacesChecks: true });
      void registered.catch(() => {}); // a full disk is reported to the client, and the service is registered
      etcd.put(aclKey('tokens', 'accessor'), '{}');
      uses.used('accessor', clock.wallMs());
      uses.denied({ need: 'read web', token: 'accessor', via: 'DNS', wasEnforced: true });
      acls.save({
        table: new AclTable([
          aclRowOf(KeyValue.create({ key: Buffer.from(aclModeRecord.key()), value: Buffer.from('enforce') })),
        ]),
      });
      etcd.put(`${subscriptionRecords.prefix}1`, JSON.stringify({ service: 'web', periodMs: 2_000 }));
      const instance = { service: 'web', slot: 'w', id: 'w', node } as never;
      requests = clock.every(1_000, () => traffic.count(instance, { isFirst: true, fault: undefined, latencyMs: 1 }));
      this.kube.put('services', kubeService('shop', synced));
      this.kube.put('endpointslices', slice('shop', ['10.1.0.1']));
      etcd.put(instanceKey('once', 'c~once~1'), JSON.stringify({ address: '10.0.0.4', port: 1, node: 'c' }));
      await this.#loseHost(parts);
      departure = clock.after(5_000, () => etcd.delete(instanceKey('once', 'c~once~1')));
    };
    this.stop = async () => {
      for (const timer of [expiry, requests, departure]) timer?.cancel();
      for (const part of [traffic, members, uses]) part.close();
      endHooks();
      const agent = opened.stop({ handsOver: true });
      await clock.outcome(Promise.all([agent, registry.close(), acls.close(), sync.stop()]));
      data.files?.close();
    };
    return this;
  }

  /** Another agent registers an instance and goes silent. */
  async #loseHost(parts: TaskEnvironment): Promise<void> {
    const holder = { node: 'b', name: agentHolder, dropExpired: false };
    const registrar = new Registrar({
      ...parts,
      tasks: undefined,
      service: this.etcd.service,
      holder,
      leaseTtlSeconds: 5,
    });
    const record = (fields: object) => ({ value: JSON.stringify(fields), essence: '' });
    registrar.setDesired(
      new Map([
        [nodeKey('b'), record({ address: '10.0.0.2' })],
        [instanceKey('db', 'b~db~1'), record({ address: '10.0.0.3', port: 5432, node: 'b' })],
      ]),
    );
    await this.clock.outcome(registrar.idle());
    registrar.abandon();
  }

  #service(): Service {
    const { service } = this.etcd;
    const faulty = (name: 'put' | 'txn' | 'deleteRange') => async (request: never, call: never) => {
      const fault = this.fault(written(request).map(kindOf));
      if (fault instanceof Error) throw fault;
      await fault;
      return service[name](request, call);
    };
    return withCalls(service, {
      put: faulty('put'),
      txn: faulty('txn'),
      deleteRange: faulty('deleteRange'),
      memberList: async () => MemberListResponse.create({ members: [Member.create({ id: 1n, name: 'core' })] }),
      status: async () => StatusResponse.create({ leader: 1n }),
    } as never);
  }
}

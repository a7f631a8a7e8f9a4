// Real processes: a control plane of Kubernetes, a secured core node, a host, and copies of a sync that
// may only read Kubernetes. The pods have addresses that are not ours, so this belongs in a network
// namespace. Nothing runs the pods; their status is set as a kubelet would set it.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeFlag } from '../../deploy/package/node-flag.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode, type Machine } from '../harness/joined-cluster.ts';
import { Kubernetes } from '../harness/kubernetes.ts';
import * as processes from '../harness/rollcall.ts';

export const shop = '/api/v1/namespaces/shop';
export const readerRole = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
export const readRules = [
  { apiGroups: [''], resources: ['services', 'nodes', 'namespaces'], verbs: ['get', 'list', 'watch'] },
  { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] },
];

export interface SyncProcess extends Pick<processes.Running, 'end' | 'output' | 'pid'> {
  logs(pattern: RegExp): Promise<unknown>;
  metric(name: string): Promise<number>;
}

export class RealSite {
  readonly #scope: processes.Scope;
  readonly kubernetes: Kubernetes;
  readonly core: Machine;
  host!: Machine;
  #dnsPort = 0;
  #kubeconfig = '';

  private constructor(scope: processes.Scope, kubernetes: Kubernetes, core: Machine) {
    this.#scope = scope;
    this.kubernetes = kubernetes;
    this.core = core;
  }

  static async start(t: processes.Scope): Promise<RealSite> {
    const [client = 0, peer = 0, dnsPort = 0] = await freePorts(3);
    await processes.startRollcall(t, processes.serverArgs(processes.memoryDirectory(t), { client, peer }));
    const [kubernetes, [core]] = await Promise.all([
      Kubernetes.start(t, [`http://127.0.0.1:${client}`]),
      foundCluster(t, 1),
    ]);
    const site = new RealSite(t, kubernetes, core);
    site.#dnsPort = dnsPort;
    site.host = await (await hostNode(t, 'host-a')).start(await core.token(), `--dns-listen=127.0.0.1:${dnsPort}`);
    await kubernetes.create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    await kubernetes.create('/api/v1/nodes', {
      metadata: { name: 'node-a', labels: { 'topology.kubernetes.io/zone': 'a' } },
    });
    await kubernetes.create(readerRole, { metadata: { name: 'sync' }, rules: readRules });
    await kubernetes.create('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name: 'sync' },
      roleRef: { kind: 'ClusterRole', name: 'sync' },
      subjects: [{ kind: 'ServiceAccount', namespace: 'shop', name: 'default' }],
    });
    const { status } = await eventually('the service account', () =>
      kubernetes.send<{ status: { token: string } }>('POST', `${shop}/serviceaccounts/default/token`, {
        spec: { expirationSeconds: 86_400 },
      }),
    );
    const tokenFile = join(processes.temporaryDirectory(t), 'token');
    writeFileSync(tokenFile, status.token);
    site.#kubeconfig = kubernetes.kubeconfigOf({ tokenFile });
    return site;
  }

  async sync(...flags: string[]): Promise<SyncProcess> {
    const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const own = ['--cluster-name=prod', `--kubeconfig=${this.#kubeconfig}`, `--listen-metrics-urls=${url}`];
    const argv = [process.execPath, nodeFlag, processes.rollcallBin, 'sync', 'kubernetes', ...own, ...flags];
    // As in the image. A copy that is killed leaves its directory.
    const env = {
      MALLOC_ARENA_MAX: '1',
      MALLOC_TRIM_THRESHOLD_: '131072',
      TMPDIR: processes.temporaryDirectory(this.#scope),
    };
    const running = processes.spawnProgram(this.#scope, argv, env);
    return {
      pid: running.pid,
      end: (signal) => running.end(signal),
      output: () => running.output(),
      logs: (pattern) =>
        eventually(
          () => `${pattern} in:\n${running.output()}`,
          () => pattern.test(running.output()),
          120_000,
        ),
      async metric(name) {
        const page = await (await fetch(`${url}/metrics`)).text();
        return Number(new RegExp(`^rollcall_sync_${name}\\{.*\\} (\\S+)`, 'm').exec(page)?.[1]);
      },
    };
  }

  /** The sorted addresses; none if the name does not exist or the query fails. */
  async resolve(service: string): Promise<string[]> {
    return (await this.dns.resolve4(`${service}.service.rollcall.internal`).catch(() => [])).sort();
  }

  get dns(): ReturnType<typeof dnsClient> {
    return dnsClient(this.#dnsPort);
  }

  async answers(service: string, ...expected: string[]): Promise<void> {
    let found: string[] = [];
    await eventually(
      () => `${service} at ${expected}, not at ${found}`,
      async () => {
        found = await this.resolve(service);
        return found.join() === expected.toSorted().join();
      },
    );
  }

  async addPod(app: string, name: string, podIP: string): Promise<void> {
    const spec = { nodeName: 'node-a', containers: [{ name: 'main', image: 'none' }] };
    await this.kubernetes.create(`${shop}/pods`, { metadata: { name, labels: { app } }, spec });
    const status = {
      phase: 'Running',
      podIP,
      podIPs: [{ ip: podIP }],
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    await this.kubernetes.send('PATCH', `${shop}/pods/${name}/status`, { status });
  }

  /** It stays as terminating, unless it gets no time for that. */
  async deletePod(name: string, seconds = 30): Promise<void> {
    await this.kubernetes.send('DELETE', `${shop}/pods/${name}?gracePeriodSeconds=${seconds}`);
  }
}

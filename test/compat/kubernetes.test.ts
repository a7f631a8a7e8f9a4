// Kubernetes with Rollcall as its etcd, and our chart and manifests in that Kubernetes. There are no
// machines on which the pods could run, so one test runs them as processes.

import { join } from 'node:path';
import test from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { TestCluster } from '../harness/cluster.ts';
import { Container, missingContainers } from '../harness/container.ts';
import { eventually } from '../harness/eventually.ts';
import { Kubelet, type Pod } from '../harness/kubelet.ts';
import { Kubernetes, missingKubernetes } from '../harness/kubernetes.ts';
import type { Scope } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const withKubernetes = testUnless(missingKubernetes).serial;
const withPods = testUnless(
  missingKubernetes ?? missingTools('helm', 'coredns', 'curl', 'dig') ?? missingContainers,
).serial;
const manifests = join(import.meta.dirname, '../../deploy/kubernetes');
const chart = join(import.meta.dirname, '../../deploy/helm/rollcall');
const objectsMax = 200;
const nodeName = 'node-a.example.org';
const configMaps = '/api/v1/namespaces/kube-system/configmaps';

/** The tests share one control plane, because its start takes long. */
const ends: (() => void | Promise<void>)[] = [];
const file: Scope = { teardown: (end) => void ends.unshift(end) };
let cluster: TestCluster;
let kubernetes: Kubernetes;

test.before(async () => {
  if (missingKubernetes !== undefined) return;
  cluster = await TestCluster.start(file, 3);
  kubernetes = await Kubernetes.start(file, cluster.endpoints);
  // It keeps the taint of a node that is not ready, which hosts tolerate.
  await kubernetes.create('/api/v1/nodes', { metadata: { name: nodeName, labels: { 'kubernetes.io/os': 'linux' } } });
});

test.after.always(async () => {
  for (const end of ends) await end();
});

/** Sorted by name. */
function podsOf(namespace: string, count: number): Promise<readonly Pod[]> {
  let pods: readonly Pod[] = [];
  const what = (): string => `${count} pods in ${namespace}, not ${pods.map(({ metadata }) => metadata.name)}`;
  return eventually(what, async () => {
    pods = await kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`);
    return pods.length === count && pods;
  });
}

async function configMap(name: string): Promise<Readonly<Record<string, string>>> {
  return (JSON.parse(await kubernetes.read(`${configMaps}/${name}`)) as { data: Record<string, string> }).data;
}

withKubernetes('Kubernetes accepts the plain manifests, and creates their pods', async (t) => {
  const apply = (...files: readonly string[]): Promise<void> =>
    kubernetes.run('apply', '--namespace=rollcall', ...files.map((name) => `--filename=${join(manifests, name)}`));
  // Only hosts need privileges: `run` fails if the API server warns.
  const labels = { 'pod-security.kubernetes.io/warn': 'restricted' };
  await kubernetes.create('/api/v1/namespaces', { metadata: { name: 'rollcall', labels } });
  await apply('core.yaml', 'sync.yaml', 'web.yaml');
  await kubernetes.run('apply', `--filename=${join(manifests, 'coredns.yaml')}`);
  await kubernetes.run('label', 'namespace', 'rollcall', 'pod-security.kubernetes.io/warn-');
  await apply('node.yaml');

  const pods = await podsOf('rollcall', 3 + 2 + 1 + 2 + 3);
  const secrets = pods.map(({ metadata, spec }) => {
    const used = (spec.volumes ?? []).flatMap(({ projected, secret }) =>
      projected ? 'API' : (secret?.secretName ?? []),
    );
    return `${metadata.labels['app.kubernetes.io/name']}: ${used.join()}`;
  });
  t.deepEqual(
    [...new Set(secrets)],
    [
      'rollcall: rollcall-core',
      'rollcall-coredns: API',
      'rollcall-node: rollcall-host',
      'rollcall-secrets: API',
      'rollcall-sync: rollcall-sync,API',
      'web: ',
    ],
  );
  t.deepEqual(
    await kubernetes.names('/api/v1/namespaces/rollcall/persistentvolumeclaims'),
    [0, 1, 2].map((i) => `data-rollcall-${i}`),
  );
});

withPods('the pods of an installed chart form a secured cluster, whose names CoreDNS resolves', async (t) => {
  t.timeout(300_000);
  const namespace = 'discovery';
  const Corefile = '.:53 {\n    errors\n}\n';
  await kubernetes.create(configMaps, { metadata: { name: 'coredns' }, data: { Corefile, other: 'kept' } });
  const outside = `core.outside.enabled=true,core.outside.type=NodePort,core.outside.nodePort=32379,core.outside.names={${Kubelet.nodeAddress}}`;
  const release = ['demo', chart, `--namespace=${namespace}`, `--set=coredns.forward=true,${outside}`];
  await kubernetes.helm('install', ...release, '--create-namespace');
  const pods = await podsOf(namespace, 8);
  const [core0, core1, core2, corednsJob, host, secretsJob, sync] = pods as [Pod, Pod, Pod, Pod, Pod, Pod, Pod];
  const kubelet = new Kubelet(t, kubernetes, { namespace, nodeName });
  await kubelet.connect(pods);
  const outputOf = async (job: Pod): Promise<string> => {
    const { stdout, stderr } = await kubelet.run(job);
    return stdout + stderr;
  };
  t.regex(await outputOf(secretsJob), /^(rollcall-demo-(core|host|sync): created\n){3}$/);
  t.regex(await outputOf(secretsJob), /^(.*: exists, and stays as it is\n){3}$/);
  const running = await Promise.all([core0, core1, core2, host, sync].map((pod) => kubelet.start(pod)));
  for (const each of running) t.notRegex(each.output(), /unknown setting/);

  // As with `kubectl exec`.
  const admin = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await kubelet.of(core0).run(['rollcall', '--command-timeout=30s', ...args]);
    if (code !== 0 || stderr !== '') throw new Error(stderr);
    return stdout;
  };
  const voter = /started, rollcall-demo-\d, https:\S+ https:\S+ false/g;
  await eventually('three voters', async () => (await admin('member', 'list')).match(voter)?.length === 3);
  t.regex(await admin('auth', 'status'), /Status: true/);
  // The CA verifies the name of the Service, but the client has no certificate.
  const stranger = await kubelet
    .of(host)
    .run([
      'rollcall',
      `--endpoints=https://rollcall-demo.${namespace}.svc.cluster.local:2379`,
      '--cacert=/var/lib/rollcall/agent/tls/ca.pem',
      ...['put', '/rollcall/services/web/false', '{}'],
    ]);
  t.not(stranger.code, 0);
  t.regex(stranger.stderr, /client certificate/);

  await kubernetes.create('/api/v1/namespaces/default/services', {
    metadata: { name: 'shop', annotations: { 'rollcall/sync': 'true', 'rollcall/name': 'shop' } },
    spec: { ports: [{ name: 'http', port: 80 }] },
  });
  await kubernetes.create('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', {
    metadata: { name: 'shop', labels: { 'kubernetes.io/service-name': 'shop' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['10.244.0.200'], conditions: { ready: true } }],
    ports: [{ name: 'http', port: 8080 }],
  });
  t.is(await outputOf(corednsJob), 'kube-system/coredns: changed Corefile\n');
  const machine = new Container(t, await kubelet.machine());
  machine.machine.start(['coredns', '-conf', machine.write('/Corefile', (await configMap('coredns')).Corefile!)]);
  const resolves = (port: number): Promise<true> =>
    eventually(`the answer on port ${port}`, async () => {
      const dig = ['dig', '+short', '@127.0.0.1', '-p', String(port), 'shop.service.rollcall.internal'];
      return (await machine.machine.run(dig)).stdout === '10.244.0.200\n';
    });
  await resolves(53);

  // A machine outside knows no name of Kubernetes.
  const token = (await admin('join-token', 'create')).trim();
  const endpoints = `--endpoints=https://${Kubelet.nodeAddress}:32379`;
  machine.start(['rollcall', 'host', '--node=outside', `--join=${token}`, endpoints, `--data-dir=${machine.volume()}`]);
  await resolves(8600);
  await eventually('both hosts are listed', async () =>
    /^node-a\.example\.org .*^outside /ms.test(await admin('node', 'list')),
  );

  const undone = await runToEnd([
    'coredns',
    'remove',
    `--kubeconfig=${kubernetes.kubeconfig}`,
    `${namespace}/rollcall-demo-dns`,
  ]);
  t.is(undone.exitCode, 0, undone.stderr);
  t.deepEqual(await configMap('coredns'), { Corefile, other: 'kept' });

  // As on k3s. The Job may create that one ConfigMap, and refuses to add a second block for the domain.
  const setCorefile = (text: string): Promise<void> =>
    kubernetes.run(
      '-n=kube-system',
      'patch',
      'configmap/coredns',
      `-p=${JSON.stringify({ data: { Corefile: text } })}`,
    );
  const importing = `${Corefile}import /etc/coredns/custom/*.server\n`;
  await setCorefile(`${importing}rollcall.internal {\n}\n`);
  t.regex(await outputOf(corednsJob), /has another block for rollcall\.internal/);
  await setCorefile(importing);
  t.is(await outputOf(corednsJob), 'kube-system/coredns-custom: changed rollcall.server\n');

  // Jobs cannot be changed, so an upgrade must replace them.
  await kubernetes.helm('upgrade', ...release, '--set=image.tag=next,core.replicas=5,sync.onlyNamespaces={default}');
});

withKubernetes('Kubernetes keeps its objects in a cluster whose members restart', async (t) => {
  const core = '/api/v1/namespaces/default';
  const names = Array.from({ length: objectsMax }, (_, i) => `object-${String(i).padStart(3, '0')}`);
  const share = Math.ceil(objectsMax / cluster.members.length);
  for (const [i, member] of cluster.members.entries()) {
    const some = names.slice(i * share, (i + 1) * share);
    await Promise.all([
      ...some.map((name) => kubernetes.create(`${core}/secrets`, { metadata: { name } })),
      member.process!.end('SIGTERM').then(() => cluster.startMember(member)),
    ]);
  }
  t.deepEqual(await kubernetes.names(`${core}/secrets`, 30), names);

  // The API server answers from its own copy if the store reports the progress of its watches.
  const metrics = (await kubernetes.read('/metrics')).split('\n');
  const copies = metrics.filter((line) => line.startsWith('apiserver_watch_cache_consistent_read_total{'));
  t.true(copies.some((line) => line.includes('success="true"')));
  t.deepEqual(
    copies.filter((line) => line.includes('fallback="true"')),
    [],
  );
});

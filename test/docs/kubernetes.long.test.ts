// Runs the commands of docs/guides/kubernetes.md against a real control plane. harness/kubelet.ts runs the pods as
// processes, so `kubectl exec` and `kubectl run` are translated. The image of step 1 is left to smoke/packages.

import { TestCluster } from '../harness/cluster.ts';
import { Container, missingContainers } from '../harness/container.ts';
import { eventually } from '../harness/eventually.ts';
import { Kubelet, type Pod } from '../harness/kubelet.ts';
import { Kubernetes, missingKubernetes } from '../harness/kubernetes.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';
import { isShownAs } from './console-session.ts';
import { blocksByHeading, type Command } from './guide-blocks.ts';
import { read, root } from './project-files.ts';

const test = testUnless(missingKubernetes ?? missingTools('helm', 'coredns', 'curl', 'wget') ?? missingContainers);
const [, ...steps] = blocksByHeading(read('docs/guides/kubernetes.md')).values();
const [install, rollout, listNodes, apply, call, ...unknown] = steps.flat(2);
const nodeName = 'node-1';

test('by the guide, a pod calls a Service by its name in Rollcall', async (t) => {
  t.timeout(400_000);
  t.deepEqual(unknown, []);
  const kubernetes = await Kubernetes.start(t, (await TestCluster.start(t, 1)).endpoints);
  const coredns = '/api/v1/namespaces/kube-system/configmaps';
  await kubernetes.create(coredns, { metadata: { name: 'coredns' }, data: { Corefile: '.:53 {\n    errors\n}\n' } });
  await kubernetes.create('/api/v1/nodes', { metadata: { name: nodeName, labels: { 'kubernetes.io/os': 'linux' } } });

  const env = { KUBECONFIG: kubernetes.kubeconfig, HOME: temporaryDirectory(t) };
  const inClone = (text: string) => execute('sh', ['-c', `cd "$0" && ${text}`, root], { env });
  const follow = ({ output, text }: Command, run = inClone) => {
    let printed = '';
    return eventually(
      () => `${text}\nshould print:\n${output}\nbut prints:\n${printed}`,
      async () => {
        const { code, stderr, stdout } = await run(text);
        printed = stdout + stderr;
        return code === 0 && isShownAs(printed, output);
      },
    );
  };
  const podsOf = (namespace: string, count: number) =>
    eventually(`${count} pods in ${namespace}`, async () => {
      const pods = await kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`);
      return pods.length === count && pods;
    });
  const reportReady = async (namespace: string, { metadata: { name } }: Pod, ip: string) => {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    await kubernetes.create(`${path}/binding`, { metadata: { name }, target: { name: nodeName } });
    const status = { phase: 'Running', podIP: ip, podIPs: [{ ip }], conditions: [{ type: 'Ready', status: 'True' }] };
    await kubernetes.send('PATCH', `${path}/status`, { status });
  };
  const afterDashes = (text: string) => text.split(' -- ')[1]!;

  await follow(install!);
  const pods = await podsOf('rollcall', 8);
  const [core0, core1, core2, corednsJob, host, secretsJob, sync] = pods as Pod[];
  const kubelet = new Kubelet(t, kubernetes, { namespace: 'rollcall', nodeName });
  await kubelet.connect(pods);
  for (const job of [secretsJob!, corednsJob!]) t.like(await kubelet.run(job), { code: 0 });
  await Promise.all([core0, core1, core2, host, sync].map((pod) => kubelet.start(pod!)));
  for (const pod of [core0!, core1!, core2!]) await reportReady('rollcall', pod, kubelet.of(pod).machine.address);
  await follow(rollout!);
  t.true(listNodes!.text.includes(` exec ${core0!.metadata.name} `));
  await follow(listNodes!, (text) => kubelet.of(core0!).run(afterDashes(text).split(' ')));
  t.regex((await kubelet.of(core0!).run(['rollcall', 'status'])).stdout, /^Hosts: 1 up/m, 'the sync is no host');

  await follow(apply!);
  for (const pod of await podsOf('default', 3)) {
    const machine = await kubelet.machine();
    const server = `http.createServer((_, it) => it.end('${pod.metadata.name}')).listen(8080)`;
    machine.start([process.execPath, '-e', server]);
    await reportReady('default', pod, machine.address);
  }

  const client = new Container(t, await kubelet.machine());
  const { Corefile } = JSON.parse(await kubernetes.read(`${coredns}/coredns`)).data;
  client.machine.start(['coredns', '-conf', client.write('/Corefile', Corefile)]);
  const resolver = `mount --bind ${client.write('/resolv.conf', 'nameserver 127.0.0.1\n')} /etc/resolv.conf`;
  await follow(call!, (text) =>
    client.machine.run(['unshare', '--mount', 'sh', '-c', `${resolver} && ${afterDashes(text)}`], {
      no_proxy: '*',
      http_proxy: '',
    }),
  );
});

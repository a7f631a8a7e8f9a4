// The Helm chart, without a cluster. test/compat/kubernetes.test.ts installs and runs it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { kubernetesManifests } from '../../deploy/kubernetes-manifests.ts';
import { execute, type Output } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const withHelm = withTools('helm');
const root = join(import.meta.dirname, '../..');
const chart = join(root, 'deploy/helm/rollcall');

interface Rendered {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

function template(values: string, release = 'rollcall', namespace = 'rollcall'): Promise<Output> {
  return execute('helm', ['template', release, chart, `--namespace=${namespace}`, `--set=${values}`]);
}

function objectsOf({ code, stdout, stderr }: Output): Rendered[] {
  if (code !== 0) throw new Error(stderr);
  return parseAllDocuments(stdout).map((text) => text.toJS() as Rendered);
}

withHelm('the chart passes helm lint, and the plain manifests are what it renders (npm run generate)', async (t) => {
  const { code, stdout } = await execute('helm', ['lint', '--strict', chart]);
  t.is(code, 0, stdout);
  for (const { path, text } of kubernetesManifests()) t.is(readFileSync(join(root, path), 'utf8'), text, path);
});

withHelm('wrong and missing values are refused by their names', async (t) => {
  const refusals: Readonly<Record<string, RegExp>> = {
    'core.replicas=2,core.replica=3,sync.clusterName=East': /^(?=.*core\/replicas)(?=.*'replica')(?=.*clusterName)/s,
    'core.enabled=false': /host\.existingSecret is required with core\.enabled=false/,
    'core.existingSecret=own,host.enabled=false': /sync\.existingSecret is required.*--sync kubernetes/,
    'sync.keepFor=9s': /sync\.keepFor must be/,
    'host.ports.dns=8500': /host\.ports must differ/,
    'sync.namespaces={c},sync.onlyNamespaces={a}': /sync\.namespaces has c/,
    'extraDomains={local}': /domain must not cover clusterDomain/,
    'domain=local': /domain must not cover clusterDomain/,
  };
  for (const [values, message] of Object.entries(refusals)) t.regex((await template(values)).stderr, message);
});

withHelm('for a cluster outside, there are only hosts and the sync, with the given Secrets', async (t) => {
  const secrets = 'host.existingSecret=for-hosts,sync.existingSecret=for-sync';
  const output = await template(`core.enabled=false,${secrets},sync.onlyNamespaces={shop},sync.readNodes=false`);
  t.deepEqual(
    objectsOf(output)
      .map(({ kind }) => kind)
      .sort(),
    ['DaemonSet', 'Deployment', 'NetworkPolicy', 'Role', 'RoleBinding', 'Service', 'ServiceAccount'],
  );
  t.deepEqual(output.stdout.match(/(?<=secretName: ")[\w-]+/g), ['for-hosts', 'for-sync']);
});

withHelm('hosts and CoreDNS get further domains, and hosts their default ACL token', async (t) => {
  const { stdout } = await template('extraDomains={consul},coredns.forward=true,host.aclTokenSecret=for-dns');
  t.regex(stdout, /ROLLCALL_HOST_DOMAIN\W+value: "rollcall\.internal,consul"/);
  t.regex(stdout, /--domain=rollcall\.internal,consul/);
  t.regex(stdout, /ROLLCALL_HOST_ACL_DEFAULT_TOKEN_FILE\W+value: "\/etc\/rollcall\/acl\/token"/);
  t.regex(stdout, /name: acl, mountPath: \/etc\/rollcall\/acl,.*name: acl\s+secret:\s+secretName: "for-dns"/s);
});

withHelm(
  'another DNS port renames the container of hosts, and platformUser leaves the ids to the platform',
  async (t) => {
    const { stdout } = await template(
      'host.ports.dns=8653,platformUser=true,coredns.forward=true,core.outside.enabled=true',
    );
    t.regex(stdout, /- name: host-8653\n/);
    // Only the init container of hosts names a user.
    t.deepEqual(stdout.match(/10001|(runAsUser|runAsGroup|fsGroup): .*/g), ['runAsUser: 0']);
  },
);

withHelm('Prometheus can scrape the hosts with a token', async (t) => {
  const { stdout } = await template(
    'host.podMonitor.enabled=true,host.podMonitor.tokenSecret=scraper,host.podMonitor.labels.release=prom',
  );
  t.regex(
    stdout,
    /kind: PodMonitor\s+metadata:.*?release: prom.*?port: dns-metrics\s+authorization:\s+credentials: \{ name: "scraper", key: token \}/s,
  );
});

withHelm('releases share no object, and a long name still gives DNS labels', async (t) => {
  const long = `1.${'a'.repeat(50)}`;
  const values = 'coredns.forward=true,core.outside.enabled=true';
  const outputs = [template(values, `${long}1`), template(values, `${long}2`), template(values, `${long}1`, 'other')];
  const objects = (await Promise.all(outputs)).flatMap(objectsOf);
  const ids = objects.map(({ kind, metadata }) => `${kind} ${metadata.namespace} ${metadata.name}`);
  t.is(new Set(ids).size, ids.length);
  for (const { kind, metadata } of objects.filter(({ kind }) => !kind.includes('Role')))
    t.regex(metadata.name, kind === 'StatefulSet' ? /^[a-z][a-z0-9-]{1,51}$/ : /^[a-z][a-z0-9-]{1,62}$/);
});

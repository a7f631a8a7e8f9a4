// The plain manifests in deploy/kubernetes, which helm renders from the chart with its default values.

import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { GeneratedFile } from './reference.ts';

const chart = join(import.meta.dirname, '../deploy/helm/rollcall');
const namespace = 'rollcall';

interface Manifest {
  readonly file: string;
  readonly summary: string;
  readonly templates: readonly string[];
  /** It grants rights in other namespaces, so it must name its own. */
  readonly namesNamespace?: true;
}

const manifests: readonly Manifest[] = [
  {
    file: 'core.yaml',
    summary: 'Three core nodes with TLS and users, and the Job that creates their secrets.',
    templates: ['secrets', 'core-services', 'core', 'core-policy'],
  },
  { file: 'node.yaml', summary: 'Agent and DNS responder on every Kubernetes node.', templates: ['host'] },
  {
    file: 'sync.yaml',
    summary: `Registers annotated Services. For the namespace ${namespace}.`,
    templates: ['sync-rights', 'sync'],
    namesNamespace: true,
  },
  {
    file: 'coredns.yaml',
    summary: `Makes CoreDNS forward rollcall.internal to the hosts in the namespace ${namespace}. Apply it without -n.`,
    templates: ['coredns'],
    namesNamespace: true,
  },
];

export function hasHelm(): boolean {
  return spawnSync('helm', ['version']).status === 0;
}

/** Throws if helm is missing or fails. */
export function kubernetesManifests(): GeneratedFile[] {
  const args = ['template', 'rollcall', chart, `--namespace=${namespace}`, '--set=coredns.forward=true'];
  // With this flag, the output does not depend on the version of Kubernetes that helm was built for.
  const output = execFileSync('helm', [...args, '--kube-version=1.30.0'], { encoding: 'utf8' });
  const objects = output.split(/^---\n# Source: /m).map((text) => /^.*\/([\w-]+)\.yaml\n([\s\S]*)/.exec(text) ?? []);
  return manifests.map(({ file, namesNamespace, summary, templates }) => {
    const own = templates.flatMap((name) => objects.filter(([, source]) => source === name));
    const text = own.map(([, , body]) => `---\n${body!.trim()}\n`).join('');
    const head = `# ${summary}\n# Generated from deploy/helm/rollcall by \`npm run generate\`. docs/guides/kubernetes.md is the guide.\n`;
    const placed = namesNamespace ? text : text.replaceAll(`\n  namespace: "${namespace}"\n`, '\n');
    return { path: `deploy/kubernetes/${file}`, text: head + placed };
  });
}

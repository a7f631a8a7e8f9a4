// Stores the first secrets of a cluster in Kubernetes. NAME-core has them all, for the founder. Hosts
// and the sync get Secrets with only their own token, so that their nodes never see the key of the CA.
// A second run changes nothing, and completes one that was interrupted.

import { type KubernetesApi, KubernetesError } from '../../common/kubernetes/api-client.ts';

/** Texts by the name of their file. */
export type FirstSecrets = Readonly<Record<string, string>>;

/** Texts in base64, by name. */
type SecretData = Readonly<Record<string, string>>;

/** Resolves with a line about each Secret. */
export async function storeSecrets(
  api: KubernetesApi,
  { name, namespace }: { readonly namespace: string; readonly name: string },
  secrets: FirstSecrets,
): Promise<readonly string[]> {
  const path = `/api/v1/namespaces/${namespace}/secrets`;
  const lines: string[] = [];
  /** Resolves with what the Secret has afterwards. */
  const ensure = async (part: string, data: SecretData): Promise<SecretData> => {
    const metadata = { name: `${name}-${part}`, labels: { 'app.kubernetes.io/part-of': 'rollcall' } };
    try {
      await api.create(path, { apiVersion: 'v1', kind: 'Secret', metadata, data });
      lines.push(`${metadata.name}: created`);
      return data;
    } catch (error) {
      if (!(error instanceof KubernetesError) || error.status !== 409) throw error;
      lines.push(`${metadata.name}: exists, and stays as it is`);
      return ((await api.get(`${path}/${metadata.name}`)) as { readonly data?: SecretData }).data ?? {};
    }
  };
  const encoded = Object.entries(secrets).map(([file, text]) => [file, Buffer.from(text).toString('base64')]);
  const all = await ensure('core', Object.fromEntries(encoded));
  for (const part of ['host', 'sync']) {
    const token = all[`${part}.token`];
    if (token !== undefined) await ensure(part, { token });
  }
  return lines;
}

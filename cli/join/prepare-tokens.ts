// `join-token prepare`: creates a CA and tokens for a cluster that does not run yet, as files or as
// Secrets of Kubernetes.

import { join } from 'node:path';
import * as v from 'valibot';
import { clusterOf, digestOf, newGeneration } from '../../access/trust/authority.ts';
import { formatToken, type JoinToken } from '../../access/trust/join-token.ts';
import { formatHostPort, parseHostPort } from '../../common/config/host-port.ts';
import { ApiClient, type KubernetesApi, KubernetesError } from '../../common/kubernetes/api-client.ts';
import { findAccess, kubernetesOptions } from '../../common/kubernetes/find-access.ts';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { newSecret, randomMark } from '../../common/runtime/random.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { textOfFile, writeSecretFile } from '../settings/secret-files.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { syncNameOf } from './join-token.ts';

export const joinTokenPrepare = defineVerb({
  name: 'join-token prepare',
  usage: '[flags] ADDRESS[:PORT] …',
  summary: 'creates a CA and two tokens as files, for a cluster that does not run yet',
  details:
    'The addresses are those of all core nodes. The first of them starts with --init --init-dir DIR, the others with\n' +
    '--join-file DIR/core.token, and hosts with --join-file DIR/host.token. These tokens are valid until they are revoked.',
  options: {
    dir: textFlag('secrets', 'DIR', 'directory for ca.pem, ca-key.pem, core.token and host.token'),
    sync: textFlag('', 'NAME', 'also create sync.token, for the sync with this --cluster-name'),
    'kubernetes-secrets': textFlag(
      '',
      'NAMESPACE/NAME',
      'write the Secrets NAME-core, NAME-host and NAME-sync instead of files; those that exist stay',
    ),
    ...kubernetesOptions,
  },
  async run({ args, given, session, values }) {
    if (args.length === 0) throw badArgs('join-token prepare needs the addresses of the core nodes');
    const { dir, kubernetesSecrets } = values;
    const secrets = firstSecrets(
      session,
      args.map(endpointOf),
      given.has('sync') ? syncNameOf(values.sync) : undefined,
    );
    if (!given.has('kubernetes-secrets')) {
      if (given.has('kubeconfig') || given.has('context')) throw badArgs('--kubeconfig: needs --kubernetes-secrets');
      if ((await textOfFile(join(dir, 'ca-key.pem'))) !== undefined)
        throw badArgs(`${dir} has a CA already; choose another --dir`);
      for (const [name, text] of Object.entries(secrets)) await writeSecretFile(join(dir, name), text);
      session.out.write(`${dir}: ca.pem ca-key.pem core.token host.token${given.has('sync') ? ' sync.token' : ''}\n`);
      return 0;
    }
    const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9.-]+)$/.exec(kubernetesSecrets) ?? [];
    if (namespace === undefined || name === undefined) throw badArgs('--kubernetes-secrets: expected NAMESPACE/NAME');
    if (given.has('dir')) throw badArgs('--dir, --kubernetes-secrets: give only one of them');
    const api = new ApiClient(findAccess(values, session.env), session.clock);
    const lines = await storeSecrets(api, { namespace, name }, secrets).catch((error: unknown) => {
      throw new ExitError(exitCodes.error, `cannot write the Secrets: ${messageOf(error)}`);
    });
    session.out.write(lines.map((line) => `${line}\n`).join(''));
    return 0;
  },
});

/** The key of the CA comes last: its file says that the others are there. */
function firstSecrets({ random }: Session, endpoints: readonly string[], sync: string | undefined): FirstSecrets {
  const first = newGeneration(randomMark(random));
  const token = (use: Pick<JoinToken, 'kind' | 'sync'>): string =>
    `${formatToken({ ...use, cluster: clusterOf(first), authority: digestOf(first), secret: newSecret(random), endpoints })}\n`;
  return {
    'core.token': token({ kind: 'core' }),
    'host.token': token({ kind: 'host' }),
    ...(sync === undefined ? {} : { 'sync.token': token({ kind: 'host', sync }) }),
    'ca.pem': first.certificate,
    'ca-key.pem': first.key,
  };
}

function endpointOf(text: string): string {
  const place = parseHostPort(text) ?? { host: text, port: 2379 };
  if (!/^[\w.:-]+$/.test(place.host))
    throw badArgs(`"${text}": expected an address or host name, and optionally a port`);
  return formatHostPort(place);
}

/** Texts by the name of their file. */
type FirstSecrets = Readonly<Record<string, string>>;

/** Texts in base64, by name. */
type SecretData = Readonly<Record<string, string>>;

/**
 * Stores the first secrets of a cluster in Kubernetes. NAME-core has them all, for the founder. Hosts and the sync get
 * Secrets with only their own token, so that their nodes never see the key of the CA. A second run changes nothing,
 * and completes one that was interrupted. Resolves with a line about each Secret.
 */
async function storeSecrets(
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
      const secret = v.object({ data: field.omittable(field.dictionary(v.string())) });
      return expected(secret, await api.get(`${path}/${metadata.name}`), 'a Secret').data ?? {};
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

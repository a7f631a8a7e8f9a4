// Finds the API server and the credentials for it: in a kubeconfig, or else those of the pod. Both are
// read again for each request, because tokens and certificates rotate.

import { existsSync } from 'node:fs';
import { delimiter, dirname, resolve } from 'node:path';
import type { Environment } from '../config/environment.ts';
import { formatHostPort } from '../config/host-port.ts';
import { defineOptions, type OptionValues } from '../config/option.ts';
import { rowsIn } from '../config/option-rows.ts';
import { FileProblem } from '../files/file-problem.ts';
import { secretPath } from '../files/secret-path.ts';
import { readUserText } from '../files/user-file.ts';
import { messageOf } from '../runtime/error-text.ts';
import { UsageError } from '../runtime/role.ts';
import { type ApiAccess, accessIn, parseKubeconfig } from './kubeconfig.ts';

const section = 'Kubernetes';
const { text } = rowsIn(section);

export const kubernetesOptions = defineOptions({
  kubeconfig: text(
    'FILE',
    'file with the address of the API server and the credentials; default: $KUBECONFIG, or else the service account of the pod',
  ),
  context: text('NAME', 'context in the kubeconfig; default: the current context at the time when the sync starts'),
});

const accountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Throws a UsageError, and so does the result if the kubeconfig cannot be read any more. */
export function findAccess(values: OptionValues<typeof kubernetesOptions>, env: Environment): () => ApiAccess {
  const setting = values.kubeconfig === '' ? '$KUBECONFIG' : '--kubeconfig';
  // As with kubectl, the variable is a list, whose files need not all exist.
  const paths =
    values.kubeconfig === '' ? (env.KUBECONFIG ?? '').split(delimiter).filter(existsSync) : [values.kubeconfig];
  if (paths.length === 0) {
    if (env.KUBECONFIG && !env.KUBERNETES_SERVICE_HOST)
      throw new UsageError(`$KUBECONFIG ${secretPath(env.KUBECONFIG)}: no such file`);
    if (values.context !== '') throw new UsageError('--context: needs --kubeconfig or $KUBECONFIG');
    const access = podAccess(env);
    return () => access;
  }
  const about = <T>(path: string, step: () => T): T => {
    try {
      return step();
    } catch (error) {
      const problem = error instanceof FileProblem ? error.in(path) : `${path}: ${messageOf(error)}`;
      throw new UsageError(`${setting} ${problem}`, { cause: error });
    }
  };
  const read = (context: string): ReturnType<typeof accessIn> => {
    const configs = paths.map((path) => about(path, () => parseKubeconfig(readUserText(path), dirname(resolve(path)))));
    return about(paths.join(delimiter), () => accessIn(configs, context));
  };
  // "kubectl config use-context" must not point a running process at another cluster.
  const { context } = read(values.context);
  return () => read(context);
}

function podAccess({ KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port }: Environment): ApiAccess {
  if (!host || !port) throw new UsageError('--kubeconfig: is required outside a pod, unless $KUBECONFIG is set');
  return {
    server: new URL(`https://${formatHostPort({ host, port: Number(port) })}`),
    authority: { path: `${accountDirectory}/ca.crt` },
    token: { path: `${accountDirectory}/token` },
  };
}

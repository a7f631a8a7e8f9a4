// `rollcall sync kubernetes`: its settings, and the source that they describe.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { ApiClient } from '../../common/kubernetes/api-client.ts';
import { findAccess, kubernetesOptions } from '../../common/kubernetes/find-access.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../../common/runtime/role.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import { checkSyncValues, startSync } from '../start-sync.ts';
import { syncOptions } from '../sync-options.ts';
import { KubernetesSource } from './kubernetes-source.ts';

const section = 'Kubernetes';
const { flag } = rowsIn(section);
const namespaceList = { kind: 'list', default: '', repeatable: true, placeholder: 'NAME,…', section } as const;
/** Each has two watches. */
const watchedNamespacesMax = 50;

const { 'cluster-name': clusterName, ...shared } = syncOptions;

export const options = defineOptions({
  'cluster-name': { ...clusterName, section },
  ...kubernetesOptions,
  all: flag('sync every Service that does not opt out, except in kube-system and kube-public'),
  namespaces: {
    ...namespaceList,
    aliases: ['namespace'],
    help: 'sync every Service in these namespaces that does not opt out',
  },
  'only-namespaces': {
    ...namespaceList,
    help: 'read only these namespaces; the sync then needs a Role in each of them, and no ClusterRole',
  },
  'exclude-namespaces': { ...namespaceList, help: 'sync nothing in these namespaces, whatever annotations say' },
  'pod-addresses': flag(
    'register the pods of every Service, even if it has node ports, a load balancer or external IPs',
  ),
  'node-address': {
    kind: 'enum',
    values: ['external', 'internal'],
    default: 'external',
    section,
    help: 'which address of a node to register for node ports; external falls back to the internal address',
  },
  ...shared,
});

type Values = OptionValues<typeof options>;

export function check(values: Values): void {
  checkSyncValues(values);
  const { excludeNamespaces, namespaces, onlyNamespaces } = values;
  const wrong = [...namespaces, ...onlyNamespaces, ...excludeNamespaces].find((it) => !/^[a-z0-9-]{1,63}$/.test(it));
  if (wrong !== undefined) throw new UsageError(`${quoted(wrong)} is not the name of a namespace`);
  if (onlyNamespaces.length > watchedNamespacesMax) {
    throw new UsageError(`--only-namespaces: more than ${watchedNamespacesMax}; use --exclude-namespaces`);
  }
  const isRead = (name: string): boolean => onlyNamespaces.length === 0 || onlyNamespaces.includes(name);
  const unread = namespaces.find((name) => !isRead(name) || excludeNamespaces.includes(name));
  if (unread !== undefined) {
    throw new UsageError(`--namespaces: --only-namespaces or --exclude-namespaces leaves out ${unread}`);
  }
}

export async function start(values: Values, environment: RoleEnvironment): Promise<RunningRole> {
  check(values);
  const api = new ApiClient(findAccess(values, process.env), environment.clock);
  return startSync(values, new KubernetesSource({ ...environment, api, settings: values }), environment);
}

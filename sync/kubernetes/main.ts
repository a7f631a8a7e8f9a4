// `rollcall sync kubernetes`: its settings, and the source that they describe.

import * as v from 'valibot';
import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { ApiClient, type KubernetesApi, KubernetesError } from '../../common/kubernetes/api-client.ts';
import { findAccess, kubernetesOptions } from '../../common/kubernetes/find-access.ts';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../../common/runtime/role.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import type { Feed, FeedListener, Source } from '../source.ts';
import { checkSyncValues, startSync } from '../start-sync.ts';
import { syncOptions } from '../sync-options.ts';
import { pathOf } from './collection.ts';
import { KubernetesFeed, type KubernetesSettings, scopesOf } from './kubernetes-feed.ts';
import { services, slices } from './objects.ts';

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

interface KubernetesSourceOptions extends RoleEnvironment {
  readonly api: KubernetesApi;
  readonly settings: KubernetesSettings;
}

/** Kubernetes as a source: which cluster it is, and whether it can be read. kubernetes-feed.ts follows it. */
export class KubernetesSource implements Source {
  readonly #options: KubernetesSourceOptions;

  constructor(options: KubernetesSourceOptions) {
    this.#options = options;
  }

  async probe(signal: AbortSignal): Promise<string | undefined> {
    const { api, settings } = this.#options;
    const [scope] = scopesOf(settings);
    try {
      for (const resource of [services, slices]) await api.get(`${pathOf(resource, scope)}&limit=1`, signal);
      return await this.#identity(signal);
    } catch (error) {
      throw new Error(`cannot read Kubernetes: ${messageOf(error)}`, { cause: error });
    }
  }

  follow(listener: FeedListener): Feed {
    const verify = async (signal: AbortSignal): Promise<void> => listener.confirm(await this.#identity(signal));
    return new KubernetesFeed({ ...this.#options, listener, verify });
  }

  /** This namespace lives as long as its cluster. A user with only Roles may not read it. */
  async #identity(signal: AbortSignal): Promise<string | undefined> {
    try {
      const namespace = await this.#options.api.get('/api/v1/namespaces/kube-system', signal);
      return expected(v.object({ metadata: v.object({ uid: field.optionalString }) }), namespace, 'a namespace')
        .metadata.uid;
    } catch (error) {
      if (error instanceof KubernetesError && (error.status === 403 || error.status === 404)) return undefined;
      throw error;
    }
  }
}

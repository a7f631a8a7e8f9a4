// Kubernetes as a source: which cluster it is, and whether it can be read. kubernetes-feed.ts follows it.

import { type KubernetesApi, KubernetesError } from '../../common/kubernetes/api-client.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Feed, FeedListener, Source } from '../source.ts';
import { pathOf } from './collection.ts';
import { KubernetesFeed, type KubernetesSettings, scopesOf } from './kubernetes-feed.ts';
import { services, slices } from './objects.ts';

export interface KubernetesSourceOptions extends RoleEnvironment {
  readonly api: KubernetesApi;
  readonly settings: KubernetesSettings;
}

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
      return (namespace as { readonly metadata?: { readonly uid?: string } }).metadata?.uid;
    } catch (error) {
      if (error instanceof KubernetesError && (error.status === 403 || error.status === 404)) return undefined;
      throw error;
    }
  }
}

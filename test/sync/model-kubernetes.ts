// An API server in simulated time, for the faults and the orders of events that the real one cannot be
// made to show. It knows lists in pages and watches. real-cluster.ts uses the real one.

import { type KubernetesApi, KubernetesError, type WatchRequest } from '../../common/kubernetes/api-client.ts';
import type { Clock } from '../../common/runtime/clock.ts';

export interface KubeObject {
  readonly metadata: { name: string; namespace?: string; [field: string]: unknown };
  readonly [field: string]: unknown;
}

interface Change {
  readonly plural: string;
  readonly type: string;
  readonly object: KubeObject;
}

export class ModelKubernetes {
  /** Returns the error with which a request fails. */
  fails: (path: string) => Error | undefined = () => undefined;
  pageObjects = 2;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #objects = new Map<string, Change>();
  /** The change at index i has the version i + 1. */
  readonly #changes: Change[] = [];
  readonly #watches = new Set<{ deliver(): void; end(error?: Error): void }>();

  constructor(clock: Pick<Clock, 'after'>, uid = 'first') {
    this.#clock = clock;
    for (const name of ['kube-system', 'shop', 'other']) this.put('namespaces', { metadata: { name, uid } });
  }

  put(plural: string, object: KubeObject): void {
    this.#change({ plural, type: 'MODIFIED', object });
  }

  delete(plural: string, object: KubeObject): void {
    this.#change({ plural, type: 'DELETED', object });
  }

  /** Ends all watches, as a restart does. */
  cut(error: Error = new KubernetesError(410, 'too old resource version')): void {
    for (const watch of [...this.#watches]) watch.end(error);
  }

  /** `isCutOff`: whether this client cannot reach the server. */
  client(isCutOff: () => boolean = () => false): KubernetesApi {
    const arrive = async (path: string, signal?: AbortSignal): Promise<URL> => {
      await new Promise<void>((resolve) => this.#clock.after(5, resolve));
      signal?.throwIfAborted();
      const error = isCutOff() ? new Error('connect ETIMEDOUT') : this.fails(path);
      if (error !== undefined) throw error;
      return new URL(path, 'https://kubernetes');
    };
    return {
      get: async (path, signal) => this.#get(await arrive(path, signal)),
      watch: async (path, request) => this.#watch(await arrive(path, request.signal), request, isCutOff),
      create: () => Promise.reject(new KubernetesError(403, 'read only')),
    };
  }

  #change({ object, plural, type }: Change): void {
    const metadata = { ...object.metadata, resourceVersion: String(this.#changes.length + 1) };
    const change = { plural, type, object: { ...object, metadata } };
    this.#changes.push(change);
    const id = `${plural}/${metadata.namespace}/${metadata.name}`;
    if (type === 'DELETED') this.#objects.delete(id);
    else this.#objects.set(id, change);
    for (const watch of this.#watches) watch.deliver();
  }

  #get(url: URL): unknown {
    if (url.pathname.endsWith('/kube-system')) return this.#objects.get('namespaces/undefined/kube-system')!.object;
    const [version = this.#changes.length, start = 0] =
      (url.searchParams.get('continue') || undefined)?.split(' ').map(Number) ?? [];
    const then = new Map<string, Change>();
    for (const change of this.#changes.slice(0, version).filter((it) => concerns(url, it))) {
      then.set(`${change.object.metadata.namespace}/${change.object.metadata.name}`, change);
    }
    const all = [...then.values()].filter(({ type }) => type !== 'DELETED').map(({ object }) => object);
    const end = start + this.pageObjects;
    const metadata = { resourceVersion: String(version), continue: end < all.length ? `${version} ${end}` : '' };
    return { metadata, items: all.slice(start, end) };
  }

  #watch(url: URL, { onEvent, onOpen, signal }: WatchRequest, isCutOff: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let version = Number(url.searchParams.get('resourceVersion'));
      const timer = this.#clock.after(1000 * Number(url.searchParams.get('timeoutSeconds')), () => watch.end());
      const abort = (): void => watch.end(new Error('aborted'));
      const watch = {
        deliver: () => {
          if (isCutOff()) return;
          const changes = this.#changes.slice(version).filter((it) => concerns(url, it));
          version = this.#changes.length;
          for (const { object, type } of changes) onEvent({ type, object });
        },
        end: (error?: Error) => {
          this.#watches.delete(watch);
          timer.cancel();
          signal.removeEventListener('abort', abort);
          if (error === undefined) resolve();
          else reject(error);
        },
      };
      signal.addEventListener('abort', abort);
      this.#watches.add(watch);
      onOpen();
      watch.deliver();
    });
  }
}

function concerns({ pathname }: URL, { object, plural }: Change): boolean {
  const namespace = /namespaces\/([^/]+)\//.exec(pathname)?.[1];
  return pathname.endsWith(`/${plural}`) && (namespace === undefined || namespace === object.metadata.namespace);
}

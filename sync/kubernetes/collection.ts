// A copy of all objects of one kind: a complete list, and then a watch. After a failure it lists again,
// and until that list is complete, it keeps what it had. If the API server is only overloaded, it resumes the
// watch, because a list would add to the load.

import * as v from 'valibot';
import { type KubernetesApi, KubernetesError } from '../../common/kubernetes/api-client.ts';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { type Metadata, metadataSchema, type Resource } from './objects.ts';

const pageObjects = 100;
const objectsMax = 200_000;
/** Watches are short, because only the end of one shows that it was still alive, and still allowed. */
const watchSecondsMin = 30;
const watchLeewayMs = 10_000;
/** A watch that ends sooner has failed, whatever it says. */
const watchLastsMs = 1_000;
const retry = { minMs: 200, maxMs: 5_000 } as const;

export interface CollectionOptions<T> extends RoleEnvironment {
  readonly api: KubernetesApi;
  readonly resource: Resource<T>;
  /** Undefined for the whole cluster. */
  readonly namespace?: string | undefined;
  /** Runs before each list and each watch, which fail if it rejects. */
  readonly verify: (signal: AbortSignal) => Promise<void>;
  /** Called with the groups in which something has changed, and with undefined if that may be any. */
  readonly onChange: (groups: readonly string[] | undefined) => void;
  readonly onTrouble: () => void;
}

/** The schema of a resource reads the other fields. */
const anyObject = field.extensible({ metadata: metadataSchema });

const page = v.object({
  metadata: v.object({ resourceVersion: field.name, continue: field.string }),
  items: v.nullable(v.array(anyObject)),
});

/** The object of an error is a `Status`. */
const watchEvent = v.object({
  type: v.string(),
  object: field.extensible({
    metadata: v.fallback(metadataSchema, { name: '' }),
    code: field.optionalNumber,
    message: field.optionalString,
    details: field.optional(v.object({ retryAfterSeconds: field.optionalNumber })),
  }),
});

/** The path of the objects, with a query to which more can be appended. */
export function pathOf({ api, labelSelector = '', plural }: Resource<unknown>, namespace: string | undefined): string {
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `${api}${scope}/${plural}?labelSelector=${encodeURIComponent(labelSelector)}`;
}

export class Collection<T> {
  /** Why the copy may be old. */
  trouble: string | undefined;
  /** The trouble is that the user may not read these objects. */
  isDenied = false;
  readonly #options: CollectionOptions<T>;
  readonly #path: string;
  readonly #task: Task;
  #objects: Objects<T> | undefined;
  /** The version at which the next watch begins; undefined if a list must come first. */
  #version: string | undefined;
  /** Failures since the last watch that ended well. */
  #failures = 0;

  constructor(options: CollectionOptions<T>) {
    this.#options = options;
    this.#path = pathOf(options.resource, options.namespace);
    const name = `read the ${options.resource.plural} of Kubernetes`;
    this.#task = new Task(options, { name, retry, isReported: () => true, run: () => this.#follow() });
    void this.#task.runNow();
  }

  close(): void {
    void this.#task.stop();
  }

  get isListed(): boolean {
    return this.#objects !== undefined;
  }

  groups(): Iterable<string> {
    return this.#objects?.byGroup.keys() ?? [];
  }

  of(group: string): readonly T[] {
    return [...(this.#objects?.byGroup.get(group)?.values() ?? [])];
  }

  /** Resolves with 0, because the next watch begins at once. */
  async #follow(): Promise<number> {
    const { log, resource } = this.#options;
    try {
      this.#version ??= await this.#list();
      await this.#watch(this.#version);
      this.#failures = 0;
      return 0;
    } catch (error) {
      const status = error instanceof KubernetesError ? error.status : undefined;
      if (status !== 429) this.#version = undefined;
      const hasExpired = status === 410 && this.#failures < 3;
      this.#failures++;
      if (hasExpired) log.info(`the watch of ${resource.plural} has expired; listing them again`);
      else if (!this.#task.isStopped) this.#report(error);
      throw error;
    }
  }

  /** Resolves with the version of the list. Without a version in the request, it is the newest. */
  async #list(): Promise<string> {
    const { api, onChange, resource, verify } = this.#options;
    const { signal } = this.#task;
    await verify(this.#task.signal);
    const objects = new Objects(resource);
    for (let next = ''; ;) {
      const path = `${this.#path}&limit=${pageObjects}&continue=${encodeURIComponent(next)}`;
      const { items, metadata } = expected(page, await api.get(path, signal), 'a list');
      for (const object of items ?? []) objects.set(object);
      next = metadata.continue;
      if (next !== '') continue;
      signal.throwIfAborted();
      this.#objects = objects;
      onChange(undefined);
      return metadata.resourceVersion;
    }
  }

  async #watch(from: string): Promise<void> {
    const { api, clock, onChange, random, verify } = this.#options;
    await verify(this.#task.signal);
    const seconds = watchSecondsMin + random.below(watchSecondsMin / 2);
    const query = `watch=1&allowWatchBookmarks=true&timeoutSeconds=${seconds}&resourceVersion=${encodeURIComponent(from)}`;
    const beganMs = clock.monotonicMs();
    await api.watch(`${this.#path}&${query}`, {
      signal: this.#task.signal,
      timeoutMs: seconds * 1000 + watchLeewayMs,
      onOpen: () => {
        this.#task.worked();
        this.#report(undefined);
      },
      onEvent: (event) => {
        const { object, type } = expected(watchEvent, event, 'an event');
        if (type === 'ERROR')
          throw new KubernetesError(
            object.code ?? 500,
            object.message ?? 'the watch has failed',
            1000 * (object.details?.retryAfterSeconds ?? 0),
          );
        this.#version = object.metadata.resourceVersion ?? this.#version;
        if (type === 'BOOKMARK') return;
        const groups = type === 'DELETED' ? this.#objects!.delete(object) : this.#objects!.set(object);
        if (groups.length > 0) onChange(groups);
      },
    });
    if (clock.monotonicMs() - beganMs < watchLastsMs) throw new Error('the watch has ended at once');
  }

  #report(error: unknown): void {
    const { onChange, onTrouble, resource } = this.#options;
    const trouble =
      error === undefined ? error : `cannot read the ${resource.plural} of Kubernetes: ${messageOf(error)}`;
    if (trouble === this.trouble) return;
    const [wasDenied, isOver] = [this.isDenied, trouble === undefined];
    this.trouble = trouble;
    this.isDenied = error instanceof KubernetesError && error.status === 403;
    onTrouble();
    if (isOver || this.isDenied !== wasDenied) onChange(undefined);
  }
}

/** The reduced objects. Both changes return the groups that they have changed. */
class Objects<T> {
  /** Within a group by `namespace/name`. */
  readonly byGroup = new Map<string, Map<string, T>>();
  /** A slice can be moved to another Service. */
  readonly #groupOf = new Map<string, string>();
  readonly #resource: Resource<T>;

  constructor(resource: Resource<T>) {
    this.#resource = resource;
  }

  set(object: { readonly metadata: Metadata }): readonly string[] {
    const [id, group] = [idOf(object), this.#resource.groupOf(object.metadata)];
    const reduced = expected(this.#resource.schema, object, `one of the ${this.#resource.plural}`);
    if (JSON.stringify(this.byGroup.get(group)?.get(id)) === JSON.stringify(reduced)) return [];
    const former = this.delete(object);
    if (this.#groupOf.size >= objectsMax) throw new Error(`there are more than ${objectsMax}`);
    this.#groupOf.set(id, group);
    this.byGroup.set(group, (this.byGroup.get(group) ?? new Map<string, T>()).set(id, reduced));
    return [...former, group];
  }

  delete(object: { readonly metadata: Metadata }): readonly string[] {
    const id = idOf(object);
    const group = this.#groupOf.get(id);
    if (group === undefined) return [];
    this.#groupOf.delete(id);
    const members = this.byGroup.get(group)!;
    members.delete(id);
    if (members.size === 0) this.byGroup.delete(group);
    return [group];
  }
}

function idOf({ metadata: { name, namespace = '' } }: { readonly metadata: Metadata }): string {
  return `${namespace}/${name}`;
}

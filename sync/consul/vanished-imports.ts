// A drained instance that leaves a service of Consul may have been given another name. It then stays
// registered until the other service has been read, so that its drain passes to its new key.
// An agent that leaves takes its services along, although they run. Those stay while it may return, or move to us.

import * as v from 'valibot';
import type { ConsulApi } from '../../common/consul/consul-api.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { processOf } from '../../registry/records/drains/drained-instances.ts';
import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { ConsulCatalog } from './consul-catalog.ts';
import { consulServiceSchema } from './consul-rows.ts';
import { retryPauses } from './watched-list.ts';

/** As long as a hand-over lasts. */
const absenceMsMax = 600_000;

const catalogNode = v.nullish(v.object({ Services: field.omittable(field.dictionary(consulServiceSchema)) }));

export interface VanishedImportsOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly theirs: Pick<ConsulCatalog, 'isFresh' | 'readAgain'>;
  /** `awaited` may have changed for this service. */
  readonly onChange: (name: string) => void;
}

interface Search {
  readonly instance: Instance;
  /** The services that have it now; undefined until Consul has said so. */
  found?: readonly string[];
  /** On the monotonic clock; set while its agent is away. */
  awaitedUntilMs?: number | undefined;
  /** Its deletion is on its way. */
  isOver?: boolean | undefined;
}

export class VanishedImports {
  readonly #options: VanishedImportsOptions;
  /** By service, then by process. */
  readonly #searches = new Map<string, ReadonlyMap<string, Search>>();
  readonly #task: Task;

  constructor(options: VanishedImportsOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'look for drained instances in Consul',
      retry: retryPauses,
      run: () => this.#search(),
    });
  }

  /** The services that wait for the read of another. */
  waiting(): readonly string[] {
    return [...this.#searches.keys()];
  }

  /** Which of the drained imports that this service no longer has must stay registered. */
  awaited(name: string, vanished: readonly Instance[]): readonly Instance[] {
    const before = this.#searches.get(name);
    const searches = new Map(vanished.map((it) => [processOf(it), before?.get(processOf(it)) ?? { instance: it }]));
    const all: readonly Search[] = [...searches.values()];
    for (const search of all) {
      const { awaitedUntilMs, found } = search;
      search.isOver ||= awaitedUntilMs === undefined && found?.every((other) => this.#options.theirs.isFresh(other));
    }
    if (all.length === 0) this.#searches.delete(name);
    else this.#searches.set(name, searches);
    if (all.some(({ found }) => found === undefined)) this.#task.hurry();
    return all.flatMap(({ instance, isOver }) => (isOver ? [] : instance));
  }

  close(): void {
    void this.#task.stop();
  }

  /** Resolves with the time until the next instance is no longer awaited. */
  async #search(): Promise<number | undefined> {
    const { api, clock, onChange, theirs } = this.#options;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [name, searches] of this.#searches) {
      const open = [...searches.values()].filter(({ found }) => found === undefined);
      for (const search of open) {
        const { checks, id, sourceNode = '' } = search.instance;
        const path = `catalog/node/${encodeURIComponent(sourceNode)}`;
        const { value } = await api.request({ path, signal: this.#task.signal });
        const services = Object.values(expected(catalogNode, value, 'a node')?.Services ?? {});
        search.found = services.flatMap(({ ID, Service }) =>
          ID.toLowerCase() === id.toLowerCase() ? Service.toLowerCase() : [],
        );
        for (const other of search.found) theirs.readAgain(other);
        const hasLeft = value === null && checks.some((check) => check.id === agentCheck);
        if (hasLeft) search.awaitedUntilMs = clock.monotonicMs() + absenceMsMax;
      }
      const over = [...searches.values()].filter(
        ({ awaitedUntilMs = Infinity }) => awaitedUntilMs <= clock.monotonicMs(),
      );
      for (const search of over) search.awaitedUntilMs = undefined;
      for (const { awaitedUntilMs = Infinity } of searches.values()) nextMs = Math.min(nextMs, awaitedUntilMs);
      if (open.length + over.length > 0) onChange(name);
    }
    return Number.isFinite(nextMs) ? Math.max(0, nextMs - clock.monotonicMs()) : undefined;
  }
}

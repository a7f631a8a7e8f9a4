// A drained instance that leaves a service of Consul may have been given another name. It then stays
// registered until the other service has been read, so that its drain passes to its new key.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/task.ts';
import { processOf } from '../../registry/model/drained-instances.ts';
import type { Instance } from '../../registry/model/instance.ts';
import type { ConsulCatalog } from './consul-catalog.ts';
import type { ConsulService } from './consul-rows.ts';
import { retryPauses } from './watched-list.ts';

export interface VanishedImportsOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly theirs: Pick<ConsulCatalog, 'isFresh' | 'readAgain'>;
  /** `mayDrop` may have changed for this service. */
  readonly onChange: (name: string) => void;
}

interface Search {
  readonly instance: Instance;
  /** The services that have it now; undefined until Consul has said so. */
  found?: readonly string[];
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

  /** `vanished`: the drained imports that this service no longer has. */
  mayDrop(name: string, vanished: readonly Instance[]): boolean {
    const before = this.#searches.get(name);
    const searches = new Map(vanished.map((it) => [processOf(it), before?.get(processOf(it)) ?? { instance: it }]));
    const isOver = [...searches.values()].every(({ found }) =>
      found?.every((other) => this.#options.theirs.isFresh(other)),
    );
    if (isOver) this.#searches.delete(name);
    else this.#searches.set(name, searches);
    if (!isOver) this.#task.want();
    return isOver;
  }

  close(): void {
    void this.#task.stop();
  }

  async #search(): Promise<void> {
    const { api, onChange, theirs } = this.#options;
    for (const [name, searches] of this.#searches) {
      const open = [...searches.values()].filter(({ found }) => found === undefined);
      for (const search of open) {
        const { id, sourceNode = '' } = search.instance;
        const path = `catalog/node/${encodeURIComponent(sourceNode)}`;
        const { value } = await api.request({ path, signal: this.#task.signal });
        const services = Object.values((value as { Services?: Record<string, ConsulService> } | null)?.Services ?? {});
        search.found = services.flatMap(({ ID, Service }) =>
          ID.toLowerCase() === id.toLowerCase() ? Service.toLowerCase() : [],
        );
        for (const other of search.found) theirs.readAgain(other);
      }
      if (open.length > 0) onChange(name);
    }
  }
}

// The direct clients of a process in its data directory. They go on using their last lists while the host restarts, so
// the next process must know whom to wait for, and which addresses they have got for host names.

import { join } from 'node:path';
import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';

/** Programs that come and go share a write. */
const restMs = 1_000;

/** `services`: their labels. */
const savedClient = v.object({ id: v.string(), name: v.string(), services: v.array(v.string()) });
export type SavedClient = field.Value<typeof savedClient>;

const savedFile = v.object({
  savedMs: v.number(),
  bootId: v.string(),
  /** The record for drains that the process has left in the cluster when it stopped. */
  readerKey: v.optional(v.string()),
  clients: v.array(savedClient),
  /** Those of the host names in their lists. */
  addresses: v.optional(v.record(v.string(), v.array(v.string())), {}),
});

type Content = Pick<field.Value<typeof savedFile>, 'clients' | 'readerKey'>;

export interface ClientStore {
  readonly disk: Pick<Disk, 'read' | 'replace' | 'remove'>;
  readonly bootId: string;
}

export interface SavedClientsOptions extends TaskEnvironment, ClientStore {
  readonly dataDir: string;
  readonly role: string;
  readonly clients: () => readonly SavedClient[];
  readonly addresses: () => object;
}

export class SavedClients {
  readonly #options: SavedClientsOptions;
  readonly #path: string;
  readonly #task: Task;

  constructor(options: SavedClientsOptions) {
    this.#options = options;
    this.#path = join(options.dataDir, `${options.role}-clients.json`);
    const fields = { path: this.#path, consequence: 'after a restart, a drain may not wait for them' };
    this.#task = new Task(options, {
      name: 'save the list of direct clients',
      fields,
      run: () => this.#write({ clients: options.clients() }),
    });
  }

  /** Undefined if the last process had no clients, or if the machine has been restarted, and they with it. */
  async read(): Promise<field.Value<typeof savedFile> | undefined> {
    const { bootId, disk, log } = this.#options;
    try {
      const saved = parseJson(savedFile, await disk.read(this.#path));
      return saved.bootId === bootId ? saved : undefined;
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      log.warn('cannot read the list of direct clients', { path: this.#path, error: messageOf(error) });
      return undefined;
    }
  }

  changed(): void {
    this.#task.want();
  }

  /** Saves the list for the last time. Never rejects. */
  async close(last: Content): Promise<void> {
    await this.#task.stop();
    await this.#write(last).catch((error: unknown) => this.#task.failed(error));
  }

  async #write({ clients, readerKey }: Content): Promise<void> {
    const { bootId, clock, disk } = this.#options;
    const addresses = this.#options.addresses();
    this.#task.rest(restMs);
    if (clients.length === 0) await disk.remove(this.#path);
    else
      await disk.replace(
        this.#path,
        JSON.stringify({ savedMs: clock.wallMs(), bootId, readerKey, clients, addresses }),
      );
  }
}

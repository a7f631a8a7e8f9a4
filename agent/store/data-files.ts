// The files of --data-dir. The agent works without them: what cannot be written stays in
// memory and is tried again, and operators learn what a restart would lose. So a full disk, a wrong
// owner or a read-only file system removes no service.

import { join } from 'node:path';
import type * as v from 'valibot';
import type { Logger } from '../../common/log.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';

const retry = { minMs: 2_000, maxMs: 10_000 } as const;

type Access = 'read' | 'write';

interface Trouble {
  readonly access: Access;
  /** `ENOSPC: no space left on device`. */
  readonly reason: string;
  readonly error: unknown;
}

export interface DataFilesOptions extends TaskEnvironment {
  /** Created if it does not exist. */
  readonly directory: string;
  readonly disk: Disk;
}

export class DataFiles {
  readonly directory: string;
  readonly disk: Disk;
  /** Called when `problems` has changed. */
  onProblems: () => void = () => {};
  readonly #options: DataFilesOptions;
  /** By file name, like everything below. */
  readonly #troubles = new Map<string, Trouble>();
  readonly #tasks = new Map<string, Task>();
  /** The step that brings the file up to date, until it has worked. */
  readonly #steps = new Map<string, () => Promise<unknown>>();
  /** Why the directory does not exist. */
  #missing: unknown;
  #isClosed = false;

  constructor(options: DataFilesOptions) {
    this.#options = options;
    this.disk = options.disk;
    this.directory = options.directory;
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  /** A failure is reported with the first file that is read or written. */
  async create(): Promise<void> {
    this.#missing = undefined;
    await this.disk.makeDirectory(this.directory).catch((error: unknown) => {
      this.#missing = error;
    });
  }

  /** For operators; one for all files with the same reason. */
  get problems(): readonly string[] {
    const names = new Map<string, string[]>();
    for (const [name, { access, reason }] of this.#troubles) {
      const text = `${access} % (${reason}): ${consequences[access]}`;
      names.set(text, [...(names.get(text) ?? []), name]);
    }
    return [...names].map(([text, files]) => `--data-dir: cannot ${text.replace('%', files.join(', '))}`);
  }

  /** How many files cannot be read or written. */
  get failing(): number {
    return this.#troubles.size;
  }

  /** Undefined if the file does not exist, or cannot be read. */
  async read(name: string): Promise<string | undefined> {
    try {
      return (await this.disk.read(this.pathOf(name))).toString();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.failed(name, 'read', error);
      return undefined;
    }
  }

  /**
   * Replaces a file. Resolves when it has the latest text, or when that has failed; it is then
   * tried again until it succeeds.
   */
  write(name: string, text: string): Promise<void> {
    const step = (): Promise<void> =>
      this.disk.replace(this.pathOf(name), text).then(
        () => this.#recovered(name),
        (error: unknown) => this.failed(name, 'write', error),
      );
    if (this.#isClosed) return step();
    this.#steps.set(name, step);
    return this.#taskOf(name).runNow();
  }

  /** Reports a failure. `again` is repeated until it, or anything else, calls `worked`. */
  failed(name: string, access: Access, error: unknown, again?: () => Promise<unknown>): void {
    const before = this.#troubles.get(name);
    // The rest of Node's message has the path.
    const reason = messageOf(this.#missing ?? error).replace(/, \w+( '.*)?$/s, '');
    this.#troubles.set(name, { access, reason, error });
    if (before?.reason !== reason || before.access !== access) {
      const fields = { path: this.pathOf(name), error: reason, consequence: consequences[access] };
      this.#options.log.error(`cannot ${access} a file of --data-dir`, fields);
      this.onProblems();
    }
    if (again === undefined || this.#isClosed) return;
    const task = this.#taskOf(name);
    this.#steps.set(name, again);
    if (!task.isRunning) task.failed(error);
    task.want(retry.minMs);
  }

  worked(name: string): void {
    this.#steps.delete(name);
    this.#tasks.get(name)?.worked();
    this.#recovered(name);
  }

  /** Ends all retries. */
  close(): void {
    this.#isClosed = true;
    for (const task of this.#tasks.values()) void task.stop();
  }

  #taskOf(name: string): Task {
    const run = async (): Promise<void> => {
      const step = this.#steps.get(name);
      if (step === undefined) return;
      if (this.#troubles.has(name)) await this.create();
      await step();
      if (this.#troubles.has(name)) throw this.#troubles.get(name)!.error;
      if (this.#steps.get(name) === step) this.#steps.delete(name);
    };
    const task =
      this.#tasks.get(name) ?? new Task(this.#options, { name: `save ${name}`, retry, run, isReported: () => true });
    this.#tasks.set(name, task);
    return task;
  }

  #recovered(name: string): void {
    if (!this.#troubles.delete(name)) return;
    this.#options.log.info('a file of --data-dir works again', { path: this.pathOf(name) });
    this.onProblems();
  }
}

/**
 * Reads the JSON in a file that the agent can do without. Undefined if there is no text, and with the
 * warning if it is not JSON or does not fit the schema.
 */
export function parseSaved<Schema extends v.GenericSchema>(
  text: string | undefined,
  log: Logger,
  warning: string,
  schema: Schema,
): v.InferOutput<Schema> | undefined {
  try {
    return text === undefined ? undefined : parseJson(schema, text);
  } catch (error) {
    log.warn(warning, { error: String(error) });
    return undefined;
  }
}

const consequences: Readonly<Record<Access, string>> = {
  read: 'what it has is missing until then',
  write: 'a restart of the agent may lose the latest changes',
};

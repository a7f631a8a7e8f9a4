// The files of --data-dir. The agent works without them: what cannot be written stays in
// memory and is tried again, and operators learn what a restart would lose. So a full disk, a wrong
// owner or a read-only file system removes no service.

import { join } from 'node:path';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Disk } from '../../common/runtime/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';

const retryMs = 10_000;

type Access = 'read' | 'write';

interface Trouble {
  readonly access: Access;
  /** `ENOSPC: no space left on device`. */
  readonly reason: string;
}

export interface DataFilesOptions {
  /** Created if it does not exist. */
  readonly directory: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
}

export class DataFiles {
  readonly directory: string;
  readonly disk: Disk;
  /** Called when `problems` has changed. */
  onProblems: () => void = () => {};
  readonly #clock: Clock;
  readonly #log: Logger;
  /** By file name, like everything below. */
  readonly #troubles = new Map<string, Trouble>();
  readonly #retries = new Map<string, Timer>();
  /** Texts that are not on disk yet. */
  readonly #texts = new Map<string, string>();
  readonly #writing = new Map<string, Promise<void>>();
  /** Why the directory does not exist. */
  #missing: unknown;
  #isClosed = false;

  constructor({ clock, directory, disk, log }: DataFilesOptions) {
    this.disk = disk;
    this.directory = directory;
    this.#clock = clock;
    this.#log = log;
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
    this.#texts.set(name, text);
    const running = this.#writing.get(name) ?? this.#writeLatest(name);
    this.#writing.set(name, running);
    return running;
  }

  async #writeLatest(name: string): Promise<void> {
    try {
      for (let text = this.#texts.get(name); text !== undefined; text = this.#texts.get(name)) {
        await this.disk.replace(this.pathOf(name), text);
        if (this.#texts.get(name) === text) this.#texts.delete(name);
      }
      this.worked(name);
    } catch (error) {
      this.failed(name, 'write', error, () => void this.write(name, this.#texts.get(name)!));
    } finally {
      this.#writing.delete(name);
    }
  }

  /** Reports a failure. `retry` runs later, unless the file has worked by then. */
  failed(name: string, access: Access, error: unknown, retry?: () => void): void {
    const before = this.#troubles.get(name);
    // The rest of Node's message has the path.
    const reason = messageOf(this.#missing ?? error).replace(/, \w+( '.*)?$/s, '');
    this.#troubles.set(name, { access, reason });
    if (before?.reason !== reason || before.access !== access) {
      const fields = { path: this.pathOf(name), error: reason, consequence: consequences[access] };
      this.#log.error(`cannot ${access} a file of --data-dir`, fields);
      this.onProblems();
    }
    if (retry === undefined || this.#isClosed) return;
    this.#retries.get(name)?.cancel();
    const again = (): void => void this.create().then(retry);
    this.#retries.set(name, this.#clock.after(retryMs, again));
  }

  worked(name: string): void {
    this.#retries.get(name)?.cancel();
    if (!this.#troubles.delete(name)) return;
    this.#log.info('a file of --data-dir works again', { path: this.pathOf(name) });
    this.onProblems();
  }

  /** Ends all retries. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#retries.values()) timer.cancel();
  }
}

const consequences: Readonly<Record<Access, string>> = {
  read: 'what it has is missing until then',
  write: 'a restart of the agent may lose the latest changes',
};

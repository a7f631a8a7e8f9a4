// When this member last sent a whole snapshot to a client. The time is a file of its own: a key
// would change the revision with every backup, and older releases ignore the file.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../common/runtime/disk/durable-files.ts';

export class LastBackup {
  readonly #file: string;
  #atMs: number | undefined;
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: string, atMs: number | undefined) {
    this.#file = file;
    this.#atMs = atMs;
  }

  /** A file that cannot be read counts as no backup, which at worst causes a warning. */
  static async open(dataDir: string): Promise<LastBackup> {
    const file = join(dataDir, 'member', 'last-backup');
    const atMs = Date.parse((await readFile(file, 'utf8').catch(() => '')).trim());
    return new LastBackup(file, Number.isNaN(atMs) ? undefined : atMs);
  }

  /** Wall-clock ms; undefined if there has been none. */
  get atMs(): number | undefined {
    return this.#atMs;
  }

  /** Resolves when the time is durable. This process knows it even if the disk refuses it. */
  record(atMs: number): Promise<void> {
    this.#atMs = atMs;
    const write = (): Promise<void> => replaceFile(this.#file, `${new Date(atMs).toISOString()}\n`);
    this.#writing = this.#writing.then(write, write);
    return this.#writing;
  }
}

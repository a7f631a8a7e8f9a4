// The layout of a member's data directory, and whether this server may use it:
//
//   <dataDir>/member/format          the format of everything here, and of the log (data-format.ts)
//   <dataDir>/member/last-backup     when a client last got a whole snapshot (last-backup.ts)
//   <dataDir>/member/forced          the last start had --force-new-cluster (force-mark.ts)
//   <dataDir>/member/wal/            the write-ahead log's segments
//   <dataDir>/member/state/current   names the state store in use: one line, eight digits
//   <dataDir>/member/state/00000001  a RocksDB store
//   <dataDir>/member/state/spool-*   a snapshot for a client; unlinked right after opening
//
// A snapshot from another member is received into the next number, and `current` is switched to it
// once it is complete and synced, so a crash at any point leaves either the old store or the new
// one. RocksDB's LOCK file in the store keeps a second process out; it must be held before the log
// is touched.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { dataFormat, readDataFormat, writeDataFormat } from '../../common/runtime/disk/data-format.ts';
import { ensureDirectory, replaceFile } from '../../common/runtime/disk/durable-files.ts';
import { isEtcdMember } from './etcd-data-directory.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { isSpoolFile } from './spool-file.ts';

/** The directory holds something other than a rollcall member; nothing in it was touched. */
export class ForeignDataDirectory extends Error {
  override readonly name = 'ForeignDataDirectory';
}

/**
 * The directory belongs to an etcd member; etcd-data-directory.ts has the advice for the operator.
 */
export class EtcdDataDirectory extends ForeignDataDirectory {
  readonly root: string;

  constructor(root: string) {
    super(`${root} is the data directory of an etcd member`);
    this.root = root;
  }
}

export type OpenStore = (options: { path: string; createIfMissing: boolean }) => Promise<KeyValueStore>;

const pointerFile = 'current';
const firstGeneration = 1;
/** How often the pointer may move while the store it names is being opened. */
const switchesMax = 3;

export class DataDirectory {
  readonly root: string;
  readonly walPath: string;
  readonly #statePath: string;
  /** The number of the store in use. */
  generation: number;

  private constructor(root: string, generation: number) {
    this.root = root;
    this.walPath = path.join(root, 'member', 'wal');
    this.#statePath = path.join(root, 'member', 'state');
    this.generation = generation;
  }

  /**
   * Creates missing directories. Throws DirectoryNotWritable, ForeignDataDirectory, and StartError
   * for a newer format.
   */
  static async prepare(dataDir: string): Promise<DataDirectory> {
    const root = path.resolve(dataDir);
    await refuseEtcd(root);
    await readDataFormat(path.join(root, 'member'));
    const directory = new DataDirectory(root, firstGeneration);
    await ensureDirectory(directory.walPath);
    await ensureDirectory(directory.#statePath);
    directory.generation = await directory.#readPointer();
    return directory;
  }

  /** The directory for spool files; it exists. */
  get spoolPath(): string {
    return this.#statePath;
  }

  get storePath(): string {
    return this.#pathOf(this.generation);
  }

  /**
   * Opens the store in use, which takes the lock. Another process may switch to a new store after
   * we read the pointer and before we lock the old store, so the pointer is read again under the
   * lock.
   */
  async openStore(open: OpenStore): Promise<KeyValueStore> {
    for (let attempt = 0; attempt < switchesMax; attempt++) {
      const generation = await this.#readPointer();
      const isFirst = generation === firstGeneration;
      const store = await open({ path: this.#pathOf(generation), createIfMissing: isFirst });
      try {
        if ((await this.#readPointer()) === generation) {
          this.generation = generation;
          const member = path.dirname(this.#statePath);
          if ((await readDataFormat(member)) < dataFormat) await writeDataFormat(member);
          return store;
        }
      } catch (error) {
        await store.close();
        throw error;
      }
      await store.close();
    }
    throw new Error(`${this.#statePath}: another process keeps installing snapshots`);
  }

  /**
   * The store that the process was switching to when it ended, or null. A received snapshot is
   * complete before the log records it, and only then does the pointer move.
   */
  async openNextStore(open: OpenStore): Promise<{ store: KeyValueStore; generation: number } | null> {
    const generation = this.generation + 1;
    if (!(await namesIn(this.#statePath)).includes(format(generation))) return null;
    return { store: await open({ path: this.#pathOf(generation), createIfMissing: false }), generation };
  }

  /**
   * Makes an empty directory for a snapshot to be received; removes what an aborted transfer left
   * there.
   */
  async beginNextStore(): Promise<{ generation: number; path: string }> {
    const generation = this.generation + 1;
    const nextPath = this.#pathOf(generation);
    await fs.rm(nextPath, { recursive: true, force: true });
    await ensureDirectory(nextPath);
    return { generation, path: nextPath };
  }

  /**
   * Makes this the store in use, durably. Its rows must have been flushed. The old store may be
   * removed once it is closed.
   */
  async switchTo(generation: number): Promise<void> {
    await replaceFile(path.join(this.#statePath, pointerFile), `${format(generation)}\n`);
    this.generation = generation;
  }

  /** Removes stores that are not in use (they must be closed) and spool files left by a crash. */
  async removeOldStores(): Promise<void> {
    for (const name of await fs.readdir(this.#statePath)) {
      if (isSpoolFile(name) || (/^\d{8}$/.test(name) && Number(name) !== this.generation)) {
        await fs.rm(path.join(this.#statePath, name), { recursive: true, force: true });
      }
    }
  }

  async #readPointer(): Promise<number> {
    const file = path.join(this.#statePath, pointerFile);
    let text: string;
    try {
      text = await fs.readFile(file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return firstGeneration;
      throw error;
    }
    // Releases up to 0.7.0 have written the remark.
    const match = /^(\d{8})(?: authentication on: needs 0\.2\.0)?\n$/.exec(text);
    if (match === null)
      throw new ForeignDataDirectory(`${file} does not name a state store: ${JSON.stringify(text.slice(0, 40))}`);
    return Number(match[1]);
  }

  #pathOf(generation: number): string {
    return path.join(this.#statePath, format(generation));
  }
}

function format(generation: number): string {
  return String(generation).padStart(8, '0');
}

async function refuseEtcd(root: string): Promise<void> {
  const wal = await namesIn(path.join(root, 'member', 'wal'));
  const snap = await namesIn(path.join(root, 'member', 'snap'));
  if (isEtcdMember(wal, snap)) throw new EtcdDataDirectory(root);
}

async function namesIn(directory: string): Promise<string[]> {
  try {
    return await fs.readdir(directory);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

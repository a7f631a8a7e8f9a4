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
//
// Builds of 0.1 know no formats, and the first of them would serve every client of a cluster with
// authentication. They refuse a `current` with anything after the number, and quote it, so it has a
// remark for as long as authentication is on.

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
/** With the number, it fits the 40 characters that 0.1 quotes. */
const authenticationRemark = ' authentication on: needs 0.2.0';
const firstGeneration = 1;
/** How often the pointer may move while the store it names is being opened. */
const switchesMax = 3;

export class DataDirectory {
  readonly root: string;
  readonly walPath: string;
  readonly #statePath: string;
  /** The number of the store in use. */
  generation: number;
  /** Whether `current` has the remark, once the writes in progress are done. */
  #hasRemark = false;
  #writingPointer: Promise<void> = Promise.resolve();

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
    directory.generation = (await directory.#readPointer()).generation;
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
      const { generation } = await this.#readPointer();
      const isFirst = generation === firstGeneration;
      const store = await open({ path: this.#pathOf(generation), createIfMissing: isFirst });
      try {
        const pointer = await this.#readPointer();
        if (pointer.generation === generation) {
          this.generation = generation;
          this.#hasRemark = pointer.hasRemark;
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
    await this.#writePointer(generation);
  }

  /** Keeps builds of 0.1 out while authentication is on. Resolves when that is durable. */
  recordAuthentication(isOn: boolean): Promise<void> {
    if (isOn === this.#hasRemark) return this.#writingPointer;
    this.#hasRemark = isOn;
    return this.#writePointer();
  }

  /** One write after the other. Without `next`, the store stays the same. */
  #writePointer(next?: number): Promise<void> {
    const write = async (): Promise<void> => {
      const generation = next ?? this.generation;
      const remark = this.#hasRemark ? authenticationRemark : '';
      await replaceFile(path.join(this.#statePath, pointerFile), `${format(generation)}${remark}\n`);
      this.generation = generation;
    };
    this.#writingPointer = this.#writingPointer.then(write, write);
    return this.#writingPointer;
  }

  /** Removes stores that are not in use (they must be closed) and spool files left by a crash. */
  async removeOldStores(): Promise<void> {
    for (const name of await fs.readdir(this.#statePath)) {
      if (isSpoolFile(name) || (/^\d{8}$/.test(name) && Number(name) !== this.generation)) {
        await fs.rm(path.join(this.#statePath, name), { recursive: true, force: true });
      }
    }
  }

  async #readPointer(): Promise<{ readonly generation: number; readonly hasRemark: boolean }> {
    const file = path.join(this.#statePath, pointerFile);
    let text: string;
    try {
      text = await fs.readFile(file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { generation: firstGeneration, hasRemark: false };
      throw error;
    }
    const match = /^(\d{8})(.*)\n$/.exec(text);
    if (match === null || (match[2] !== '' && match[2] !== authenticationRemark))
      throw new ForeignDataDirectory(`${file} does not name a state store: ${JSON.stringify(text.slice(0, 40))}`);
    return { generation: Number(match[1]), hasRemark: match[2] !== '' };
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

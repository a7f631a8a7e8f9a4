// The entries of a DurableMap, also while its file cannot be read or written. Changes then stay in
// memory and are saved as soon as the disk allows it. A file that cannot be read is left alone: its
// entries are added once somebody has corrected its owner. `unsaved` is for the next agent, which
// would otherwise believe an old file.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { DataFiles } from './data-files.ts';
import { DurableMap } from './durable-map.ts';
import type { UnsavedChanges, UnsavedState } from './unsaved-changes.ts';

/** A client waits for the disk at most this long; the change is saved later. */
const patienceMs = 5_000;
/** Somebody may have deleted the file. */
const checkEveryMs = 60_000;
/** Removals from a file that cannot be read are remembered, because it may have the entries. */
const removalsMax = 10_000;
/** If the disk has refused more, a client does not wait for another attempt to save them. */
const retriedMax = 100;

export interface SavedEntriesOptions {
  readonly files: DataFiles;
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  /** That of the data directory (data-home.ts), or empty. */
  readonly home: string;
}

export class SavedEntries {
  /** Called when entries have changed without `set`. */
  onChange: () => void = () => {};
  /** Called when `unsaved` has changed. The client of a change that is not saved waits for it. */
  onUnsaved: () => Promise<void> = async () => {};
  readonly #options: SavedEntriesOptions;
  /** Undefined while the file cannot be read. */
  #map: DurableMap | undefined;
  /** The version of the file that was read. */
  #readVersion = '';
  /** Changes that are not on disk, or not yet; undefined removes an entry. */
  readonly #pending = new Map<string, string | undefined>();
  /** Those among them that the disk has refused. */
  readonly #refused = new Set<string>();
  /** Those that an entry in the file would replace, if it could be read. */
  readonly #recovered = new Set<string>();
  /** Those of which the registry has a newer version than the file. */
  #newer = new Set<string>();
  /** Keys that have changed since the start; undefined once `recall` was called. */
  #changed: Set<string> | undefined = new Set();
  readonly #checks: Timer;

  private constructor(options: SavedEntriesOptions) {
    this.#options = options;
    this.#checks = options.clock.every(checkEveryMs, () => void this.#map?.check());
  }

  static async open(options: SavedEntriesOptions): Promise<SavedEntries> {
    const entries = new SavedEntries(options);
    await entries.#read();
    return entries;
  }

  /** A copy. */
  all(): ReadonlyMap<string, string> {
    const all = new Map(this.#map?.entries);
    for (const [key, value] of this.#pending) {
      if (value === undefined) all.delete(key);
      else all.set(key, value);
    }
    return all;
  }

  /** There was no file, or an empty one. */
  get isNew(): boolean {
    return this.#map?.isNew ?? false;
  }

  /** The file was read whole, and can be written, so most likely the last process could do so. */
  get isSound(): boolean {
    const map = this.#map;
    return map !== undefined && map.openError === undefined && !map.isCut && map.damagedLines.length === 0;
  }

  /** See `DurableMap`. */
  get damagedLines(): readonly number[] {
    return this.#map?.damagedLines ?? [];
  }

  /** What the file lacks; undefined if nothing. */
  get unsaved(): UnsavedChanges | undefined {
    if (this.#refused.size === 0) return undefined;
    const stateOf = (key: string): UnsavedState => {
      if (this.#recovered.has(key)) return 'recovered';
      return this.#pending.get(key) === undefined ? 'removed' : 'changed';
    };
    const entries = Object.fromEntries([...this.#refused].map((key) => [key, stateOf(key)]));
    return { version: this.#map?.version ?? '', home: this.#options.home, entries };
  }

  isUnsaved(key: string): boolean {
    return this.#refused.has(key);
  }

  /**
   * `undefined` removes the entry. Resolves with whether the change is on disk; if not, it is saved
   * later.
   */
  async set(key: string, value: string | undefined): Promise<boolean> {
    const { clock, files, name } = this.#options;
    const isKnown = this.#map === undefined || this.#map.entries.has(key) || this.#pending.has(key);
    if (value === undefined && !isKnown) return true;
    this.#changed?.add(key);
    this.#recovered.delete(key);
    this.#newer.delete(key);
    this.#pending.set(key, value);
    const isSaved = await new Promise<boolean>((resolve) => {
      const timer = clock.after(patienceMs, () => {
        files.failed(name, 'write', 'the disk does not answer');
        this.#refused.add(key);
        resolve(false);
      });
      void this.#save([key]).then((saved) => {
        timer.cancel();
        resolve(saved);
      });
    });
    if (!isSaved) await this.onUnsaved();
    return isSaved;
  }

  /**
   * Sets an entry to what the registry has, unless the file has it or says that it was removed, and
   * the last process said nothing else. Returns whether it was set.
   */
  recover(key: string, value: string): boolean {
    const isNewer = this.#newer.has(key);
    const isKnown = this.#map?.entries.has(key) || this.#map?.hasRemoved(key) || this.#pending.has(key);
    if (isKnown && !isNewer) return false;
    void this.set(key, value);
    if (this.#map === undefined && !isNewer) this.#recovered.add(key);
    return true;
  }

  /**
   * Removes what the last process could not remove, if this is still the file that it had. Resolves
   * with the keys of its other changes, whose values only the registry has.
   */
  async recall(last: UnsavedChanges | undefined): Promise<ReadonlySet<string>> {
    const changed = this.#changed ?? new Set();
    this.#changed = undefined;
    const isValid = last !== undefined && this.#isSameFile(last);
    const entries = Object.entries(isValid ? last.entries : {}).filter(([key]) => !changed.has(key));
    const keysIn = (wanted: UnsavedState): string[] => entries.flatMap(([key, it]) => (it === wanted ? key : []));
    const removed = keysIn('removed');
    this.#newer = new Set(keysIn('changed'));
    await Promise.all(removed.map((key) => this.set(key, undefined)));
    if (removed.length > 0) this.onChange();
    return new Set([...this.#newer, ...keysIn('recovered')]);
  }

  async close(): Promise<void> {
    this.#checks.cancel();
    await this.#map?.close();
  }

  #isSameFile({ home, version }: UnsavedChanges): boolean {
    const canCompare = version !== '' && this.#map !== undefined;
    return canCompare ? version === this.#readVersion : home !== '' && home === this.#options.home;
  }

  async #read(): Promise<void> {
    const { files, name } = this.#options;
    try {
      this.#map = await DurableMap.open({ path: files.pathOf(name), disk: files.disk, random: this.#options.random });
    } catch (error) {
      files.failed(name, 'read', error, () => void this.#read().then(() => this.#map && this.onChange()));
      return;
    }
    const map = this.#map;
    this.#readVersion = map.version;
    for (const key of this.#recovered) {
      if (!map.entries.has(key) && !map.hasRemoved(key)) continue;
      this.#pending.delete(key);
      this.#refused.delete(key);
    }
    this.#recovered.clear();
    if (map.openError !== undefined) files.failed(name, 'write', map.openError, () => void this.#saveAll());
    else await this.#saveAll();
  }

  #saveAll(): Promise<boolean> {
    return this.#save([...this.#pending.keys()]);
  }

  /** Resolves with whether these keys are saved. */
  async #save(keys: readonly string[]): Promise<boolean> {
    const { files, name } = this.#options;
    const map = this.#map;
    if (map === undefined) {
      for (const key of keys) this.#refused.add(key);
      this.#forgetRemovals();
      return false;
    }
    // These come first, because the registry describes only the version of the file without them.
    const earlier = this.#refused.size > retriedMax ? [] : [...this.#refused].filter((key) => !keys.includes(key));
    const results = await Promise.allSettled([...earlier, ...keys].map((key) => this.#saveOne(map, key)));
    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    if (failures.length > 0) files.failed(name, 'write', failures[0], () => void this.#saveAll());
    else if (this.#refused.size === 0) files.worked(name);
    const isSaved = results.slice(earlier.length).every(({ status }) => status === 'fulfilled');
    if (isSaved && this.#refused.size > 0) void this.onUnsaved();
    return isSaved;
  }

  async #saveOne(map: DurableMap, key: string): Promise<void> {
    if (!this.#pending.has(key)) return;
    const value = this.#pending.get(key);
    // An equal value is news if the last process, or this one, has removed it in vain.
    const isNews = this.#changed !== undefined || this.#refused.has(key);
    try {
      await map.set(key, value, { isNews });
    } catch (error) {
      this.#refused.add(key);
      throw error;
    }
    if (!this.#pending.has(key) || this.#pending.get(key) !== value) return;
    this.#pending.delete(key);
    if (this.#refused.delete(key)) void this.onUnsaved();
  }

  #forgetRemovals(): void {
    if (this.#refused.size <= removalsMax) return;
    for (const key of this.#refused) {
      if (this.#refused.size <= removalsMax) return;
      if (this.#pending.get(key) !== undefined) continue;
      this.#refused.delete(key);
      this.#pending.delete(key);
    }
  }
}

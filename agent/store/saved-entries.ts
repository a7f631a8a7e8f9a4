// The entries of registrations.log, also while it cannot be read or written. Changes then stay in
// memory and are saved as soon as the disk allows it. A file that cannot be read is left alone: its
// entries are added once somebody has corrected its owner. `unsaved` is for the next agent, which
// would otherwise believe an old file.

import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { UnsavedChanges, UnsavedState } from '../../registry/records/nodes/agent-memory.ts';
import type { DataFiles } from './data-files.ts';
import { moveServiceFiles } from './migrations.ts';
import { entryKey, type RegistrationStore, registrationsFile } from './registration-store.ts';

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
  readonly clock: Clock;
  readonly random: Random;
  /** That of the data directory (data-home.ts). */
  readonly home?: string;
  /** The address that version 0.1 stored in every registration without one. */
  readonly address01?: string;
}

/** The latest change of an entry, for as long as the disk does not have it. */
interface Change {
  readonly text: string | undefined;
  /** `recovered`: an entry in the file would replace it, if that could be read. */
  readonly state: UnsavedState;
  /** The disk has refused it, or the change before it. */
  isRefused: boolean;
}

const declinedMax = 10_000;

export class SavedEntries implements RegistrationStore {
  onChange: () => void = () => {};
  onUnsaved: () => Promise<void> = async () => {};
  readonly #options: SavedEntriesOptions;
  /** Undefined while the file cannot be read. */
  #map: DurableMap | undefined;
  /** The version of the file that was read. */
  #readVersion = '';
  readonly #changes = new Map<string, Change>();
  /** Clients have removed these while the file lacked them, so the registry must not bring them back. */
  readonly #declined = new Set<string>();
  #refusedCount = 0;
  /** Until `recall`: the keys that have changed since the start. */
  #early: Set<string> | undefined = new Set();
  /** After it: the keys of which the registry has a newer version than the file. */
  #outdated = new Set<string>();
  #moveProblems: readonly string[] = [];
  readonly #checks: Timer;

  private constructor(options: SavedEntriesOptions) {
    this.#options = options;
    this.#checks = options.clock.every(checkEveryMs, () => void this.#map?.check());
  }

  static async open(options: SavedEntriesOptions): Promise<SavedEntries> {
    const { address01, files } = options;
    const entries = new SavedEntries(options);
    await entries.#read();
    const save = (id: string, fields: unknown): Promise<boolean> => entries.set(entryKey('service', id), fields);
    entries.#moveProblems = await moveServiceFiles({ dataDir: files.directory, disk: files.disk, address01, save });
    return entries;
  }

  all(): ReadonlyMap<string, string> {
    const all = new Map(this.#map?.entries);
    for (const [key, { text }] of this.#changes) {
      if (text === undefined) all.delete(key);
      else all.set(key, text);
    }
    return all;
  }

  get problems(): readonly string[] {
    const damaged = this.#map?.damagedLines ?? [];
    return [
      ...damaged.map((line) => `${registrationsFile}:${line}: is damaged; the change in it is lost`),
      ...this.#moveProblems,
    ];
  }

  /** If the file cannot be written now, most likely the last agent could not write it either. */
  mayLack(hadAgent: boolean): boolean {
    const map = this.#map;
    if (map === undefined || map.openError !== undefined) return true;
    return map.isCut || map.damagedLines.length > 0 || (map.isNew && hadAgent);
  }

  get unsaved(): UnsavedChanges | undefined {
    // The next agent sees the statuses of checks in the registry, or the process reports again.
    const refused = this.#refused().filter(([key]) => !key.startsWith(entryKey('report', '')));
    if (refused.length === 0) return undefined;
    const entries = Object.fromEntries(refused.map(([key, { state }]) => [key, state]));
    return { version: this.#map?.version ?? '', home: this.#options.home ?? '', entries };
  }

  isUnsaved(key: string): boolean {
    return this.#changes.get(key)?.isRefused ?? false;
  }

  async set(key: string, value: unknown): Promise<boolean> {
    if (value !== undefined) return this.#change(key, JSON.stringify(value), 'changed');
    const isKnown = this.#map === undefined || this.#map.entries.has(key) || this.#changes.has(key);
    if (!isKnown && this.#declined.size < declinedMax) this.#declined.add(key);
    return !isKnown || this.#change(key, undefined, 'removed');
  }

  recover(key: string, text: string): boolean {
    const isOutdated = this.#outdated.has(key);
    const isKnown = this.#map?.entries.has(key) || this.#map?.hasRemoved(key) || this.#changes.has(key);
    if ((isKnown && !isOutdated) || this.#declined.has(key)) return false;
    void this.#change(key, text, this.#map === undefined && !isOutdated ? 'recovered' : 'changed');
    // The registry must go on saying that the file lacks it, until the write has ended.
    if (isOutdated) this.#refuse(key);
    return true;
  }

  async withdraw(key: string): Promise<boolean> {
    if (this.#map !== undefined) return this.set(key, undefined);
    // A client's removal is meant for the file's entry too.
    if (this.#changes.get(key)?.state !== 'removed') this.#forget(key);
    await this.onUnsaved();
    return true;
  }

  async recall(last: UnsavedChanges | undefined): Promise<ReadonlySet<string>> {
    const early = this.#early;
    this.#early = undefined;
    const isValid = last !== undefined && this.#isSameFile(last);
    const entries = Object.entries(isValid ? last.entries : {}).filter(([key]) => !early?.has(key));
    const keysIn = (wanted: UnsavedState): string[] => entries.flatMap(([key, it]) => (it === wanted ? key : []));
    const removed = keysIn('removed');
    this.#outdated = new Set(keysIn('changed'));
    await Promise.all(removed.map((key) => this.set(key, undefined)));
    if (removed.length > 0) this.onChange();
    return new Set([...this.#outdated, ...keysIn('recovered')]);
  }

  async close(): Promise<void> {
    this.#checks.cancel();
    await this.#map?.close();
  }

  async #change(key: string, text: string | undefined, state: UnsavedState): Promise<boolean> {
    const { clock, files } = this.#options;
    this.#early?.add(key);
    this.#outdated.delete(key);
    this.#changes.set(key, { text, state, isRefused: this.isUnsaved(key) });
    const isSaved = await withDeadline(clock, patienceMs, this.#save([key]), () => {
      files.failed(registrationsFile, 'write', 'the disk does not answer');
      this.#refuse(key);
      return false;
    });
    if (!isSaved) await this.onUnsaved();
    return isSaved;
  }

  #isSameFile({ home, version }: UnsavedChanges): boolean {
    const canCompare = version !== '' && this.#map !== undefined;
    return canCompare ? version === this.#readVersion : home !== '' && home === this.#options.home;
  }

  async #read(): Promise<void> {
    const { files, random } = this.#options;
    try {
      this.#map = await DurableMap.open({ path: files.pathOf(registrationsFile), disk: files.disk, random });
    } catch (error) {
      files.failed(registrationsFile, 'read', error, () => this.#read());
      return;
    }
    const map = this.#map;
    this.#readVersion = map.version;
    for (const [key, change] of this.#changes) {
      if (change.state !== 'recovered') continue;
      if (map.entries.has(key) || map.hasRemoved(key)) this.#forget(key);
      else this.#changes.set(key, { ...change, state: 'changed' });
    }
    // At once, because `withdraw` no longer spares the entries of the file.
    this.onChange();
    if (map.openError === undefined) await this.#saveAll();
    else files.failed(registrationsFile, 'write', map.openError, () => this.#saveAll());
  }

  #saveAll(): Promise<boolean> {
    return this.#save([...this.#changes.keys()]);
  }

  /** Resolves with whether these keys are saved. */
  async #save(keys: readonly string[]): Promise<boolean> {
    const { files } = this.#options;
    const map = this.#map;
    if (map === undefined) {
      for (const key of keys) this.#refuse(key);
      this.#forgetRemovals();
      return false;
    }
    // These come first, because the registry describes only the version of the file without them.
    const retried = this.#refusedCount > retriedMax ? [] : this.#refused();
    const earlier = retried.flatMap(([key]) => (keys.includes(key) ? [] : key));
    const results = await Promise.allSettled([...earlier, ...keys].map((key) => this.#saveOne(map, key)));
    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    if (failures.length > 0) files.failed(registrationsFile, 'write', failures[0], () => this.#saveAll());
    else if (this.#refusedCount === 0) files.worked(registrationsFile);
    const isSaved = results.slice(earlier.length).every(({ status }) => status === 'fulfilled');
    if (isSaved && this.#refusedCount > 0) void this.onUnsaved();
    return isSaved;
  }

  async #saveOne(map: DurableMap, key: string): Promise<void> {
    const change = this.#changes.get(key);
    if (change === undefined) return;
    // An equal value is news if the last process, or this one, has removed it in vain.
    const isNews = this.#early !== undefined || change.isRefused;
    try {
      await map.set(key, change.text, { isNews });
    } catch (error) {
      this.#refuse(key);
      throw error;
    }
    if (this.#changes.get(key) !== change) return;
    this.#forget(key);
    if (change.isRefused) void this.onUnsaved();
  }

  #refused(): (readonly [string, Change])[] {
    return this.#refusedCount === 0 ? [] : [...this.#changes].filter(([, { isRefused }]) => isRefused);
  }

  #refuse(key: string): void {
    const change = this.#changes.get(key);
    if (change === undefined || change.isRefused) return;
    change.isRefused = true;
    this.#refusedCount++;
  }

  #forget(key: string): void {
    if (this.isUnsaved(key)) this.#refusedCount--;
    this.#changes.delete(key);
  }

  #forgetRemovals(): void {
    for (const [key, { state }] of this.#changes) {
      if (this.#refusedCount <= removalsMax) return;
      if (state === 'removed') this.#forget(key);
    }
  }
}

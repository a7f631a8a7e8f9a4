// A map of texts that survives a power loss. Changes are appended to one file, and all
// that arrive while the disk is busy are written together, so a hundred clients at once cost little
// more than one.
//
// Each line is a change: a checksum, a number that only grows, and JSON: `["key", "value"]`, or
// `["key"]` for a removal.
//
//     9f1b0c2a 17 ["service web-1","{\"service\":\"web\"}"]
//
// The file grows in steps and ends with zeros, because a write within its length needs no second
// write for the new length. After a crash, the end may have parts of changes that were never
// acknowledged; their checksums or numbers are wrong, so they are ignored.
//
// Two processes may have the file for a while, as when a container is replaced by a new one, and
// somebody may delete it. So each write first looks whether the file is still as this process left
// it, and otherwise combines both. The last change identifies the contents, because the numbers of
// a new file start at random.

import { crc32 } from 'node:zlib';
import * as v from 'valibot';
import { parseJson } from '../json-in.ts';
import type { Random } from '../random.ts';
import type { Disk, DiskFile } from './disk.ts';

/** The file grows by this many bytes. */
const growthBytes = 256 * 1024;
/** Space that only removals may use when the disk is full. */
const reserveBytes = 64 * 1024;
/** The file is rewritten without old changes once it is this many times as long as after that. */
const garbageFactor = 4;
/** Removals matter while lost entries are recovered, which is soon after the file was read. */
const removalsMax = 10_000;
const firstNumberMax = 2n ** 40n;
/** The version of an empty file. */
const noChanges = 'empty';
/** A line has eight digits, a space and a number before its JSON, and a line feed after it. */
const checksumChars = 8;
const lineFrameBytesMax = checksumChars + 20;

interface Change {
  readonly key: string;
  readonly value: string | undefined;
  readonly done: () => void;
  readonly failed: (error: unknown) => void;
}

export interface MapPlace {
  readonly path: string;
  readonly disk: Disk;
  readonly random: Random;
}

export class DurableMap {
  readonly #place: MapPlace;
  readonly #entries = new Map<string, string>();
  /** Keys whose last change in the file is a removal; at most `removalsMax` since it was read. */
  readonly #removed = new Set<string>();
  /** Numbers of the lines that could not be read although later ones could. */
  readonly damagedLines: readonly number[];
  /**
   * The file does not end as this class writes it, so its last changes may be missing: it was cut,
   * or the host lost power during a write.
   */
  readonly isCut: boolean;
  /** There was no file, or an empty one. */
  readonly isNew: boolean;
  /** Why nothing could be written at the start. */
  openError: unknown;
  #file: DiskFile | undefined;
  #changes: Change[] = [];
  /** Settles when nothing is left to write; undefined while that is so. */
  #writing: Promise<void> | undefined;
  /** The number of the last change. */
  #number = 0;
  /** The last change in the file: its checksum and number. */
  #version = noChanges;
  /** Length of the changes in the file, and of the file. */
  #length = 0;
  #allocated = 0;
  #rewriteAt = 0;
  /** A write has failed, so the file may have changes that are not in the map. */
  #isUncertain = false;

  private constructor(place: MapPlace, text: string) {
    this.#place = place;
    this.damagedLines = this.#read(text);
    this.isNew = text === '';
    this.isCut = !this.isNew && text[this.#length] !== '\0';
  }

  /** Creates the file if it does not exist. On a read-only disk, the map can be read. */
  static async open(place: MapPlace): Promise<DurableMap> {
    const text = await textOf(place);
    const map = new DurableMap(place, text);
    map.#allocated = text.length;
    try {
      if (text === '') await map.#rewrite();
      else await map.#openFile();
    } catch (error) {
      // The next change tries again.
      map.openError = error;
    }
    return map;
  }

  /** The entries of a file that another process may be writing. Changes nothing. */
  static async read(place: MapPlace): Promise<ReadonlyMap<string, string>> {
    return new DurableMap(place, await textOf(place)).entries;
  }

  get entries(): ReadonlyMap<string, string> {
    return this.#entries;
  }

  /** Identifies the contents of the file: another one after every change. */
  get version(): string {
    return this.#version;
  }

  /** Whether the file says that the key was removed. Otherwise, it may have lost it. */
  hasRemoved(key: string): boolean {
    return this.#removed.has(key);
  }

  /**
   * Resolves when the change is on disk; `undefined` removes the key. Rejects if it cannot be
   * written; then the old value stays. With `isNews`, an equal value is a change, too.
   */
  set(key: string, value: string | undefined, { isNews = false } = {}): Promise<void> {
    // Many clients register the same again and again.
    const isQuiet = this.#writing === undefined && !this.#isUncertain && !isNews;
    if (isQuiet && this.#entries.get(key) === value) return Promise.resolve();
    return new Promise((done, failed) => {
      this.#changes.push({ key, value, done, failed });
      this.#writing ??= this.#writeAll();
    });
  }

  /** Closes the file after all changes have settled. */
  async close(): Promise<void> {
    await this.#writing;
    await this.#file?.close();
    this.#file = undefined;
  }

  /** All changes of one turn share a write, and so do those that come while the disk is busy. */
  async #writeAll(): Promise<void> {
    await undefined;
    while (this.#changes.length > 0) {
      const changes = this.#changes;
      this.#changes = [];
      await this.#write(changes);
    }
    this.#writing = undefined;
  }

  async #write(changes: readonly Change[]): Promise<void> {
    let accepted = changes;
    try {
      await this.#keepUp();
      // The numbers of these changes must be greater than those of a rewritten file.
      const refusal = await this.#makeRoom(bytesOf(changes));
      if (refusal === undefined) {
        await this.#append(changes);
        return;
      }
      accepted = changes.filter(({ value }) => value === undefined);
      for (const { failed, value } of changes) if (value !== undefined) failed(refusal);
      if (this.#length + bytesOf(accepted) > this.#allocated) throw refusal;
      await this.#append(accepted);
    } catch (error) {
      for (const { failed } of accepted) failed(error);
    }
  }

  /** Makes sure that the file has everything, although other processes can change it, too. */
  check(): Promise<void> {
    this.#writing ??= this.#keepUp()
      // The next change tries again, and reports the error if it remains.
      .catch(() => {})
      .then(() => this.#writeAll());
    return this.#writing;
  }

  /**
   * Opens the file if that has failed: disks are remounted, and space is freed. Takes over what
   * others have written, and writes again what they have lost.
   */
  async #keepUp(): Promise<void> {
    if (this.#file !== undefined && (await this.#isUntouched())) return;
    await this.#file?.close();
    this.#file = undefined;
    const text = await textOf(this.#place);
    const before = new Map(this.#entries);
    this.#entries.clear();
    this.#removed.clear();
    this.#number = 0;
    this.#version = noChanges;
    this.#length = 0;
    this.#allocated = text.length;
    this.#read(text);
    const lost = [...before].filter(([key]) => !this.#entries.has(key) && !this.#removed.has(key));
    for (const [key, value] of lost) this.#apply(key, value);
    if (text === '' || lost.length > 0) await this.#rewrite();
    else await this.#openFile();
  }

  async #isUntouched(): Promise<boolean> {
    const inode = await this.#place.disk.inode(this.#place.path).catch(() => 0);
    const next = Buffer.alloc(1);
    await this.#file!.read(next, this.#length);
    return inode === this.#file!.inode && next[0] === 0;
  }

  async #append(changes: readonly Change[]): Promise<void> {
    const text = changes.map((change) => this.#line(change)).join('');
    const lines = Buffer.from(text);
    let written = 0;
    this.#isUncertain = true;
    // A write may end early on a full disk; the next one then says why.
    while (written < lines.length) written += await this.#file!.write(lines.subarray(written), this.#length + written);
    this.#isUncertain = false;
    this.#length += lines.length;
    this.#version = versionIn(text) ?? this.#version;
    for (const { key, value, done } of changes) {
      this.#apply(key, value);
      if (value !== undefined) this.#removed.delete(key);
      else if (this.#removed.size < removalsMax) this.#removed.add(key);
      done();
    }
  }

  /** Returns the reason if there is no room for `bytes` and the reserve. */
  async #makeRoom(bytes: number): Promise<unknown> {
    if (this.#length + bytes + reserveBytes <= this.#allocated) return undefined;
    try {
      if (this.#length >= this.#rewriteAt) await this.#rewrite();
      while (this.#length + bytes + reserveBytes > this.#allocated) {
        this.#allocated += await this.#file!.write(Buffer.alloc(growthBytes), this.#allocated);
      }
      return undefined;
    } catch (error) {
      return error;
    }
  }

  /** Replaces the file by one without old changes. */
  async #rewrite(): Promise<void> {
    const lines = [...this.#entries].map(([key, value]) => this.#line({ key, value })).join('');
    const length = Buffer.byteLength(lines);
    const allocated = length + reserveBytes + growthBytes;
    await this.#place.disk.replace(this.#place.path, lines + '\0'.repeat(allocated - length));
    await this.#file?.close();
    this.#version = versionIn(lines) ?? noChanges;
    this.#length = length;
    this.#allocated = allocated;
    await this.#openFile();
  }

  async #openFile(): Promise<void> {
    this.#file = undefined;
    this.#file = await this.#place.disk.open(this.#place.path);
    this.#rewriteAt = garbageFactor * Math.max(this.#length, growthBytes);
  }

  #line(change: Pick<Change, 'key' | 'value'>): string {
    this.#number = (this.#number || Number(this.#place.random.bits64() % firstNumberMax)) + 1;
    const content = `${this.#number} ${jsonOf(change)}`;
    return `${checksum(content)} ${content}\n`;
  }

  #apply(key: string, value: string | undefined): void {
    if (value === undefined) this.#entries.delete(key);
    else this.#entries.set(key, value);
  }

  /** `text` has one character for each byte. Returns the numbers of damaged lines, from 1. */
  #read(text: string): readonly number[] {
    const damaged: number[] = [];
    const doubtful: number[] = [];
    let start = 0;
    for (let line = 1; ; line++) {
      const end = text.indexOf('\n', start);
      if (end === -1) return damaged;
      const change = parseLine(Buffer.from(text.slice(start, end), 'latin1').toString());
      start = end + 1;
      if (change === undefined || change.number <= this.#number) {
        doubtful.push(line);
        continue;
      }
      damaged.push(...doubtful.splice(0));
      this.#number = change.number;
      this.#version = change.version;
      this.#length = start;
      this.#apply(change.key, change.value);
      if (change.value === undefined) this.#removed.add(change.key);
      else this.#removed.delete(change.key);
    }
  }
}

/** One character for each byte; empty if there is no file. */
async function textOf({ disk, path }: MapPlace): Promise<string> {
  try {
    return (await disk.read(path)).toString('latin1');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

/** At most this many. */
function bytesOf(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + lineFrameBytesMax + Buffer.byteLength(jsonOf(change)), 0);
}

function jsonOf({ key, value }: Pick<Change, 'key' | 'value'>): string {
  return JSON.stringify(value === undefined ? [key] : [key, value]);
}

/** The checksum and the number of the last of these lines. */
function versionIn(lines: string): string | undefined {
  const start = lines.lastIndexOf('\n', lines.length - 2) + 1;
  return lines === '' ? undefined : lines.slice(start, lines.indexOf(' ', start + checksumChars + 1));
}

function checksum(text: string): string {
  return crc32(text).toString(16).padStart(8, '0');
}

/** A key with its value, or alone for a deletion. */
const change = v.tuple([v.string(), v.optional(v.string())]);

function parseLine(line: string) {
  const [, sum, content = '', number, json = ''] = /^([0-9a-f]{8}) ((\d+) (.*))$/s.exec(line) ?? [];
  if (sum !== checksum(content)) return undefined;
  const [key, value] = parseJson(change, json);
  return { version: `${sum} ${number}`, number: Number(number), key, value };
}

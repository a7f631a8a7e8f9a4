// The disk of a host: files in memory. An operation takes effect after a while and is answered a
// while later, so a process can end in between. A power loss tears the write that is under way.

import { basename, dirname } from 'node:path';
import type { Disk, DiskFile } from '../../../common/runtime/disk/disk.ts';
import type { Random } from '../../../common/runtime/random.ts';
import type { SimProcess } from '../process.ts';
import type { Timeline } from '../timeline.ts';

const delayMsMax = 4;
const errorCodes = { full: 'ENOSPC', readOnly: 'EROFS', unreadable: 'EIO' } as const;

/** A full disk still takes writes within the length of a file. */
export type DiskState = 'sound' | keyof typeof errorCodes;

interface StoredFile {
  readonly inode: number;
  bytes: Buffer;
}

export class SimDisk {
  state: DiskState = 'sound';
  /** It has never been damaged, or refused anything. */
  isFaultless = true;
  readonly #timeline: Timeline;
  readonly #random: Random;
  readonly #files = new Map<string, StoredFile>();
  /** Each does a part of a write that has not taken effect yet. */
  readonly #tears = new Set<() => void>();
  #inodes = 0;
  #boots = 0;
  #bootMs = 0;

  constructor(timeline: Timeline, random: Random) {
    this.#timeline = timeline;
    this.#random = random;
  }

  /** The disk as one process uses it. */
  of(process: SimProcess): Disk {
    this.#tears.clear();
    const run = <T>(refusing: readonly DiskState[], work: () => T) => this.#run(process, refusing, work);
    return {
      read: (path) => run([], () => Buffer.from(this.#file(path).bytes)),
      replace: (path, content) =>
        run(['full', 'readOnly'], () => {
          this.#files.set(path, { inode: ++this.#inodes, bytes: Buffer.from(content) });
        }),
      remove: (path) => run(['readOnly'], () => void this.#files.delete(path)),
      makeDirectory: async () => {},
      list: (directory) =>
        run([], () => [...this.#files.keys()].filter((path) => dirname(path) === directory).map((it) => basename(it))),
      inode: (path) => run([], () => this.#file(path).inode),
      open: (path) => run(['readOnly'], () => this.#open(process, this.#file(path))),
      home: async () => ({
        id: `boot-${this.#boots}`,
        uptimeMs: () => Math.round(this.#timeline.nowMs - this.#bootMs),
      }),
    };
  }

  losePower(): void {
    for (const tear of this.#tears) tear();
    this.#tears.clear();
    this.#boots++;
    this.#bootMs = this.#timeline.nowMs;
  }

  delete(path: string): void {
    this.#files.delete(path);
  }

  /** Deletes one of the files, cuts it, or changes a byte. Returns its name. */
  damage(): string {
    this.isFaultless = false;
    const random = this.#random;
    const paths = [...this.#files.keys()];
    const path = paths[random.below(paths.length)];
    if (path === undefined) return '';
    const file = this.#file(path);
    const zeros = file.bytes.indexOf(Buffer.alloc(16));
    const place = random.below(zeros === -1 ? file.bytes.length : zeros);
    const kind = random.below(3);
    if (kind === 0) this.#files.delete(path);
    else if (kind === 1) file.bytes = file.bytes.subarray(0, place);
    else file.bytes[place]! ^= 0x80;
    return basename(path);
  }

  /** A planted bug replaces this. */
  private write(file: StoredFile, bytes: Buffer, position: number): void {
    if (position + bytes.length > file.bytes.length) file.bytes = Buffer.concat([file.bytes], position + bytes.length);
    bytes.copy(file.bytes, position);
  }

  #open(process: SimProcess, file: StoredFile): DiskFile {
    return {
      inode: file.inode,
      read: (target, position) => this.#run(process, [], () => void file.bytes.subarray(position).copy(target)),
      write: (bytes, position) => {
        const tear = (): void => this.write(file, bytes.subarray(0, this.#random.below(bytes.length)), position);
        const grows = position + bytes.length > file.bytes.length;
        this.#tears.add(tear);
        return this.#run(process, grows ? ['full', 'readOnly'] : ['readOnly'], () => {
          this.write(file, bytes, position);
          return bytes.length;
        }).finally(() => this.#tears.delete(tear));
      },
      close: async () => {},
    };
  }

  #file(path: string): StoredFile {
    const file = this.#files.get(path);
    if (file === undefined) throw systemError('ENOENT');
    return file;
  }

  async #run<T>(process: SimProcess, refusing: readonly DiskState[], work: () => T): Promise<T> {
    const wait = () => new Promise<void>((resolve) => process.after(this.#random.next() * delayMsMax, resolve));
    await wait();
    const { state } = this;
    if (state === 'unreadable' || (state !== 'sound' && refusing.includes(state))) {
      this.isFaultless = false;
      throw systemError(errorCodes[state]);
    }
    const result = work();
    await wait();
    return result;
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: simulated`), { code });
}

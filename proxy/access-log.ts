// Adapter: the access log, one JSON line for each connection or request. Lines wait in memory while
// the file is being written, up to a limit; a slow disk costs lines, never a connection.

import { type FileHandle, open } from 'node:fs/promises';
import type { Logger } from '../common/log.ts';
import { printableLine } from '../common/printable-text.ts';
import { UsageError } from '../common/runtime/role.ts';

/** Beyond this, new lines are dropped and counted. */
const waitingCharsMax = 4 * 1024 * 1024;
/** Paths and client addresses are for the operator only. A file that exists keeps its mode. */
const fileMode = 0o600;

/** Values of undefined are omitted. */
export type AccessRecord = Readonly<Record<string, string | number | undefined>>;

export class AccessLog {
  readonly #path: string;
  readonly #log: Logger;
  /** Undefined for standard output. */
  #file: FileHandle | undefined;
  #waiting: string[] = [];
  #waitingChars = 0;
  #dropped = 0;
  #problem = '';
  #writing: Promise<void> | undefined;

  private constructor(path: string, file: FileHandle | undefined, log: Logger) {
    this.#path = path;
    this.#file = file;
    this.#log = log;
  }

  /** `path`: a file to append to, or `-` for standard output. Rejects with a UsageError. */
  static async open(path: string, log: Logger): Promise<AccessLog> {
    if (path === '-') return new AccessLog(path, undefined, log);
    const file = await open(path, 'a', fileMode).catch((error: Error) => {
      throw new UsageError(`--access-log ${path}: cannot be written: ${error.message}`);
    });
    return new AccessLog(path, file, log);
  }

  write(record: AccessRecord): void {
    const line = `${printableLine(JSON.stringify(record))}\n`;
    if (this.#waitingChars + line.length > waitingCharsMax) {
      if (this.#dropped++ === 0) this.#log.warn('the access log cannot be written fast enough: dropping lines');
      return;
    }
    this.#waiting.push(line);
    this.#waitingChars += line.length;
    this.#writing ??= this.#writeAll();
  }

  /** Opens the file again, because logrotate has renamed it. */
  async reopen(): Promise<void> {
    if (this.#file === undefined) return;
    const next = await open(this.#path, 'a', fileMode).catch((error: Error) => {
      this.#log.error('cannot reopen the access log; using the old file', { path: this.#path, error: error.message });
    });
    if (next === undefined) return;
    const before = this.#file;
    this.#file = next;
    await this.#writing;
    await before.close();
  }

  /** Writes the remaining lines. */
  async close(): Promise<void> {
    await this.#writing;
    await this.#file?.close();
    this.#file = undefined;
  }

  async #writeAll(): Promise<void> {
    // Lines of the same turn go together.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const text = this.#waiting.join('');
      this.#waiting = [];
      try {
        if (this.#file === undefined) await writeOut(text);
        else await this.#file.appendFile(text);
        this.#problem = '';
      } catch (error) {
        this.#failed(error as Error);
      }
      this.#waitingChars -= text.length;
    }
    if (this.#dropped > 0) this.#log.warn('the access log is written again', { droppedLines: this.#dropped });
    this.#dropped = 0;
    this.#writing = undefined;
  }

  /** The same problem, a full disk for example, is logged once. */
  #failed({ message }: Error): void {
    if (message !== this.#problem) this.#log.error('cannot write the access log', { path: this.#path, error: message });
    this.#problem = message;
  }
}

function writeOut(text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(text, (error) => (error ? reject(error) : resolve()));
  });
}

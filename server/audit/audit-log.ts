// Gathers the lines of the audit log and writes them together. If the disk cannot take them, calls
// go on: lines wait in memory, up to a limit, and the log itself tells how many were lost. What a
// line says is decided in audited-service.ts, and where it goes in audit-files.ts.

import { isUtf8 } from 'node:buffer';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Rate } from '../../common/runtime/limits/token-bucket.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Details } from './call-details.ts';

/** How long lines wait to be written with others. */
export const gatherMs = 100;
/** How long to wait before writing again what could not be written. */
export const retryMs = 1_000;
/** Limit for the lines in memory; further ones are lost. */
export const waitingBytesMax: number = 16 * 1024 * 1024;
/**
 * Lines are copied into buffers of this size, which are written as a whole. As strings that wait,
 * they kept the garbage collector busy for longer than it takes to make them.
 */
export const chunkBytes: number = 256 * 1024;

/** A disk that is nearly full can fail and recover every second. */
const lineRate: Rate = { burst: 4, perSecond: 0.05 };

export interface AuditDisk {
  /** Writes all of the lines, or rejects and leaves nothing of them in the file. */
  append(lines: Buffer): Promise<void>;
  close(): Promise<void>;
}

export interface AuditLogOptions {
  readonly disk: AuditDisk;
  readonly clock: Clock;
  readonly log: Logger;
}

export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #log: ThrottledLog;
  /** Full buffers, the oldest first, and the one that is being filled. */
  readonly #full: Buffer[] = [];
  #filling = Buffer.alloc(0);
  #filled = 0;
  /** Bytes in all of them. */
  #waitingBytes = 0;
  /** Lost since a line last found room. */
  #lostNow = 0;
  #isFailing = false;
  /** The first field of a line; entries of the same millisecond share it. */
  #timeMs = Number.NaN;
  #time = '';
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;
  /** Numbers since the start, for metrics. */
  readonly counts = { entries: 0, lost: 0 };

  constructor(options: AuditLogOptions) {
    this.#options = options;
    this.#log = new ThrottledLog(options.log, options.clock, lineRate);
  }

  add(fields: Details): void {
    const line = this.#line(fields);
    if (this.#waitingBytes + line.length > waitingBytesMax) {
      if (this.#lostNow === 0) {
        this.#log.warn('audit log: too many entries wait for the disk, further ones are lost', {});
      }
      this.#lostNow++;
      this.counts.lost++;
      return;
    }
    if (this.#lostNow > 0) {
      this.#push(this.#line({ lostEntries: this.#lostNow }));
      this.#lostNow = 0;
    }
    this.counts.entries++;
    this.#push(line);
    this.#writeAfter(gatherMs);
  }

  /** Writes what waits, if the disk takes it. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.#writing;
    this.#timer?.cancel();
    if (this.#lostNow > 0) this.#push(this.#line({ lostEntries: this.#lostNow }));
    await this.#write();
    const { disk, log } = this.#options;
    if (this.#waitingBytes > 0) log.error('audit log: the last entries could not be written and are lost');
    await disk.close();
  }

  #line(fields: Details): string {
    const nowMs = this.#options.clock.wallMs();
    if (nowMs !== this.#timeMs) {
      this.#timeMs = nowMs;
      this.#time = `"time":"${new Date(nowMs).toISOString()}"`;
    }
    return `${auditLine(fields, this.#time)}\n`;
  }

  /** A line is ASCII: a byte for each character. */
  #push(line: string): void {
    if (this.#filled + line.length > this.#filling.length) {
      this.#seal();
      this.#filling = Buffer.allocUnsafe(Math.max(chunkBytes, line.length));
    }
    this.#filled += this.#filling.write(line, this.#filled, 'latin1');
    this.#waitingBytes += line.length;
  }

  #seal(): void {
    if (this.#filled > 0) this.#full.push(this.#filling.subarray(0, this.#filled));
    this.#filling = Buffer.alloc(0);
    this.#filled = 0;
  }

  #writeAfter(delayMs: number): void {
    if (this.#timer !== undefined || this.#writing !== undefined) return;
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = undefined;
      this.#writing = this.#write().then(() => {
        this.#writing = undefined;
        if (this.#waitingBytes > 0) this.#writeAfter(this.#isFailing ? retryMs : gatherMs);
      });
    });
  }

  /** Never rejects. Returns when nothing waits any more, or when the disk refuses. */
  async #write(): Promise<void> {
    const { disk } = this.#options;
    for (;;) {
      if (this.#full.length === 0) this.#seal();
      const [lines] = this.#full;
      if (lines === undefined) return;
      try {
        await disk.append(lines);
      } catch (error) {
        // Once, not at each attempt: the disk may stay full for days.
        if (!this.#isFailing) {
          this.#log.warn('audit log: cannot be written, trying again', { error: (error as Error).message });
        }
        this.#isFailing = true;
        return;
      }
      this.#full.shift();
      this.#waitingBytes -= lines.length;
      if (this.#isFailing) this.#log.warn('audit log: is written again', { lost: this.counts.lost });
      this.#isFailing = false;
    }
  }
}

/** A longer name is cut. */
export const nameBytesMax = 1024;

/** Printable ASCII without quotes and backslashes. */
const needsNoEscape = /^[ !#-[\]-~]*$/;

/**
 * One line of the audit log. Clients choose the names of keys, so everything except printable ASCII is escaped: a name
 * cannot end the line, control a terminal, or change the direction of its text.
 *
 * Every write has a line, and JSON.stringify with a pass over its result took as long as a third of the write. So
 * names that need no escapes, which is nearly all, are copied as they are.
 *
 * A line without its end. Fields that are undefined are left out. Their names are our own. `first` is the JSON of
 * further fields.
 */
export function auditLine(fields: Details, first = ''): string {
  let text = `{${first}`;
  let separator = first === '' ? '"' : ',"';
  for (const name in fields) {
    const value = fields[name];
    if (value === undefined) continue;
    text += separator + name;
    text += '":';
    text += json(value);
    separator = ',"';
  }
  return `${text}}`;
}

function json(value: unknown): string {
  if (typeof value === 'string') return textJson(value);
  if (typeof value !== 'object' || value === null) return String(value);
  if (Buffer.isBuffer(value)) return nameJson(value);
  return Array.isArray(value) ? `[${value.map(json).join()}]` : auditLine(value as Details);
}

function textJson(text: string): string {
  if (text.length > nameBytesMax) return textJson(`${text.slice(0, nameBytesMax - 1)}…`);
  if (needsNoEscape.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(/[^ -~]/g, escaped);
}

function escaped(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Text if the bytes are UTF-8, otherwise base64, so that two names never look the same. */
function nameJson(bytes: Buffer): string {
  if (bytes.length > nameBytesMax) {
    return `{"base64":"${bytes.toString('base64', 0, nameBytesMax)}","bytes":${bytes.length}}`;
  }
  const text = bytes.toString('latin1');
  if (needsNoEscape.test(text)) return `"${text}"`;
  return isUtf8(bytes) ? textJson(bytes.toString()) : `{"base64":"${bytes.toString('base64')}"}`;
}

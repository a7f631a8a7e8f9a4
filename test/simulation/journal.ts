// Records events as lines: a hash over all of them (equal seeds give equal hashes) and the last
// few, which are shown after a failure. It also has the run's counts of excuses.

import { createHash } from 'node:crypto';
import type { LogFields, Logger } from '../../common/log.ts';
import { ExcuseCounts } from './excuse-counts.ts';

export class Journal {
  readonly excuses = new ExcuseCounts();
  private readonly hash = createHash('sha256');
  private readonly kept: string[] = [];
  private readonly nowMs: () => number;
  private readonly keptMax: number;

  constructor(nowMs: () => number, keptMax = 50) {
    this.keptMax = keptMax;
    this.nowMs = nowMs;
  }

  /** An event that is worth showing. */
  note(line: string): void {
    const timed = `${this.nowMs().toFixed(3)} ${line}`;
    this.hash.update(timed);
    if (this.kept.push(timed) > this.keptMax) this.kept.shift();
  }

  /** An event that is too frequent to be shown. */
  count(line: string): void {
    this.hash.update(`${this.nowMs()} ${line}`);
  }

  get last(): readonly string[] {
    return this.kept;
  }

  digest(): string {
    return this.hash.copy().digest('hex').slice(0, 16);
  }
}

/** Log lines are events of the simulation. */
export class JournalLogger implements Logger {
  private readonly journal: Journal;
  private readonly name: string;

  constructor(journal: Journal, name: string) {
    this.journal = journal;
    this.name = name;
  }

  error(message: string, fields?: LogFields): void {
    this.line('error', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.line('warn', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.line('info', message, fields);
  }

  debug(): void {}

  child(): Logger {
    return this;
  }

  private line(level: string, message: string, fields: LogFields = {}): void {
    const details = Object.entries(fields).map(([name, value]) => ` ${name}=${value}`);
    this.journal.note(`${this.name} ${level}: ${message}${details.join('')}`);
  }
}

/** A rule was broken. */
export class Breach extends Error {
  override readonly name = 'Breach';
}

export function demand(condition: boolean, what: () => string): asserts condition {
  if (!condition) throw new Breach(what());
}

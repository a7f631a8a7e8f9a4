// Gives the lines of this process's log to those who follow it, also below the level of its outputs. A line
// that nobody wants costs one comparison. Followers print fields in the same way as the log.

import type { LogFields, LogLevel } from './log.ts';
import { printableLine } from './printable-text.ts';

export interface LogLine {
  /** ISO 8601. */
  readonly time: string;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

const ranks: Readonly<Record<LogLevel, number>> = { error: 0, warn: 1, info: 2, debug: 3 };

export class LogFeed {
  readonly #followers = new Map<(line: LogLine) => void, number>();
  #rankMax = -1;

  wants(level: LogLevel): boolean {
    return ranks[level] <= this.#rankMax;
  }

  add(line: LogLine): void {
    for (const [follower, rank] of this.#followers) if (ranks[line.level] <= rank) follower(line);
  }

  /** `follower` gets the lines of this level and the more severe ones, and must not log. Returns a function that ends it. */
  follow(level: LogLevel, follower: (line: LogLine) => void): () => void {
    this.#followers.set(follower, ranks[level]);
    this.#rankMax = Math.max(...this.#followers.values());
    return () => {
      this.#followers.delete(follower);
      this.#rankMax = Math.max(-1, ...this.#followers.values());
    };
  }
}

/** ` name=value` for each field. */
export function fieldsText(fields: LogFields): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` ${name}=${quoteIfNeeded(String(value))}`)
    .join('');
}

export function lineJson(fields: LogFields): string {
  return printableLine(
    JSON.stringify(fields, (_, value: unknown) => (typeof value === 'bigint' ? value.toString() : value)),
  );
}

function quoteIfNeeded(text: string): string {
  return text !== '' && !/[\s"=]/.test(text) && printableLine(text) === text
    ? text
    : printableLine(JSON.stringify(text));
}

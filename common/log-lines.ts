// Turns the calls of a Logger into lines: it adds the time and the fields of parents, and removes the
// secrets of URLs. winston-log.ts gives the lines of roles their format and their outputs.

import type { LogFields, Logger, LogLevel } from './log.ts';
import { fieldsText, type LogFeed, type LogLine } from './log-feed.ts';
import { printableLine } from './printable-text.ts';
import type { Clock } from './runtime/clock.ts';
import { maskUrls } from './runtime/mask-urls.ts';

export interface LineOutput {
  readonly clock: Clock;
  readonly wants: (level: LogLevel) => boolean;
  readonly write: (line: LogLine) => void;
  readonly feed?: LogFeed | undefined;
}

export function lineLogger(output: LineOutput, bound: LogFields = {}): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) => {
    const [isWritten, isFollowed] = [output.wants(level), output.feed?.wants(level) === true];
    if (!isWritten && !isFollowed) return;
    const pairs = Object.entries({ ...bound, ...fields });
    const masked = pairs.map(([name, value]) => [name, typeof value === 'string' ? maskUrls(value) : value]);
    const time = new Date(output.clock.wallMs()).toISOString();
    const line = { time, level, message: maskUrls(message), fields: Object.fromEntries(masked) };
    if (isFollowed) output.feed?.add(line);
    if (isWritten) output.write(line);
  };
  return {
    error: at('error'),
    warn: at('warn'),
    info: at('info'),
    debug: at('debug'),
    child: (fields) => lineLogger(output, { ...bound, ...fields }),
  };
}

/** `time LEVEL message key=value` */
export function textLine({ time, level, message, fields }: LogLine): string {
  return `${time} ${level.toUpperCase().padEnd(5)} ${printableLine(message)}${fieldsText(fields)}`;
}

/** The default log of a role, for the small processes that have no logging options. winston would take a tenth of their memory. */
export function stderrLogger(clock: Clock): Logger {
  const write = (line: LogLine): void => void process.stderr.write(`${textLine(line)}\n`);
  return lineLogger({ clock, wants: (level) => level !== 'debug', write });
}

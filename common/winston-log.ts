// Implements Logger with winston: lines of text (`time LEVEL message key=value`) or JSON objects
// with the field names of etcd's logs (level, ts, msg). bin/ creates it from the logging options;
// all other code takes a Logger.

import { openSync, writeSync } from 'node:fs';
import { Writable } from 'node:stream';
import winston from 'winston';
import type { Logger } from './log.ts';
import { type LogFeed, type LogLine, lineJson } from './log-feed.ts';
import { lineLogger, textLine } from './log-lines.ts';
import type { Clock } from './runtime/clock.ts';
import { messageOf } from './runtime/error-text.ts';
import { UsageError } from './runtime/role.ts';

export interface LogOptions {
  /** etcd's names for levels; `panic` and `fatal` mean `error` here. */
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';
  readonly format: 'text' | 'json' | 'console';
  /** `default`, `stderr`, `stdout`, or paths of files to append to. */
  readonly outputs: readonly string[];
  readonly clock: Clock;
  readonly feed?: LogFeed | undefined;
}

/** Throws a UsageError if an output cannot be written. */
export function createLogger(options: LogOptions): Logger {
  const format = options.format === 'json' ? jsonLine : textLine;
  const logger = winston.createLogger({
    level: options.level === 'panic' || options.level === 'fatal' ? 'error' : options.level,
    levels: { error: 0, warn: 1, info: 2, debug: 3 },
    format: winston.format.printf(({ line }) => format(line as LogLine)),
    transports: transports(options.outputs),
  });
  return lineLogger({
    ...options,
    wants: (level) => logger.isLevelEnabled(level),
    write: (line) => logger.log(line.level, { message: line.message, line }),
  });
}

/** etcd's names for stderr. systemd takes it to the journal. */
const namesOfStderr: readonly string[] = ['default', 'systemd/journal'];

function transports(outputs: readonly string[]): winston.transport[] {
  const unique = new Set(outputs.map((output) => (namesOfStderr.includes(output) ? 'stderr' : output)));
  if (unique.size === 0) unique.add('stderr');
  return [...unique].map((output) => {
    if (output === 'stdout') return new winston.transports.Console();
    if (output === 'stderr')
      return new winston.transports.Console({ stderrLevels: ['error', 'warn', 'info', 'debug'] });
    return new winston.transports.Stream({ stream: appendTo(output) });
  });
}

/**
 * A file that is written synchronously, so that no line is lost if the process ends right after. It
 * is opened immediately, so that a path that cannot be written is reported as a wrong setting.
 * Appending makes logrotate's copytruncate work.
 */
function appendTo(path: string): Writable {
  let file: number;
  try {
    file = openSync(path, 'a');
  } catch (error) {
    const reason = messageOf(error);
    throw new UsageError(`--log-outputs: cannot write ${path}: ${reason}`);
  }
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      try {
        writeSync(file, chunk);
      } catch {
        // A full disk must not stop a role because of its log.
      }
      done();
    },
  });
}

function jsonLine({ time, level, message, fields }: LogLine): string {
  return lineJson({ level, ts: time, msg: message, ...fields });
}

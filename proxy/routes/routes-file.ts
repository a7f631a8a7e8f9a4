// Adapter: the routes file (--routes-file). It is read at the start, on SIGHUP, and when it has
// changed, which is checked once a second: that works for editors, symbolic links (Kubernetes) and
// network file systems alike. An invalid file changes nothing, and neither does one that is still
// being written: a change counts when two checks have found the same content, and an empty file
// only on SIGHUP.

import { stat } from 'node:fs/promises';
import { readUserTextLater } from '../../common/files/user-file.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { parseRoutesFile } from './parse-routes.ts';
import type { Route } from './route.ts';

const checkMs = 1_000;
const bytesMax = 1024 * 1024;

export interface RoutesFileOptions {
  readonly path: string;
  /** Routes from --route, which the file cannot replace. */
  readonly fixed: readonly Route[];
  /** Receives the routes of a changed file. */
  readonly onRoutes: (routes: readonly Route[]) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class RoutesFile {
  readonly #options: RoutesFileOptions;
  /** The routes that the file had at the start. */
  readonly initial: readonly Route[];
  #fingerprint: string;
  /** Content that the last check has found, and that may still be incomplete. */
  #unsettled: string | undefined;
  #timer: Timer | undefined;
  #problem = '';
  #reading: Promise<void> = Promise.resolve();

  private constructor(options: RoutesFileOptions, { routes, fingerprint }: Content) {
    this.#options = options;
    this.initial = routes;
    this.#fingerprint = fingerprint;
    this.#timer = options.clock.every(checkMs, () => void this.#read(false));
  }

  /** Rejects with a UsageError if the file cannot be read or is not valid. */
  static async open(options: RoutesFileOptions): Promise<RoutesFile> {
    const content = await readRoutes(options).catch((error: Error) => {
      throw new UsageError(`--routes-file ${options.path}: ${error.message}`);
    });
    return new RoutesFile(options, content);
  }

  /** Reads the file again, even if it has not changed. */
  reload(): Promise<void> {
    return this.#read(true);
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Reads one after the other, so that the newest content wins. */
  #read(force: boolean): Promise<void> {
    this.#reading = this.#reading.then(async () => {
      if (this.#timer !== undefined) await this.#readNow(force);
    });
    return this.#reading;
  }

  async #readNow(force: boolean): Promise<void> {
    const { path, onRoutes, log } = this.#options;
    try {
      const seen = await fingerprintOf(path);
      if (!force && seen === this.#fingerprint) return;
      const text = await readUserTextLater(path);
      if (!force && text !== this.#unsettled) {
        this.#unsettled = text;
        return;
      }
      this.#fingerprint = seen;
      this.#unsettled = undefined;
      if (text.trim() === '' && !force) {
        throw new Error('it is empty; to close all routes, send SIGHUP or leave a comment in it');
      }
      const routes = parse(text, this.#options);
      this.#problem = '';
      log.info('read the routes file', { path, routes: routes.length });
      await onRoutes(routes);
    } catch (error) {
      const problem = messageOf(error);
      if (force || problem !== this.#problem) {
        log.error('cannot use the routes file: keeping the current routes', { path, problem });
      }
      this.#problem = problem;
    }
  }
}

interface Content {
  readonly routes: readonly Route[];
  readonly fingerprint: string;
}

async function readRoutes(options: RoutesFileOptions): Promise<Content> {
  const fingerprint = await fingerprintOf(options.path);
  return { routes: parse(await readUserTextLater(options.path), options), fingerprint };
}

/** Throws an Error that says what is wrong. */
function parse(text: string, { fixed }: RoutesFileOptions): readonly Route[] {
  const parsed = parseRoutesFile(text, fixed);
  if ('problem' in parsed) throw new Error(parsed.problem);
  return parsed.routes;
}

/** Changes whenever the file is written or replaced. */
async function fingerprintOf(path: string): Promise<string> {
  const { ino, size, mtimeMs } = await stat(path);
  if (size > bytesMax) throw new Error(`larger than ${bytesMax} bytes`);
  return `${ino} ${size} ${mtimeMs}`;
}

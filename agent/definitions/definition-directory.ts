// Adapter: reads the definition directory and detects changes; definition-files.ts interprets the
// contents. Notifications alone are not sufficient, because network and overlay file systems lose
// them, so the directory is also checked every rescanMs; without a change, that costs one stat per
// file. If the directory disappears, only the log shows it; the services stay.

import { type FSWatcher, watch } from 'node:fs';
import { readdir, readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { FileProblem } from '../../common/files/file-problem.ts';
import { decodeSettings, readUserBytesLater } from '../../common/files/user-file.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError, UsageError } from '../../common/runtime/role.ts';
import { mentionedServices } from './consul-file.ts';
import type { FileContent } from './definition-files.ts';
import { definitionFileBytesMax, isDefinitionFile } from './parse-definitions.ts';
import { definitionLimits } from './service-definition.ts';
import { SettledFiles, settledMs } from './settled-files.ts';

/** How many files to read: one for each service. More is a mistake (a wrong directory). */
const filesMax = definitionLimits.services;
/** All files together, because they are kept in memory. */
const directoryBytesMax = 64 * 1024 * 1024;
/** How long to wait for further changes before reading, because editors write in several steps. */
const debounceMs = 100;
const rescanMs = 10_000;
/** How many other files are named as skipped. */
const skippedMax = 20;

export interface DefinitionDirectoryOptions {
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** Receives the whole directory by file name, at the start and whenever something has changed. */
  readonly onFiles: (files: ReadonlyMap<string, FileContent>) => void;
  /**
   * The files that an earlier agent read, if there is anything to keep: then the directory may be
   * missing at the start, and all its files count as unreadable.
   */
  readonly earlier?: Iterable<string>;
}

export interface DefinitionDirectory {
  /**
   * Reads everything again, even if nothing has changed, and takes it as complete. Resolves after
   * `onFiles` has run, or with the reason why the directory cannot be read.
   */
  reload(): Promise<string | undefined>;
  close(): void;
}

/**
 * Reads the directory once, then watches it. Without `earlier`, it throws a UsageError if the
 * directory does not exist, and a StartError if it cannot be read.
 */
export async function openDefinitionDirectory(options: DefinitionDirectoryOptions): Promise<DefinitionDirectory> {
  const { clock, directory, earlier, log, onFiles } = options;
  const first = await firstScan(directory).catch((error: unknown) => {
    if (earlier === undefined) throw error;
    log.error('cannot read the definition directory; keeping the services of the last agent', {
      directory,
      error: messageOf(error),
    });
    return unreadableDirectory(directory, earlier, messageOf(error));
  });
  const settled = new SettledFiles(clock, first.files);
  let { fingerprint, identity } = first;
  let closed = false;
  let failure: string | undefined;
  let debounce: Timer | undefined;
  let watcher: FSWatcher | undefined;
  let reading: Promise<void> = Promise.resolve();

  const scan = async (reason: ScanReason): Promise<void> => {
    if (closed) return;
    try {
      const seen = await listFiles(directory);
      if (seen.identity !== identity) {
        const isEmpty = ![...seen.marks.keys()].some(isDefinitionFile) && identity !== '';
        if (isEmpty && reason !== 'order') throw new Error('it is another directory now, and empty');
        identity = seen.identity;
        openWatcher();
      }
      if (reason === 'period' && seen.fingerprint === fingerprint && !settled.isWaiting) return;
      const files = await readFiles(directory, [...seen.marks.keys()]);
      fingerprint = seen.fingerprint;
      if (failure !== undefined) log.info('the definition directory is readable again', { directory });
      failure = undefined;
      if (closed) return;
      const next = reason === 'order' ? settled.accept(files) : settled.update(files, seen.marks);
      if (next !== undefined) onFiles(next);
      if (settled.isWaiting) lookIn(settledMs);
    } catch (error) {
      if (failure === undefined)
        log.error('cannot read the definition directory; keeping the current services', {
          directory,
          error: messageOf(error),
        });
      failure = `${directory}: cannot be read: ${messageOf(error)}`;
    }
  };
  // Runs one scan at a time. A change during a scan starts another one after it.
  const enqueue = (reason: ScanReason): Promise<void> => {
    reading = reading.then(() => scan(reason));
    return reading;
  };
  const lookIn = (delayMs: number): void => {
    debounce?.cancel();
    debounce = clock.after(delayMs, () => void enqueue('change'));
  };
  const openWatcher = (): void => {
    watcher?.close();
    watcher = watchDirectory(
      directory,
      log,
      () => lookIn(debounceMs),
      () => {
        watcher = undefined;
      },
    );
  };

  openWatcher();
  const rescan = clock.every(rescanMs, () => {
    if (watcher === undefined) openWatcher();
    void enqueue('period');
  });
  onFiles(first.files);
  return {
    reload: () => enqueue('order').then(() => failure),
    close() {
      closed = true;
      debounce?.cancel();
      rescan.cancel();
      watcher?.close();
    },
  };
}

/**
 * Returns undefined if the directory cannot be watched. Then, and after `lost`, only the rescan
 * detects changes.
 */
function watchDirectory(directory: string, log: Logger, noticed: () => void, lost: () => void): FSWatcher | undefined {
  const consequence = 'checking it periodically instead';
  try {
    const watcher = watch(directory, noticed);
    watcher.on('error', (error) => {
      log.warn(`the watch on the definition directory failed; ${consequence}`, { directory, error: messageOf(error) });
      watcher.close();
      lost();
    });
    return watcher;
  } catch (error) {
    log.warn(`cannot watch the definition directory; ${consequence}`, { directory, error: messageOf(error) });
    return undefined;
  }
}

/** A known change, a look from time to time, or a request to take the files as they are. */
type ScanReason = 'change' | 'period' | 'order';

interface DirectoryListing {
  /** By the name of the file; a mark changes whenever it is replaced or written. */
  readonly marks: ReadonlyMap<string, string>;
  /** Changes whenever a file is added, removed, replaced or written. */
  readonly fingerprint: string;
  /** Another one if the directory was replaced, mounted or unmounted. */
  readonly identity: string;
}

interface FirstScan extends Pick<DirectoryListing, 'fingerprint' | 'identity'> {
  readonly files: ReadonlyMap<string, FileContent>;
}

function unreadableDirectory(directory: string, names: Iterable<string>, error: string): FirstScan {
  const all = [...names].map((name) => [name, { error: 'cannot be read' }] as const);
  return { fingerprint: '', identity: '', files: new Map([[directory, { error }], ...all]) };
}

async function firstScan(directory: string): Promise<FirstScan> {
  try {
    const { marks, ...listing } = await listFiles(directory);
    return { ...listing, files: await readFiles(directory, [...marks.keys()]) };
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined;
    if (code === 'ENOENT') throw new UsageError(`--config-dir ${directory}: does not exist`);
    if (code === 'ENOTDIR') throw new UsageError(`--config-dir ${directory}: is not a directory`);
    throw new StartError(`--config-dir ${directory}: cannot be read: ${messageOf(error)}`);
  }
}

async function listFiles(directory: string): Promise<DirectoryListing> {
  // Hidden files belong to editors, to version control and to Kubernetes.
  const visible = (await readdir(directory)).filter((name) => !name.startsWith('.')).sort();
  const names = visible.filter(isDefinitionFile);
  const skipped = visible.filter((name) => !isDefinitionFile(name) && name !== 'lost+found').slice(0, skippedMax);
  if (names.length > filesMax) throw new Error(`${names.length} definition files, more than ${filesMax}`);
  const stamps = await Promise.all(
    names.map(async (name) => {
      // This is only a fingerprint; errors are reported when the file is read.
      const stats = await stat(join(directory, name)).catch(() => undefined);
      return [name, stats === undefined ? 'gone' : `${stats.ino} ${stats.size} ${stats.mtimeMs}`] as const;
    }),
  );
  const marks = [...stamps, ...skipped.map((name) => [name, 'skipped'] as const)];
  const { dev, ino } = await stat(directory);
  return { marks: new Map(marks), fingerprint: JSON.stringify(marks), identity: `${dev}:${ino}` };
}

/** What an agent would read now. Throws the system's error. */
export async function readDefinitionDirectory(directory: string): Promise<ReadonlyMap<string, FileContent>> {
  return readFiles(directory, [...(await listFiles(directory)).marks.keys()]);
}

async function readFiles(directory: string, names: readonly string[]): Promise<ReadonlyMap<string, FileContent>> {
  const files = new Map<string, FileContent>();
  let bytesLeft = directoryBytesMax;
  for (const name of names) {
    const content = await readDefinitionFile(join(directory, name), bytesLeft);
    if (content === undefined) continue;
    files.set(name, content);
    if ('text' in content) bytesLeft -= content.text.length;
  }
  return files;
}

/** Returns undefined if the file has been deleted in the meantime. */
export async function readDefinitionFile(
  path: string,
  bytesLeft = directoryBytesMax,
): Promise<FileContent | undefined> {
  if (!isDefinitionFile(path))
    return { error: 'only files named *.yaml, *.yml, *.json or *.hcl are read', isSkipped: true };
  let bytes: Buffer | undefined;
  try {
    const stats = await stat(path);
    if (!stats.isFile()) return { error: 'is not a file' };
    if (stats.size > definitionFileBytesMax) return { error: `is larger than ${definitionFileBytesMax} bytes` };
    if (stats.size > bytesLeft) return { error: `is too much: all files have more than ${directoryBytesMax} bytes` };
    bytes = await readUserBytesLater(path, definitionFileBytesMax);
    return { text: decodeSettings(bytes) };
  } catch (error) {
    if (error instanceof FileProblem) {
      const mentions = mentionedServices(bytes?.toString() ?? '');
      return { error: error.reason, mentions, ...(error.line === undefined ? {} : { line: error.line }) };
    }
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') {
      // A link may lead nowhere for a moment, while a deployment replaces its target.
      const target = await readlink(path).catch(() => undefined);
      return target === undefined ? undefined : { error: `is a link to ${target}, which does not exist` };
    }
    return { error: `cannot be read: ${messageOf(error)}` };
  }
}

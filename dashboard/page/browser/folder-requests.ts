// The requests for a whole folder: those that make its review, and the job that carries a review out.
// The job outlives its view, so that its result is never lost by a click.

import { type Signal, signal } from '@preact/signals';
import { type ChangeOutcome, nameBytesMax } from '../../../registry/kv/key-messages.ts';
import { entriesMax, type FolderKey, type Part } from '../../keys/folder-messages.ts';
import { utf8Text } from '../../keys/key-name.ts';
import { bytesText } from '../model/bytes-text.ts';
import { folderLimits, keysText, readExport } from '../model/export-file.ts';
import { type Answer, carryOut, deleteStep, exportStep, importStep, type Step } from '../model/folder-plan.ts';
import { bytesOfLatin1 } from '../model/key-content.ts';
import { entriesFolder, isWithin, keyId, nameBytes } from '../model/key-ids.ts';
import { refreshLists } from './key-lists.ts';
import { askInTime } from './key-requests.ts';
import { credentials, Declined, problemText, Refused } from './server.ts';
import { signIns } from './state.ts';

export type Wish =
  | { readonly verb: 'Export' | 'Delete' }
  /** `isRelative`: the name of the folder comes before each name of the file. */
  | { readonly verb: 'Import'; readonly file: File; readonly isRelative: boolean };

export interface Review {
  readonly steps: readonly Step[];
  /** The keys of an export are not all from one moment. */
  readonly isMixed?: boolean;
}

/** What an entry needs in a file, besides its name and value. */
const entryOverheadBytes = 70;

export async function review(folder: string, wish: Wish, signal: AbortSignal): Promise<Review> {
  if (wish.verb === 'Import') return { steps: await importSteps(folder, wish, signal) };
  const keys = await folderKeys(folder, wish.verb === 'Export', signal);
  if (wish.verb === 'Delete') return { steps: keys.map(deleteStep) };
  const versions = (all: readonly FolderKey[]): string => all.map(({ key, revision }) => `${key} ${revision}`).join();
  return { steps: keys.map(exportStep), isMixed: versions(keys) !== versions(await folderKeys(folder, false, signal)) };
}

async function folderKeys(folder: string, needsValues: boolean, signal: AbortSignal): Promise<readonly FolderKey[]> {
  const keys: FolderKey[] = [];
  for (let after: string | undefined = ''; after !== undefined;) {
    signal.throwIfAborted();
    const part: Part<FolderKey> = await askInTime(
      `data/keys/folder?prefix=${folder}&values=${needsValues}&after=${after}`,
    );
    addWithinLimits(keys, part.entries);
    after = part.next;
  }
  return keys;
}

function addWithinLimits(keys: FolderKey[], added: readonly FolderKey[]): void {
  const advice = 'Take one subfolder at a time, or use the command line.';
  if (keys.push(...added) > folderLimits.keys) {
    throw new Error(`This folder has more than ${keysText(folderLimits.keys)}. ${advice}`);
  }
  const bytes = keys.reduce((sum, { key, value = '' }) => sum + key.length + value.length + entryOverheadBytes, 0);
  if (bytes > folderLimits.fileBytes) {
    throw new Error(`The stored keys need more than ${bytesText(folderLimits.fileBytes)} as JSON. ${advice}`);
  }
}

async function importSteps(
  folder: string,
  { file, isRelative }: Extract<Wish, { verb: 'Import' }>,
  signal: AbortSignal,
): Promise<readonly Step[]> {
  const prefix = isRelative ? (utf8Text(nameBytes(folder)) ?? '') : '';
  const entries = await readExport(file);
  const ids = entries.map(({ name }) => keyId(prefix + name, isWithin(folder, entriesFolder)));
  const asked = ids.filter((id) => isWithin(id, folder) && nameBytes(id).length <= nameBytesMax);
  const found: FolderKey[] = [];
  while (found.length < asked.length) {
    signal.throwIfAborted();
    const body = asked.slice(found.length, found.length + entriesMax).join('\n');
    addWithinLimits(found, await askInTime(`data/keys/named?prefix=${folder}`, { method: 'POST', body }));
  }
  const byId = new Map(found.map((seen) => [seen.key, seen]));
  return ids.map((key, at) =>
    importStep(byId.get(key) ?? { key, revision: 0, mayChange: false }, entries[at]!, folder),
  );
}

export interface Job {
  readonly folder: string;
  readonly verb: Wish['verb'];
  readonly total: number;
  readonly answered: Signal<number>;
  readonly isStopped: Signal<boolean>;
  /** Absent while it runs. */
  readonly results?: readonly Step[];
}

/** A tab has at most one. */
export const job: Signal<Job | undefined> = signal(undefined);

export async function startJob(folder: string, verb: Wish['verb'], steps: readonly Step[]): Promise<void> {
  if (job.peek() !== undefined) return;
  const total = steps.filter(({ state }) => state === 'due').length;
  const own = { folder, verb, total, answered: signal(0), isStopped: signal(false) };
  const reviewer = credentials();
  job.value = own;
  const results = await carryOut(steps, {
    send: (step) => send(step).finally(() => own.answered.value++),
    isStopped: () => own.isStopped.peek() || job.peek() !== own || credentials() !== reviewer,
  });
  if (job.peek() === own) job.value = { ...own, results };
  refreshLists();
}

async function send({ entry, seen: { key, revision } }: Step): Promise<Answer> {
  const path = `data/key/${entry ? `save?flags=${entry.flags}&` : 'delete?'}key=${key}&revision=${revision}`;
  try {
    return await askInTime<ChangeOutcome>(path, {
      method: 'POST',
      body: entry ? bytesOfLatin1(atob(entry.value)) : null,
    });
  } catch (error) {
    return { problem: problemText(error), isRefused: error instanceof Declined || error instanceof Refused };
  }
}

signIns.subscribe(() => {
  job.value = undefined;
});

addEventListener('beforeunload', (event) => {
  if (job.value !== undefined && job.value.results === undefined) event.preventDefault();
});

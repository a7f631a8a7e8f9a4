// What an export, an import or a deletion does with each key of a folder, and how the changes are carried
// out. ../DESIGN.md has the rules. browser/folder-requests.ts makes the requests.

import {
  type ChangeOutcome,
  entryBytesMax,
  nameBytesMax,
  newNameProblem,
  plainBytesMax,
} from '../../../registry/kv/key-messages.ts';
import type { FolderKey } from '../../keys/folder-messages.ts';
import { utf8Text } from '../../keys/key-name.ts';
import { bytesText } from './bytes-text.ts';
import type { FileEntry } from './export-file.ts';
import { entriesFolder, isWithin, nameBytes } from './key-ids.ts';

/** A browser has six connections to a server, and the page needs some of them. */
const requestsMax = 3;

export interface Step {
  /** The key as the review shows it. */
  readonly seen: FolderKey;
  /** What the file has for it. */
  readonly entry?: FileEntry;
  /** Steps are listed by this sentence. */
  readonly group: string;
  /** `due`: still to do. `fine`: done, or not needed. `wrong`: the key is not as the person wanted it. */
  readonly state: 'due' | 'fine' | 'wrong';
}

const notAllowed = 'you have no right to write there';

function leftOut(seen: FolderKey, reason: string): Step {
  return { seen, group: `Left out, because ${reason}`, state: 'wrong' };
}

export function deleteStep(seen: FolderKey): Step {
  return seen.mayChange ? { seen, group: 'To delete', state: 'due' } : leftOut(seen, notAllowed);
}

export function exportStep(seen: FolderKey): Step {
  const name = utf8Text(nameBytes(seen.key));
  if (name === undefined) return leftOut(seen, 'JSON cannot hold a name that is not UTF-8');
  return { seen, entry: { name, flags: seen.flags!, value: seen.value! }, group: 'To export', state: 'due' };
}

export function importStep(seen: FolderKey, entry: FileEntry, folder: string): Step {
  const isEntry = isWithin(folder, entriesFolder);
  const bytesMax = isEntry ? entryBytesMax : plainBytesMax;
  if (!isWithin(seen.key, folder)) return leftOut(seen, 'the name is outside this folder');
  if (nameBytes(seen.key).length > nameBytesMax) return leftOut(seen, `a name has at most ${nameBytesMax} bytes`);
  if (seen.value === entry.value && seen.flags === entry.flags)
    return { seen, group: 'Already the same', state: 'fine' };
  if (!seen.mayChange) return leftOut(seen, notAllowed);
  if (atob(entry.value).length > bytesMax) return leftOut(seen, `a value has at most ${bytesText(bytesMax)}`);
  if (!isEntry && entry.flags !== '0') return leftOut(seen, 'a plain key has no flags');
  const problem = seen.revision === 0 ? newNameProblem(entry.name, isEntry) : undefined;
  if (problem !== undefined) return leftOut(seen, problem);
  return { seen, entry, group: seen.revision === 0 ? 'To create' : 'To replace', state: 'due' };
}

/** `isRefused`: the server has said that it did nothing. */
export type Answer = ChangeOutcome | { readonly problem: string; readonly isRefused: boolean };

export interface Run {
  /** Never rejects. */
  send(step: Step): Promise<Answer>;
  isStopped(): boolean;
}

/** Sends each step that is due at most once, and stops at the first error. Resolves with the fate of all steps. */
export async function carryOut(steps: readonly Step[], { isStopped, send }: Run): Promise<readonly Step[]> {
  const results = [...steps];
  const waiting = steps.entries();
  let hasFailed = false;
  const work = async (): Promise<void> => {
    for (const [index, step] of waiting) {
      if (step.state !== 'due') continue;
      const answer = hasFailed || isStopped() ? undefined : await send(step);
      if (typeof answer === 'object') hasFailed = true;
      results[index] = { seen: step.seen, ...fateOf(step, answer) };
    }
  };
  await Promise.all(Array.from({ length: requestsMax }, work));
  return results;
}

function fateOf({ entry, seen }: Step, answer: Answer | undefined): Pick<Step, 'group' | 'state'> {
  if (answer === undefined) return { group: 'Not tried', state: 'wrong' };
  if (answer === 'conflict') return { group: 'Left alone, because of a change after the review', state: 'wrong' };
  if (answer === 'same') return { group: entry ? 'Already the same' : 'Already gone', state: 'fine' };
  if (typeof answer === 'object') {
    return { group: `${answer.isRefused ? 'Refused' : 'May or may not be done'} (${answer.problem})`, state: 'wrong' };
  }
  const done = entry === undefined ? 'Deleted' : seen.revision === 0 ? 'Created' : 'Replaced';
  return { group: answer === 'done' ? done : `${done}, but missing from the history`, state: 'fine' };
}

/** Those that need attention come first. */
export function groupsOf(steps: readonly Step[]): readonly (readonly Step[])[] {
  const ordered = ['wrong', 'due', 'fine'].flatMap((wanted) => steps.filter(({ state }) => state === wanted));
  return [...new Set(ordered.map(({ group }) => group))].map((name) => steps.filter(({ group }) => group === name));
}

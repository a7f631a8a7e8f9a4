// The changes of keys that are not saved yet. What somebody has typed outlives its view, a reload and
// the end of a session, in the storage of this tab. person.ts decides when it must go. The browser asks before it closes the tab.

import { signal } from '@preact/signals';
import { attempt } from '../../../common/runtime/attempt.ts';
import { type Content, isSame } from '../model/key-content.ts';
import type { Format } from '../model/value-check.ts';

export interface Draft {
  /** That of `before`; 0 if the key does not exist. */
  readonly revision: number;
  readonly before: Content;
  readonly after: Content;
  /** Only a typed draft can be edited. For `put-back`, the server copies the value at `readAt`. */
  readonly kind: 'typed' | 'upload' | 'delete' | 'put-back';
  readonly readAt?: number;
  /** The person's choice; absent while it is guessed. */
  readonly format?: Format;
  /** The page shows the difference, and offers to save it. */
  readonly isReviewed: boolean;
  /** The server may have got it. */
  readonly isSent?: boolean;
}

const storageKey = 'rollcall-drafts';

/** By the ids of their keys. */
export const drafts = signal<ReadonlyMap<string, Draft>>(storedDrafts());

/** Losing it would lose somebody's work. */
export function isWork({ after, before, kind }: Draft): boolean {
  return kind === 'typed' && !isSame(after, before ?? '');
}

/** Undefined ends the draft. */
export function setDraft(id: string, draft: Draft | undefined): void {
  const next = new Map(drafts.peek());
  if (draft === undefined) next.delete(id);
  else next.set(id, draft);
  drafts.value = next;
  const kept = [...next].filter(([, each]) => isWork(each));
  // Removed first: if the drafts do not fit, older ones must not come back.
  sessionStorage.removeItem(storageKey);
  try {
    if (kept.length > 0) sessionStorage.setItem(storageKey, JSON.stringify(kept));
  } catch {
    // They stay in memory, and the browser asks before it leaves the page.
  }
}

export function dropDrafts(): void {
  drafts.value = new Map();
  sessionStorage.removeItem(storageKey);
}

function storedDrafts(): ReadonlyMap<string, Draft> {
  const read = () => new Map(JSON.parse(sessionStorage.getItem(storageKey) ?? '[]') as [string, Draft][]);
  return attempt(read) ?? new Map();
}

addEventListener('beforeunload', (event) => {
  if ([...drafts.peek().values()].some(isWork)) event.preventDefault();
});

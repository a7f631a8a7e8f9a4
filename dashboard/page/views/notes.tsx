// Notes about what has failed, and about content that the page does not have. The page says that there is
// nothing only if it knows that.

import type { JSX } from 'preact';
import type { Loaded } from '../browser/loaded.ts';
import { hello, isCurrent, isLoaded } from '../browser/state.ts';
import { line } from '../model/shown-text.ts';

/** A problem that follows from what the user has just done, so screen readers announce it. Nothing if the text is empty. */
export function Alert({ text }: { readonly text: string }): JSX.Element | null {
  if (text === '') return null;
  return (
    <p class="note wrong" role="alert">
      {line(text)}
    </p>
  );
}

/** Says that an answer is loading, not permitted, unavailable or stale. Nothing if it is there. */
export function Unknown({ of: { data, isRefused, problem } }: { readonly of: Loaded<unknown> }): JSX.Element | null {
  if (problem === '') return data === undefined ? <p class="note loading">Loading…</p> : null;
  if (isRefused) return <p class="note">You may not see this: {line(problem)}</p>;
  return (
    <p class="note wrong">
      {line(problem)}
      {/timed out|no leader/.test(problem) ? '; this needs a majority of the core nodes' : ''}
      {data === undefined ? '' : '. This is the last answer, and may be stale.'}
    </p>
  );
}

interface NothingProps {
  /** The sentence if there is nothing. */
  readonly none: string;
  /** In the plural, for a person who may not see everything. */
  readonly what: string;
}

/** For an empty list that follows from the registry. */
export function Nothing({ none, what }: NothingProps): JSX.Element {
  if (!isLoaded.value) return <NotRead />;
  return (
    <p class="note">
      {hello.value?.isPartial ? `You may not see all ${what}, and there are none here that you may see.` : none}
      {isCurrent.value ? '' : ' This is the last known state.'}
    </p>
  );
}

export function NotRead(): JSX.Element {
  return <p class="note loading">The registry has not been read yet.</p>;
}

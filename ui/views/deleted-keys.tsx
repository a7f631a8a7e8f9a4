// The deleted keys that can be put back. The list is costly, so it is read only when somebody asks for it.

import { useState } from 'preact/hooks';
import type { DeletedKeys as Found } from '../../dashboard/key-messages.ts';
import { usePolled } from '../browser/polled.ts';
import { nowMs } from '../browser/state.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { NameWithKind } from './key-name.tsx';

const periodMs = 60_000;

export function DeletedKeys() {
  const [text, setText] = useState('');
  const { data, problem } = usePolled<Found>(`data/keys/deleted?text=${encodeURIComponent(text)}`, periodMs);
  return (
    <>
      <h2>Recently deleted</h2>
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          setText(String(new FormData(event.currentTarget).get('text')));
        }}
      >
        <input name="text" type="search" aria-label="Part of a deleted name" placeholder="Part of the name" />
        <button type="submit">Find</button>
      </form>
      {problem === '' ? null : <p class="note wrong">The list cannot be read: {line(problem)}</p>}
      {data?.keys.length === 0 ? <p class="note">No deleted key with a kept value was found.</p> : null}
      <ol class="edits">
        {data?.keys.map(({ atMs, key }) => (
          <li key={key}>
            <a class="link" href={hashOf({ view: 'keys', item: key })}>
              <NameWithKind id={key} />
            </a>{' '}
            <small>deleted {exactText(atMs, nowMs.value)}</small>
          </li>
        ))}
      </ol>
      {data?.hasMore ? <p class="note">These are the latest. Find the others by their name.</p> : null}
    </>
  );
}

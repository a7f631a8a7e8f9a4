// What happened, latest first, with who did it and why.

import { useRef, useState } from 'preact/hooks';
import { type JournalEntry, namesInstance } from '../../../registry/records/journal/journal-entry.ts';
import type { FoundEvents } from '../../messages.ts';
import { amend, linkTo, place } from '../browser/address.ts';
import { usePolled, useSettled } from '../browser/polled.ts';
import { chosenMs, filterText, isUnkept, nowMs, timeline } from '../browser/state.ts';
import { entryGroups } from '../model/entry-groups.ts';
import { withoutFlapping } from '../model/entry-runs.ts';
import { entryCause, entryState, entrySubject, entryWord } from '../model/entry-text.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { FilterField } from './filter-field.tsx';
import { StateWord } from './marks.tsx';
import { Nothing, Unknown } from './notes.tsx';

export function Events() {
  const [isPaused, setPaused] = useState(false);
  // A new timeline means new entries.
  const shownTimeline = useRef(timeline.value);
  if (!isPaused) shownTimeline.current = timeline.value;
  const [words, atMs] = [useSettled(filterText.value.trim()), chosenMs.value];
  const query = new URLSearchParams({ words, offset: String(-60_000 * new Date().getTimezoneOffset()) });
  if (atMs !== undefined) query.set('until', String(atMs));
  const loaded = usePolled<FoundEvents>(`data/events?${query}`, undefined, shownTimeline.current);
  const { entries = [], startMs, total = 0 } = loaded.data ?? {};
  const unrecorded = atMs === undefined ? 'Nothing has been recorded.' : 'Nothing had been recorded by then.';
  const searched = startMs === undefined ? '' : ` since ${exactText(startMs, nowMs.value)}, when the journal begins`;
  return (
    <section class="events" aria-label="Events">
      <div class="filter">
        <FilterField aria-label="Filter events" placeholder="Filter: service:cart  node:host-3  expired" />
        <button type="button" aria-pressed={isPaused} onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Continue' : 'Pause'}
        </button>
      </div>
      {isUnkept.value ? (
        <p class="note">
          Nothing is recorded at the moment. Any host, agent, <code>rollcall dns</code> or proxy does that. With
          authentication, a few hosts need the right: <code>rollcall auth setup --keeper NODE,NODE,NODE</code>.
        </p>
      ) : null}
      <Unknown of={loaded} />
      {loaded.data?.total === 0 ? (
        <Nothing none={words === '' ? unrecorded : `No event matches${searched}.`} what="events" />
      ) : null}
      <ol>
        {entryGroups(withoutFlapping(entries)).map((group) => (
          <Entry key={keyOf(group[0]!)} entry={group[0]!} others={group.slice(1)} />
        ))}
      </ol>
      {total > entries.length ? (
        <p class="note">
          These are the latest {entries.length} of {total.toLocaleString('en')} events. The filter and the time slider
          find the others.
        </p>
      ) : null}
    </section>
  );
}

function keyOf({ atMs, revision, kind, service, slot, name }: JournalEntry): string {
  return `${atMs} ${revision} ${kind} ${service} ${slot || name}`;
}

/** All services at that time; the details of a service stay open. */
function showAt(atMs: number): void {
  if (place.value.view === 'events') location.hash = linkTo({ view: 'services', item: '', at: atMs });
  else amend({ at: atMs });
}

interface EntryProps {
  readonly entry: JournalEntry;
  /** Entries that say the same about other instances on the same host. */
  readonly others?: readonly JournalEntry[];
}

export function Entry({ entry, others = [] }: EntryProps) {
  const { atMs, node, actor, kind } = entry;
  const state = entryState(entry);
  return (
    <li>
      <button type="button" class="moment" title="Show all services at this time" onClick={() => showAt(atMs)}>
        {exactText(atMs, nowMs.value)}
      </button>
      <StateWord state={state} word={entryWord(entry)} />
      <span class="subject">
        {others.length === 0 ? (
          <bdi>{line(entrySubject(entry))}</bdi>
        ) : (
          <details>
            <summary>{others.length + 1} instances</summary>
            {[entry, ...others].map((each) => (
              <bdi key={keyOf(each)}>{line(entrySubject(each))} </bdi>
            ))}
          </details>
        )}
        {namesInstance(kind) && node !== '' ? <small> on {line(node)}</small> : null}
      </span>
      <span class="cause">{line(entryCause(entry, nowMs.value))}</span>{' '}
      <span class="actor">{actor === '' ? '' : `by ${line(actor)}`}</span>
    </li>
  );
}

// What happened, latest first, with who did it and why.

import { signal, useSignalEffect } from '@preact/signals';
import { type JournalEntry, namesInstance } from '../../../registry/records/journal/journal-entry.ts';
import { Loader } from '../browser/loaded.ts';
import { chosenMs, eventFilter, goTo, isUnkept, nowMs, place, signIns, timeline } from '../browser/state.ts';
import { entryGroups } from '../model/entry-groups.ts';
import { withoutFlapping } from '../model/entry-runs.ts';
import { entryCause, entryState, entrySubject, entryWord, matchesEntry } from '../model/entry-text.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { StateWord } from './marks.tsx';

const loader = new Loader<readonly JournalEntry[]>();
const isPaused = signal(false);
signIns.subscribe(() => {
  loader.load('');
  isPaused.value = false;
});

export function Events() {
  useSignalEffect(() => {
    // A new timeline means new entries.
    const atMs = chosenMs.value;
    if (timeline.value === undefined || (isPaused.value && atMs === undefined)) return;
    loader.load(atMs === undefined ? 'data/events' : `data/events?until=${endOfMinute(atMs)}`);
  });
  const { data, problem } = loader.state.value;
  const entries = withoutFlapping((data ?? []).filter((entry) => matchesEntry(entry, eventFilter.value)));
  return (
    <section class="events" aria-label="Events">
      <div class="filter">
        <input
          type="search"
          aria-label="Filter events"
          placeholder="Filter: cart-2  host-3  deregistered"
          value={eventFilter.value}
          onInput={(event) => {
            eventFilter.value = event.currentTarget.value;
          }}
        />
        <button
          type="button"
          aria-pressed={isPaused.value}
          onClick={() => {
            isPaused.value = !isPaused.value;
          }}
        >
          {isPaused.value ? 'Continue' : 'Pause'}
        </button>
      </div>
      {isUnkept.value ? (
        <p class="note">
          Nothing is recorded at the moment. Any host, agent, <code>rollcall dns</code> or proxy does that. With
          authentication, a few hosts need the right: <code>rollcall auth setup --keeper NODE,NODE,NODE</code>.
        </p>
      ) : null}
      {problem === '' ? null : <p class="note wrong">{line(problem)}</p>}
      {data !== undefined && entries.length === 0 ? (
        <p class="note">{data.length === 0 ? 'Nothing has been recorded.' : 'No event matches.'}</p>
      ) : null}
      <ol>
        {entryGroups(entries).map((group) => (
          <Entry key={keyOf(group[0]!)} entry={group[0]!} others={group.slice(1)} />
        ))}
      </ol>
    </section>
  );
}

function endOfMinute(atMs: number): number {
  return (Math.floor(atMs / 60_000) + 1) * 60_000 - 1;
}

function keyOf({ atMs, revision, kind, service, slot, name }: JournalEntry): string {
  return `${atMs} ${revision} ${kind} ${service} ${slot || name}`;
}

/** All services at that time; the details of a service stay open. */
function showAt(atMs: number): void {
  if (place.value.view === 'events') location.hash = hashOf({ view: 'services', item: '' });
  goTo(atMs);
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

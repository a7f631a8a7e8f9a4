// One service: each instance with the reason why it is answered or not, those that disappeared, its
// traffic and callers, the DNS answer, and the command that shows the same.

import { computed, useSignalEffect } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ServiceDetails as Details, DnsAnswer } from '../../dashboard/messages.ts';
import { Loader } from '../browser/loaded.ts';
import { eventFilter, flags, isLoaded, past, place, services } from '../browser/state.ts';
import { hashOf } from '../model/place.ts';
import { line, lines } from '../model/shown-text.ts';
import { Callers } from './callers.tsx';
import { Command } from './command.tsx';
import { Entry } from './events.tsx';
import { Instance } from './instance.tsx';
import { Traffic } from './traffic.tsx';

const loader = new Loader<Details>();

/** The same object until the row has changed. */
const row = computed(() => services.value.get(place.value.item));

export function ServiceDetails() {
  useSignalEffect(() => {
    const { view, item } = place.value;
    // Asks again when the row has changed.
    row.value;
    if (view === 'services' && isLoaded.value) {
      loader.load(item === '' ? '' : `data/service/${encodeURIComponent(item)}`);
    }
  });
  const { data, problem } = loader.state.value;
  const { item } = place.value;
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    // Somebody who opened it with the keyboard reads on here.
    if (item !== '' && document.activeElement?.matches('[data-row]:focus-visible') === true) panel.current?.focus();
  }, [item]);
  return (
    <aside ref={panel} class="details opened" tabIndex={-1} aria-label={`Details of ${item}`}>
      <header>
        <h2>
          <bdi>{line(data?.name ?? item)}</bdi>
        </h2>
        <a class="close" href={hashOf({ view: 'services', item: '' })} aria-label="Close the details">
          Close
        </a>
      </header>
      {past.value === undefined ? null : <p class="note">The details show the present.</p>}
      {problem === '' ? null : <p class="note wrong">{line(problem)}</p>}
      {data === undefined ? null : <Content key={data.name} details={data} />}
    </aside>
  );
}

function Content({ details }: { readonly details: Details }) {
  const { label, name, instances, total, gone, dns, command } = details;
  return (
    <>
      <ol class="instances">
        {instances.map((instance, index) => (
          <Instance
            key={instance.slot}
            service={name}
            instance={instance}
            startsOpen={index === 0 && instance.state !== 'passing'}
          />
        ))}
      </ol>
      {total > instances.length ? <p class="note">{total - instances.length} more, in no worse state.</p> : null}
      <Traffic label={label} />
      <Callers label={label} />
      {gone.length === 0 ? null : (
        <>
          <h3>Gone in the last day</h3>
          <ol class="entries">
            {gone.map((entry) => (
              <Entry key={`${entry.atMs} ${entry.slot}`} entry={entry} />
            ))}
          </ol>
        </>
      )}
      {dns === undefined ? null : <Dns dns={dns} />}
      <p class="note">
        <a class="link" href={hashOf({ view: 'events', item: '' })} onClick={() => (eventFilter.value = name)}>
          What happened to {line(name)}
        </a>
      </p>
      <h3>In a terminal</h3>
      <Command text={`${command}${flags.value}`} />
    </>
  );
}

function Dns({ dns: { command, lines: records, more } }: { readonly dns: DnsAnswer }) {
  return (
    <>
      <h3>DNS answer</h3>
      <Command text={command} />
      {/ -p PORT /.test(command) ? (
        <p class="note">
          PORT: where <code>rollcall dns</code> listens, 8600 by default.
        </p>
      ) : null}
      <pre class="output">
        {records.length === 0 ? ';; no records: no instance is available' : lines(records.join('\n'))}
        {more === 0 ? '' : `\n;; and ${more} more`}
      </pre>
    </>
  );
}

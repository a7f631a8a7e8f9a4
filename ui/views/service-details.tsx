// One service: each instance with the reason why it is answered or not, those that disappeared, its
// traffic and callers, the DNS answer, and the command that shows the same.

import { computed, useSignalEffect } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ServiceDetails as Details, DnsAnswer } from '../../dashboard/messages.ts';
import { Loader } from '../browser/loaded.ts';
import { useReloads } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import { eventFilter, flags, isLoaded, past, place, services, signIns } from '../browser/state.ts';
import { hashOf } from '../model/place.ts';
import { line, lines } from '../model/shown-text.ts';
import { Callers } from './callers.tsx';
import { Command } from './command.tsx';
import { Entry } from './events.tsx';
import { Instance } from './instance.tsx';
import { IntentionFacts, Rules } from './rules.tsx';
import { SplitActions } from './split.tsx';
import { Traffic } from './traffic.tsx';

/** Rules, a policy, a token or another datacenter may change the details while the row stays the same. */
const reloadPeriodMs = 5_000;

const loader = new Loader<Details>();
signIns.subscribe(() => loader.load(''));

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
  const { label, name, instances, total, gone, dns, rules, virtual, command } = details;
  useReloads(loader, reloadPeriodMs);
  return (
    <>
      <ol class="instances">
        {instances.map((instance, index) => (
          <Instance
            key={instance.slot}
            service={name}
            instance={instance}
            may={details.may}
            startsOpen={index === 0 && instance.state !== 'passing'}
          />
        ))}
      </ol>
      {total > instances.length ? <p class="note">{total - instances.length} more, in no worse state.</p> : null}
      {rules === undefined ? null : <Rules rules={rules} />}
      <SplitActions details={details} onChange={() => loader.reload()} />
      <IntentionFacts intention={details.intention} />
      {datacenter === '' ? <Traffic label={label} /> : null}
      <Callers label={label} />
      {gone.length === 0 ? null : (
        <>
          <h3>Removed in the last day</h3>
          <ol class="entries">
            {gone.map((entry) => (
              <Entry key={`${entry.atMs} ${entry.slot}`} entry={entry} />
            ))}
          </ol>
        </>
      )}
      {dns === undefined ? null : (
        <>
          <h3>DNS answer</h3>
          <Command text={dns.command} />
          {dns.status === undefined ? <NoResponder /> : <Records dns={dns} />}
        </>
      )}
      {virtual === undefined ? null : (
        <>
          <h3>Virtual address on this host</h3>
          <pre class="output">{`${virtual.name}  ${virtual.address ?? 'gets one at its first lookup'}`}</pre>
        </>
      )}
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

function Records({ dns: { lines: records, more, status } }: { readonly dns: DnsAnswer }) {
  return (
    <pre class="output">
      {records.length === 0 ? `;; no records, status: ${status}` : lines(records.join('\n'))}
      {more === 0 ? '' : `\n;; and ${more} more`}
    </pre>
  );
}

function NoResponder() {
  return (
    <p class="note">
      This process does not answer DNS, and the answer depends on the host that does. Open the dashboard of such a host,
      or run the command there with its port (8600 by default) and its domain.
    </p>
  );
}

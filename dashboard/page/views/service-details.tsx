// One service: each instance with the reason why it is answered or not, those that disappeared, its
// traffic and callers, the DNS answer, and the command that shows the same.

import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import type { AppliedRule } from '../../../registry/records/routing/applied-rule.ts';
import type { ServiceDetails as Details, DnsAnswer, IntentionDetails, PastDetails } from '../../messages.ts';
import type { InstanceLoad, ServiceTraffic } from '../../usage/usage-messages.ts';
import { amend, linkTo, place } from '../browser/address.ts';
import { usePolled } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import { flags, hello, isLoaded, nowMs, pastMs, services, shownServices } from '../browser/state.ts';
import { conditionWords, rowCondition } from '../model/row-condition.ts';
import { line, lines } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { failedText, latencyText, trafficNote } from '../model/usage-text.ts';
import { Callers } from './callers.tsx';
import { Command } from './command.tsx';
import { Entry } from './events.tsx';
import { Instance } from './instance.tsx';
import { StateWord } from './marks.tsx';
import { Nothing, Unknown } from './notes.tsx';
import { SplitActions } from './split.tsx';

/** Rules, a policy, a token or another datacenter may change the details while the row stays the same. */
const reloadPeriodMs = 5_000;

export function ServiceDetails() {
  const [{ item }, atMs] = [place.value, pastMs.value];
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    // Somebody who opened it with the keyboard reads on here.
    if (item !== '' && document.activeElement?.matches('[data-row]:focus-visible') === true) panel.current?.focus();
  }, [item]);
  return (
    <aside ref={panel} class="details opened" tabIndex={-1} aria-label={`Details of ${item}`}>
      <header>
        <h2>
          <bdi>{line(shownServices.value.get(item)?.name ?? item)}</bdi>
        </h2>
        <a class="close" href={linkTo({ view: 'services', item: '' })} aria-label="Close the details">
          Close
        </a>
      </header>
      {atMs === undefined ? <Present key={item} label={item} /> : <Then key={item} label={item} atMs={atMs} />}
    </aside>
  );
}

function Present({ label }: { readonly label: string }) {
  const path = isLoaded.value ? `data/service/${encodeURIComponent(label)}` : '';
  // The row is the same object until it has changed.
  const loaded = usePolled<Details>(path, reloadPeriodMs, services.value.get(label));
  return (
    <>
      <Unknown of={loaded} />
      {loaded.data === undefined ? null : <Content details={loaded.data} reload={loaded.reload} />}
    </>
  );
}

/** The instances at the time of the slider. Nothing can be done to them. */
function Then({ atMs, label }: { readonly atMs: number; readonly label: string }) {
  const loaded = usePolled<PastDetails>(`data/past?at=${atMs}&service=${encodeURIComponent(label)}`);
  const { instances = [], total } = loaded.data ?? {};
  const target = rowOfAlias(label);
  return (
    <>
      <p class="note">Its instances at {exactText(atMs, nowMs.value)}. To change something, go back to now.</p>
      <Unknown of={loaded} />
      {total !== 0 ? null : target ? (
        <AliasNote label={label} of={target.name} />
      ) : (
        <Nothing none="It had no instances." what="instances" />
      )}
      <ol class="instances">
        {instances.map(({ id, node, place: address, problem, slot, state, tags }) => (
          <li key={slot} class="then">
            <StateWord state={state} />
            <bdi class="id">{line(id)}</bdi>
            <bdi class="where">{line(node)}</bdi>
            <bdi class="brief">{line([address, ...tags].filter(Boolean).join(' · '))}</bdi>
            {problem === '' ? null : <span class="problem">{line(problem)}</span>}
          </li>
        ))}
      </ol>
      <More count={(total ?? 0) - instances.length} />
      <EventsLink name={shownServices.value.get(label)?.name ?? label} />
    </>
  );
}

function rowOfAlias(label: string): ServiceRow | undefined {
  return [...services.value.values()].find(({ aliases }) => aliases?.includes(label));
}

/** `of` is its present service, also in the past. */
function AliasNote({ label, of }: { readonly label: string; readonly of: string }) {
  const item = rowOfAlias(label)?.label ?? of;
  const row = shownServices.value.get(item);
  const [state, word] = conditionWords[row === undefined ? 'absent' : rowCondition(row)];
  return (
    <p class="note">
      This name is now an alias of{' '}
      <a class="link" href={linkTo({ view: 'services', item })}>
        <bdi>{line(of)}</bdi>
      </a>
      . Its clients get the instances and settings of that service: <StateWord state={state} word={word} />
    </p>
  );
}

function More({ count }: { readonly count: number }) {
  return count > 0 ? <p class="note">{count} more, in no worse state.</p> : null;
}

function EventsLink({ name }: { readonly name: string }) {
  // A filter has no quotes.
  const filter = name.includes(' ') ? name : `service:${name}`;
  return (
    <p class="note">
      <a class="link" href={linkTo({ view: 'events', item: '', filter })}>
        What happened to {line(name)}
      </a>
    </p>
  );
}

function Content({ details, reload }: { readonly details: Details; readonly reload: () => void }) {
  const { aliases, aliasOf, label, name, instances, total, gone, dns, rules, virtual, command } = details;
  // Before the first paint, so that a click cannot close what has just opened.
  useLayoutEffect(() => {
    const [worst] = instances;
    if (worst && worst.state !== 'passing' && place.peek().instance === undefined) amend({ instance: worst.slot });
  }, []);
  return (
    <>
      {aliasOf === undefined ? null : <AliasNote label={label} of={aliasOf} />}
      {total === 0 && !aliasOf ? <Nothing none="It has no instances." what="instances" /> : null}
      {aliases === undefined ? null : <p class="note">Aliases: {aliases.map(line).join(', ')}</p>}
      <ol class="instances">
        {instances.map((instance) => (
          <Instance key={instance.slot} details={details} instance={instance} />
        ))}
      </ol>
      <More count={total - instances.length} />
      {rules === undefined || aliasOf ? null : <Rules rules={rules} />}
      {aliasOf ? null : <SplitActions details={details} onChange={reload} />}
      {aliasOf ? null : <IntentionFacts intention={details.intention} />}
      {datacenter === '' && !aliasOf ? <Traffic label={label} /> : null}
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
      <EventsLink name={name} />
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

function Rules({ rules }: { readonly rules: readonly AppliedRule[] }) {
  return (
    <>
      <h3>Traffic rules</h3>
      <dl class="meta rules">
        {rules.map(({ isInherited, name, value }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <bdi>{line(value)}</bdi>
              {isInherited ? <small> for all services</small> : null}
            </dd>
          </div>
        ))}
      </dl>
    </>
  );
}

const modeTexts = { log: 'other callers are only reported', enforce: 'other callers are refused' } as const;

/** The traffic rules and the intention that apply to a service, in its details. */
function IntentionFacts({ intention }: { readonly intention: IntentionDetails | undefined }) {
  // ACLs may hide it.
  if (intention === undefined && hello.value?.isPartial) return null;
  return (
    <>
      <h3>Intention</h3>
      {intention === undefined ? (
        <p class="note">It has none, so everybody may call it.</p>
      ) : (
        <dl class="meta rules intention">
          <div>
            <dt>mode</dt>
            <dd>
              {intention.mode} <small>{modeTexts[intention.mode]}</small>
            </dd>
          </div>
          <div>
            <dt>allow</dt>
            <dd>
              <bdi>{intention.allow.map(line).join(', ') || 'nobody'}</bdi>
            </dd>
          </div>
        </dl>
      )}
    </>
  );
}

const periodMs = 2_000;

/** The live traffic of one service, for each instance. Proxies report it for as long as this asks. */
function Traffic({ label }: { readonly label: string }) {
  const { data, problem } = usePolled<ServiceTraffic>(`data/traffic/${encodeURIComponent(label)}`, periodMs);
  const obstacle = problem || data?.problem;
  const rows = obstacle ? [] : (data?.instances.first ?? []);
  return (
    <>
      <h3>Traffic</h3>
      {rows.length === 0 ? null : (
        <table class="traffic" aria-label="Traffic">
          <thead>
            <tr>
              <th scope="col">Instance</th>
              {['Requests/s', 'Errors', 'p50', 'p99'].map((title) => (
                <th key={title} scope="col" class="number">
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <TrafficLine key={`${row.datacenter} ${row.slot}`} row={row} />
            ))}
          </tbody>
        </table>
      )}
      <p class="note">
        {obstacle ? `Traffic cannot be shown: ${line(obstacle)}` : data ? trafficNote(data) : 'Loading…'}
      </p>
    </>
  );
}

function TrafficLine({ row }: { readonly row: InstanceLoad }) {
  const { datacenter, failed, id, node, p50Ms, p99Ms, perSecond } = row;
  return (
    <tr>
      <th scope="row">
        <bdi>{line(id)}</bdi>{' '}
        <small>
          <bdi>{line(datacenter === undefined ? node : `${node} in ${datacenter}`)}</bdi>
        </small>
      </th>
      <td class="number">{perSecond.toLocaleString('en')}</td>
      <td class={failed === 0 ? 'number' : 'number wrong'}>{failedText(row)}</td>
      <td class="number">{latencyText(p50Ms)}</td>
      <td class="number">{latencyText(p99Ms)}</td>
    </tr>
  );
}

// One service: each instance with the reason why it is answered or not, those that disappeared, its
// traffic and callers, the DNS answer, and the command that shows the same.

import { computed, useSignalEffect } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { AppliedRule } from '../../../registry/records/routing/applied-rule.ts';
import type { ServiceDetails as Details, DnsAnswer, IntentionDetails } from '../../messages.ts';
import type { InstanceLoad, ServiceTraffic } from '../../usage/usage-messages.ts';
import { Loader } from '../browser/loaded.ts';
import { usePolled, useReloads } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import { eventFilter, flags, hello, isLoaded, past, place, services, signIns } from '../browser/state.ts';
import { hashOf } from '../model/place.ts';
import { line, lines } from '../model/shown-text.ts';
import { failedText, latencyText, trafficNote } from '../model/usage-text.ts';
import { Callers } from './callers.tsx';
import { Command } from './command.tsx';
import { Entry } from './events.tsx';
import { Instance } from './instance.tsx';
import { SplitActions } from './split.tsx';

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
  const { aliases, aliasOf, label, name, instances, total, gone, dns, rules, virtual, command } = details;
  useReloads(loader, reloadPeriodMs);
  return (
    <>
      {aliasOf === undefined ? null : (
        <p class="note">
          This name is an alias of <bdi>{line(aliasOf)}</bdi>. Its clients get the instances and settings of that
          service.
        </p>
      )}
      {aliases === undefined ? null : <p class="note">Aliases: {aliases.map(line).join(', ')}</p>}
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
      {rules === undefined || aliasOf ? null : <Rules rules={rules} />}
      {aliasOf ? null : <SplitActions details={details} onChange={() => loader.reload()} />}
      {aliasOf ? null : <IntentionFacts intention={details.intention} />}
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
      <p class="note">{obstacle ? `Traffic cannot be shown: ${line(obstacle)}` : data ? trafficNote(data) : '…'}</p>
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

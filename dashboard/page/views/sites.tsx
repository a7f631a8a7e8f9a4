// Zones, other datacenters and policies, below the members of the cluster; and the notes above the
// services about those that have failed over and links that are lost.

import type { ComponentChildren } from 'preact';
import type { DatacenterFacts, SiteFacts } from '../../messages.ts';
import { linkTo } from '../browser/address.ts';
import { hello, nowMs, past, sites } from '../browser/state.ts';
import { line } from '../model/shown-text.ts';
import { clockText, spanText } from '../model/time-text.ts';
import { StateWord } from './marks.tsx';

const namesMax = 3;

export function SiteNotes() {
  const facts = sites.value;
  if (facts === undefined || past.value !== undefined) return null;
  const away = facts.moved.filter(({ datacenter }) => datacenter !== facts.home?.datacenter);
  const notes = [
    ...away.slice(0, namesMax).map(({ label, datacenter }) => `${label} is served from ${datacenter}.`),
    ...(away.length > namesMax ? [`${away.length - namesMax} more services have failed over.`] : []),
    ...facts.datacenters.filter(isLost).map(({ name }) => `${name} cannot be read.`),
  ];
  if (notes.length === 0) return null;
  return (
    <p class="note wrong">
      {line(notes.join(' '))}{' '}
      <a class="link" href={linkTo({ view: 'cluster', item: '' })}>
        Datacenters
      </a>
    </p>
  );
}

export function Sites() {
  const facts = sites.value;
  if (facts === undefined) return null;
  const { datacenters, home, moved, policies, zones } = facts;
  return (
    <>
      <Table
        head={['Service', 'Served from', 'Since', 'Passing']}
        rows={moved.map(({ label, datacenter, since, passing }) => [
          label,
          datacenter === home?.datacenter ? `all of ${datacenter}` : datacenter,
          clockText(since, nowMs.value),
          line(passing),
        ])}
      />
      <Table
        head={['Datacenter', ...(home ? ['Link'] : []), 'URLs']}
        rows={datacenters.map((each) => [
          each.name,
          ...(home ? [<Link key="link" facts={each} />] : []),
          line(each.urls.join(' ')),
        ])}
      />
      <Table
        head={['Zone', 'Nodes', 'Available']}
        rows={zones.map(({ name, nodes, failedNodes, answered, total }) => [
          name,
          failedNodes === 0 ? (
            nodes
          ) : (
            <span key="nodes" class="wrong">
              {nodes}, of which {failedNodes} failed
            </span>
          ),
          `${answered}/${total}`,
        ])}
      />
      <Table head={['Policy of', 'Clients get']} rows={policies.map(({ service, text }) => [service, line(text)])} />
      <p class="note">{line(whereText(facts))}</p>
    </>
  );
}

function whereText({ home }: SiteFacts): string {
  if (home === undefined && hello.value?.isPartial) return 'Links and failovers need the right to read everything.';
  if (home === undefined) return 'The page of a host also shows its links to other datacenters, and failovers.';
  return `This host is in ${home.zone === '' ? '' : `zone ${home.zone} of `}${home.datacenter}.`;
}

function isLost({ freshness = 'live', problem }: DatacenterFacts): boolean {
  return freshness === 'loading' ? problem !== undefined : freshness !== 'live';
}

function Link({ facts }: { readonly facts: DatacenterFacts }) {
  const { freshness, lostSince = nowMs.value, problem = '' } = facts;
  if (freshness === undefined) return null;
  if (freshness === 'live') return <StateWord state="passing" word="in sync" />;
  if (!isLost(facts)) return <StateWord state="unchecked" word="connecting" />;
  const age = spanText(Math.max(0, nowMs.value - lostSince));
  return (
    <>
      <StateWord state="critical" word={freshness === 'stale' ? `state is ${age} old` : `not read for ${age}`} />
      <span class="problem">{line(problem)}</span>
    </>
  );
}

interface TableProps {
  readonly head: readonly string[];
  /** The first cell names the row. */
  readonly rows: readonly (readonly [string, ...ComponentChildren[]])[];
}

function Table({ head, rows }: TableProps) {
  if (rows.length === 0) return null;
  return (
    <table>
      <thead>
        <tr>
          {head.map((title) => (
            <th key={title} scope="col">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(([name, ...cells]) => (
          <tr key={name}>
            <th scope="row">
              <bdi>{line(name)}</bdi>
            </th>
            {cells.map((cell, at) => (
              <td key={head[at + 1]}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

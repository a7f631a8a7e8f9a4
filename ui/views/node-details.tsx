// One node: its instances, worst first, each with the way to its service.

import { shellWord } from '../../common/shell-word.ts';
import { flags, nodes, nowMs, past, place, shownServices } from '../browser/state.ts';
import { nodeInstances } from '../model/node-matrix.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { Command } from './command.tsx';
import { StateWord } from './marks.tsx';

export function NodeDetails() {
  const { item } = place.value;
  const goneMs = past.value === undefined ? nodes.value.get(item)?.gone : undefined;
  const isKnown = past.value !== undefined || nodes.value.has(item);
  const instances = nodeInstances(shownServices.value, item);
  return (
    <aside class="details opened" aria-label={`Instances on ${item}`}>
      <header>
        <h2>
          <bdi>{line(item)}</bdi>
        </h2>
        <a class="close" href={hashOf({ view: 'nodes', item: '' })} aria-label="Close the details">
          Close
        </a>
      </header>
      {goneMs === undefined ? null : (
        <p class="note wrong">
          Its agent has been unreachable since {exactText(goneMs, nowMs.value)}. See whether the host runs, and whether
          its agent reaches the cluster.
        </p>
      )}
      {(past.value === undefined ? nodes.value.get(item)?.rejected : undefined)?.map((text) => (
        <p key={text} class="note wrong">
          Rejected definition: <bdi>{line(text)}</bdi>
        </p>
      ))}
      {instances.length === 0 ? (
        <p class="note">{isKnown ? 'It has no instances.' : 'No agent and no instance names this node.'}</p>
      ) : null}
      <ol class="entries on-node">
        {instances.map(({ label, service, id, state }) => (
          <li key={`${label} ${id}`}>
            <StateWord state={state} />
            <a href={hashOf({ view: 'services', item: label })}>
              <bdi>{line(service)}</bdi>
            </a>
            <bdi>{line(id)}</bdi>
          </li>
        ))}
      </ol>
      {instances.length === 0 || goneMs !== undefined || past.value !== undefined ? null : (
        <>
          <h3>Drain it, for example to restart the host</h3>
          <Command text={`rollcall node drain ${shellWord(item)}${flags.value}`} />
        </>
      )}
    </aside>
  );
}

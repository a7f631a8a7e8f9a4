// One node: its facts, its drain, and its instances, worst first, each with the way to its service.

import { shellWord } from '../../../common/shell-word.ts';
import { linkTo, place } from '../browser/address.ts';
import { flags, hello, nowMs, pastMs, shownNodes, shownServices } from '../browser/state.ts';
import { clusterFlags } from '../model/cli-command.ts';
import { nodeAction } from '../model/instance-actions.ts';
import { nodeInstances, onlyOn } from '../model/node-matrix.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { ConfirmedActions } from './actions.tsx';
import { Command } from './command.tsx';
import { DrainProgress } from './drain-progress.tsx';
import { StateWord } from './marks.tsx';
import { useNodeExtras } from './nodes.tsx';
import { Nothing } from './notes.tsx';

export function NodeDetails() {
  const { item } = place.value;
  const node = shownNodes.value.get(item);
  const goneMs = node?.gone;
  const { mayDrain, releases } = useNodeExtras();
  const facts = {
    Address: node?.address,
    Zone: node?.zone,
    Release: releases.get(item),
    Labels: node?.labels?.join(' '),
  };
  // The credentials of a host may drain only that host.
  const isOtherHost = hello.value?.role === 'agent' && hello.value.name !== item;
  const needsOperator = isOtherHost && Boolean(hello.value?.access?.cert ?? hello.value?.access?.user);
  const cacert = hello.value?.access?.cacert;
  const access = { ...(cacert === undefined ? {} : { cacert }), user: 'USER' };
  const drainFlags = needsOperator ? clusterFlags({ ...hello.value, access }, location.origin) : flags.value;
  const instances = nodeInstances(shownServices.value, item);
  return (
    <aside class="details opened" aria-label={`Instances on ${item}`}>
      <header>
        <h2>
          <bdi>{line(item)}</bdi>
        </h2>
        <a class="close" href={linkTo({ view: 'nodes', item: '' })} aria-label="Close the details">
          Close
        </a>
      </header>
      <dl class="node-facts">
        {Object.entries(facts).map(([name, text]) =>
          text ? (
            <div key={name}>
              <dt>{name}</dt>
              <dd>
                <bdi>{line(text)}</bdi>
              </dd>
            </div>
          ) : null,
        )}
      </dl>
      {goneMs === undefined ? null : (
        <p class="note wrong">
          Its agent has been unreachable since {exactText(goneMs, nowMs.value)}. See whether the host runs, and whether
          its agent reaches the cluster.
        </p>
      )}
      {node?.rejected?.map((text) => (
        <p key={text} class="note wrong">
          Rejected definition: <bdi>{line(text)}</bdi>
        </p>
      ))}
      {instances.length === 0 ? (
        <Nothing none={node ? 'It has no instances.' : 'No agent and no instance names this node.'} what="instances" />
      ) : null}
      <ol class="entries on-node">
        {instances.map(({ label, service, id, state, problem }) => (
          <li key={`${label} ${id}`}>
            <StateWord state={state} />
            <a href={linkTo({ view: 'services', item: label })}>
              <bdi>{line(service)}</bdi>
            </a>
            <bdi>{line(id)}</bdi>
            {problem ? <bdi class="cause">{line(problem)}</bdi> : null}
          </li>
        ))}
      </ol>
      {pastMs.value !== undefined || (node === undefined && instances.length === 0) ? null : (
        <>
          <h3>{node?.isDrained ? 'It is drained' : 'Drain it, for example to restart the host'}</h3>
          {node?.isDrained && instances.length > 0 ? <DrainProgress key={`of ${item}`} of={{ node: item }} /> : null}
          {mayDrain && node && !needsOperator ? (
            <ConfirmedActions
              key={item}
              actions={[nodeAction(item, node.isDrained === true, instances.length)]}
              lastOf={onlyOn(shownServices.value, item)}
            />
          ) : null}
          {node?.isDrained ? null : <p class="note">This command also waits until no client gets its instances:</p>}
          <Command text={`rollcall node drain ${shellWord(item)}${node?.isDrained ? ' --undo' : ''}${drainFlags}`} />
        </>
      )}
    </aside>
  );
}

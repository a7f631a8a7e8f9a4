// One instance in the details of its service: a line, and below it the steps into the answers.

import { useState } from 'preact/hooks';
import type { InstanceDetails } from '../../dashboard/messages.ts';
import { agentAccess, hello, nowMs } from '../browser/state.ts';
import { errorsText } from '../model/errors-text.ts';
import { possibilities } from '../model/instance-actions.ts';
import { line } from '../model/shown-text.ts';
import { clockText, spanText } from '../model/time-text.ts';
import { Actions, type ActionsProps } from './actions.tsx';
import { Chain } from './chain.tsx';
import { Checks } from './checks.tsx';
import { DrainProgress } from './drain-progress.tsx';
import { StateWord } from './marks.tsx';

interface InstanceProps extends ActionsProps {
  /** Open from the start; after that, only the user opens and closes it. */
  readonly startsOpen: boolean;
}

export function Instance({ service, instance, may, startsOpen }: InstanceProps) {
  const { id, node, state, errors, problem, place, tags, weight, zone } = instance;
  const since = errors?.since ?? instance.since;
  const [isOpen, setOpen] = useState(startsOpen);
  return (
    <li>
      <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          {instance.isHidden && state === 'passing' && errors === undefined ? (
            <StateWord state="draining" word="hidden" />
          ) : (
            <StateWord state={errors === undefined ? state : 'errors'} />
          )}
          <span class="id">
            <bdi>{line(id)}</bdi>
          </span>
          <span class="where">
            <bdi>{line(node)}</bdi>
          </span>
          <span class="since">
            {since === undefined ? null : (
              <time title={`for ${spanText(nowMs.value - since)}`}>{clockText(since, nowMs.value)}</time>
            )}
          </span>
          <span class="brief">
            <bdi>
              {line(
                [
                  place,
                  ...(zone === undefined ? [] : [`zone ${zone}`]),
                  ...tags,
                  ...(weight === 1 ? [] : [`weight ${weight}`]),
                ].join(' · '),
              )}
            </bdi>
          </span>
          {problem === '' ? null : <span class="problem">{line(problem)}</span>}
          {errors === undefined ? null : <span class="proxy-errors">{errorsText(state, errors)}</span>}
        </summary>
        {isOpen ? <Steps may={may} service={service} instance={instance} /> : null}
      </details>
    </li>
  );
}

function Steps({ service, instance, may }: ActionsProps) {
  const { state, chain } = instance;
  const { actions } =
    hello.value === undefined ? { actions: [] } : possibilities(hello.value, service, instance, agentAccess.value, may);
  const canUndo = actions.some(({ isUndo }) => isUndo);
  return (
    <>
      <Chain chain={chain} state={state} isHidden={instance.isHidden === true} canUndo={canUndo} />
      {state === 'draining' ? <DrainProgress service={service} slot={instance.slot} /> : null}
      <Checks instance={instance} />
      <Facts instance={instance} />
      <Actions may={may} service={service} instance={instance} />
    </>
  );
}

function Facts({ instance }: { readonly instance: InstanceDetails }) {
  const { place, ports, tags, meta, weight, priority, foreignLayout, origin, lastChange } = instance;
  const facts: (readonly [string, string])[] = [['Address', place]];
  if (ports !== undefined) facts.push(['Ports', ports.join('  ')]);
  if (tags.length > 0) facts.push(['Tags', tags.join('  ')]);
  if (weight !== 1) facts.push(['Weight', String(weight)]);
  if (priority !== 1) facts.push(['Priority', String(priority)]);
  if (foreignLayout !== undefined) facts.push(['Owner', `another system (${foreignLayout}): change it there`]);
  if (origin !== undefined) facts.push(['Origin', origin]);
  if (lastChange?.actor) {
    facts.push(['Changed by', `${lastChange.actor}, ${clockText(lastChange.atMs, nowMs.value)}`]);
  }
  return (
    <dl class="meta">
      {[...facts, ...Object.entries(meta)].map(([name, value]) => (
        <div key={name}>
          <dt>
            <bdi>{line(name)}</bdi>
          </dt>
          <dd>
            <bdi>{line(value)}</bdi>
          </dd>
        </div>
      ))}
    </dl>
  );
}

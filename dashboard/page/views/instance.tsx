// One instance in the details of its service: a line, and below it the steps into the answers.

import { useEffect, useMemo, useState } from 'preact/hooks';
import type { InstanceDetails } from '../../messages.ts';
import { type DrainedInstance, followDrain } from '../browser/follow-drain.ts';
import { Loader } from '../browser/loaded.ts';
import { agentAccess, hello, nowMs } from '../browser/state.ts';
import { errorsText } from '../model/errors-text.ts';
import { possibilities } from '../model/instance-actions.ts';
import { line, lines } from '../model/shown-text.ts';
import { clockText, spanText } from '../model/time-text.ts';
import { Actions, type ActionsProps } from './actions.tsx';
import { Chain } from './chain.tsx';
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

/** The answer of `/v1/agent/checks`, by the id of the check. */
type AgentChecks = Readonly<Record<string, { readonly Output: string }>>;

/**
 * What the steps of an instance leave out of its checks: their notes, and output of several lines. The registry has
 * only one line from an agent, so the page of that agent asks it for the rest.
 */
function Checks({ instance: { id, node, checks, isPermanent, origin } }: { readonly instance: InstanceDetails }) {
  const loader = useMemo(() => new Loader<AgentChecks>(), []);
  const isOwn = hello.value?.role === 'agent' && hello.value.name === node;
  const outputs = checks.map(({ output }) => output).join('');
  useEffect(() => {
    const filter = encodeURIComponent(`ServiceID == ${JSON.stringify(id)}`);
    loader.load(isOwn && outputs !== '' ? `../v1/agent/checks?filter=${filter}` : '');
  }, [id, isOwn, outputs]);
  const known = loader.state.value.data ?? {};
  const shown = checks.flatMap((check) => {
    // The API puts the id of the service before that of a check from a file.
    const whole = (known[check.id] ?? known[`service:${id}:${check.id}`])?.Output ?? check.output;
    const output = check.output !== '' && whole.trim().includes('\n') ? whole.trim() : '';
    return output === '' && check.notes === '' ? [] : [{ ...check, output }];
  });
  const isElsewhere = !isOwn && !isPermanent && origin === undefined && node !== '' && outputs !== '';
  if (shown.length === 0 && !isElsewhere) return null;
  return (
    <dl class="meta checks">
      {shown.map((check) => (
        <div key={check.id}>
          <dt title={line(check.id)}>
            <bdi>{check.id === `service:${id}` ? 'Check' : line(check.id)}</bdi>
          </dt>
          <dd>
            <bdi>{lines(check.notes)}</bdi>
            {check.output === '' ? null : <pre>{lines(check.output)}</pre>}
          </dd>
        </div>
      ))}
      {isElsewhere ? (
        <div>
          <dt>Output</dt>
          <dd>
            The page of the host <bdi>{line(node)}</bdi> has the whole output.
          </dd>
        </div>
      ) : null}
    </dl>
  );
}

/** When nobody gets a drained instance any more, so that it can be stopped without an error for any client. */
function DrainProgress({ service, slot }: DrainedInstance) {
  const [text, setText] = useState('');
  useEffect(() => {
    const own = new AbortController();
    void followDrain({ service, slot }, own.signal, setText);
    return () => own.abort();
  }, [service, slot]);
  return (
    <p class="drain" role="status">
      {text}
    </p>
  );
}

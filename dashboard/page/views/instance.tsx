// One instance in the details of its service: a line, and below it the steps into the answers.

import type { InstanceDetails } from '../../messages.ts';
import { amend, place as route } from '../browser/address.ts';
import { usePolled } from '../browser/polled.ts';
import { agentAccess, hello, nowMs } from '../browser/state.ts';
import { errorsText } from '../model/errors-text.ts';
import { possibilities } from '../model/instance-actions.ts';
import { line, lines } from '../model/shown-text.ts';
import { clockText, spanText } from '../model/time-text.ts';
import { Actions, type ActionsProps } from './actions.tsx';
import { Chain } from './chain.tsx';
import { DrainProgress } from './drain-progress.tsx';
import { StateWord } from './marks.tsx';

export function Instance({ details, instance }: ActionsProps) {
  const { id, node, state, errors, problem, place, tags, weight, zone } = instance;
  const since = errors?.since ?? instance.since;
  const isOpen = route.value.instance === instance.slot;
  const toggle = (event: Event): void => {
    event.preventDefault();
    amend({ instance: isOpen ? undefined : instance.slot });
  };
  return (
    <li>
      <details open={isOpen}>
        {/* biome-ignore lint/a11y/noStaticElementInteractions: a summary is a button */}
        <summary onClick={toggle}>
          {instance.isHidden && state === 'passing' && errors === undefined ? (
            <StateWord state="hidden" />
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
        {isOpen ? <Steps details={details} instance={instance} /> : null}
      </details>
    </li>
  );
}

function Steps({ details, instance }: ActionsProps) {
  const { may, name: service } = details;
  const { state, chain } = instance;
  const { actions } =
    hello.value === undefined ? { actions: [] } : possibilities(hello.value, service, instance, agentAccess.value, may);
  const canUndo = actions.some(({ isUndo }) => isUndo);
  return (
    <>
      <Chain chain={chain} state={state} isHidden={instance.isHidden === true} canUndo={canUndo} />
      {state === 'draining' ? <DrainProgress of={{ service, slot: instance.slot }} /> : null}
      <Checks instance={instance} />
      <Facts instance={instance} />
      <Actions details={details} instance={instance} />
    </>
  );
}

function Facts({ instance }: { readonly instance: InstanceDetails }) {
  const { place, ports, tags, meta, weight, priority, foreignLayout, origin, lastChange } = instance;
  const facts: (readonly [string, string])[] = [['Address', place]];
  if (instance.checkUrls.length > 0) facts.push(['Checked at', instance.checkUrls.join('  ')]);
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
 * What the steps of an instance leave out of its checks: their names and notes, and output of several lines. The registry has
 * only one line from an agent, so the page of that agent asks it for the rest.
 */
function Checks({ instance: { id, node, checks, isPermanent, origin } }: { readonly instance: InstanceDetails }) {
  const isOwn = hello.value?.role === 'agent' && hello.value.name === node;
  const outputs = checks.map(({ output }) => output).join('');
  const filter = encodeURIComponent(`ServiceID == ${JSON.stringify(id)}`);
  const path = isOwn && outputs !== '' ? `../v1/agent/checks?filter=${filter}` : '';
  const known = usePolled<AgentChecks>(path, undefined, outputs).data ?? {};
  const shown = checks.map((check) => {
    // The API puts the id of the service before that of a check from a file.
    const whole = (known[check.id] ?? known[`service:${id}:${check.id}`])?.Output ?? check.output;
    const output = check.output !== '' && whole.trim().includes('\n') ? whole.trim() : '';
    return { ...check, output };
  });
  const isElsewhere = !isOwn && !isPermanent && origin === undefined && node !== '' && outputs !== '';
  if (shown.length === 0 && !isElsewhere) return null;
  return (
    <dl class="meta checks">
      {shown.map((check) => (
        <div key={check.id}>
          <dt>Check</dt>
          <dd>
            <bdi title={line(check.id)}>{line(check.name)}</bdi> <StateWord state={check.status} />
            {check.notes === '' ? null : <p>{lines(check.notes)}</p>}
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

// The way of an instance into the answers, step by step: the same that `rollcall explain` prints.

import { useState } from 'preact/hooks';
import type { InstanceState } from '../../../registry/overview/instance-state.ts';
import type { ChainLink } from '../../../registry/records/instances/verdict.ts';
import { nowMs } from '../browser/state.ts';
import { shapeOf } from '../model/mark-shapes.ts';
import { line } from '../model/shown-text.ts';
import { clockText } from '../model/time-text.ts';

const states = { ok: 'passing', warning: 'warning', broken: 'critical' } as const;
const names: Readonly<Record<ChainLink['link'], string>> = {
  registered: 'Registered',
  lease: 'Lease',
  checks: 'Checks',
  maintenance: 'Maintenance',
  held: 'Held',
  answered: 'Available',
};

/** The step that such an instance has not passed. */
const calmLinks: Partial<Record<InstanceState, ChainLink['link']>> = {
  hidden: 'answered',
  unchecked: 'checks',
  draining: 'maintenance',
  maintenance: 'maintenance',
};

interface ChainProps {
  readonly chain: readonly ChainLink[];
  /** What keeps an instance out of the answers without being a failure. */
  readonly state: InstanceState;
  /** A split hides it on purpose, so it has not failed. */
  readonly isHidden: boolean;
  /** A button below does what the advice says. */
  readonly canUndo: boolean;
}

export function Chain({ chain, state: own, isHidden, canUndo }: ChainProps) {
  const whole = isHidden ? 'hidden' : own;
  const calmLink = calmLinks[whole];
  const isCalm = ({ link, state }: ChainLink): boolean =>
    calmLink !== undefined && state === 'broken' && (link === calmLink || link === 'answered');
  return (
    <ol class="chain">
      {chain.filter(isTelling).map((step) => {
        const { link, state, sinceMs, evidence, advice } = step;
        const mark = isCalm(step) ? whole : states[state];
        return (
          <li key={link} class={isCalm(step) ? `calm ${whole}` : state}>
            <StepMark state={mark} word={isCalm(step) ? whole : state} />
            <b>{names[link]}</b>
            <span class="evidence">
              <Evidence text={line(withClockTimes(evidence))} />
              {sinceMs === undefined || state === 'ok' ? '' : `, since ${clockText(sinceMs, nowMs.value)}`}
            </span>
            {advice === '' || (canUndo && link === 'maintenance') ? null : <span class="advice">{line(advice)}</span>}
          </li>
        );
      })}
    </ol>
  );
}

/** Some checks report whole pages: the first lines say what is wrong. */
const evidenceShown = 240;

function Evidence({ text }: { readonly text: string }) {
  const [isWhole, setWhole] = useState(false);
  if (isWhole || text.length <= 1.5 * evidenceShown) return <>{text}</>;
  return (
    <>
      {text.slice(0, evidenceShown)}…{' '}
      <button type="button" class="more" onClick={() => setWhole(true)}>
        Show all
      </button>
    </>
  );
}

/** The server writes times for all time zones. */
function withClockTimes(text: string): string {
  return text.replace(/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => clockText(Date.parse(time), nowMs.value));
}

/** Holds are rare: an instance that is not held needs no line for that. */
function isTelling({ link, state }: ChainLink): boolean {
  return link !== 'held' || state !== 'ok';
}

function StepMark({ state, word }: { readonly state: InstanceState; readonly word: string }) {
  return (
    <svg role="img" aria-label={word} width="8" height="8" viewBox="0 0 8 8">
      <path class={`mark ${state}`} d={shapeOf(state)} />
    </svg>
  );
}

// The history of up to a day as a slider: how much happened when, and the page as it was at any of these times.

import { amend } from '../browser/address.ts';
import { chosenMs, isPastAwaited, nowMs, pastProblem, timeline } from '../browser/state.ts';
import { clockText, fieldText, lastTimeAt } from '../model/time-text.ts';

const barWidth = 10;
const barHeight = 22;
/** Failures have a mark below the line, so that nobody needs to see colors. */
const failure = { y: 24, height: 4 };

/** Undefined: back to the present. */
const goTo = (at: number | undefined): void => amend({ at });

export function TimeSlider() {
  // A new cluster has no past yet.
  if (chosenMs.value === undefined && (timeline.value?.startMs ?? Infinity) >= nowMs.value) return null;
  const { events = [], partMs = 1, startMs = nowMs.value } = timeline.value ?? {};
  const endMs = nowMs.value;
  const stepMs = endMs - startMs < 3_600_000 ? 1_000 : 10_000;
  const maxMs = startMs + Math.ceil((endMs - startMs) / stepMs) * stepMs;
  // The bars end where the timeline was made, and time goes on.
  const width = Math.max(events.findLastIndex(Boolean) + 1, (endMs - startMs) / partMs, 1) * barWidth;
  const atMs = chosenMs.value ?? endMs;
  return (
    <div class="time-slider">
      <svg aria-hidden="true" preserveAspectRatio="none" viewBox={`0 0 ${width} ${failure.y + failure.height}`}>
        <rect class="base" width={width} y={barHeight} height="1" />
        <Bars />
      </svg>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={chosenMs.value === undefined ? 'now' : clockText(atMs, endMs)}
        min={startMs}
        max={maxMs}
        step={stepMs}
        value={chosenMs.value ?? maxMs}
        onInput={(event) => {
          const chosen = event.currentTarget.valueAsNumber;
          goTo(chosen < endMs ? chosen : undefined);
        }}
      />
      <p>
        <span>{clockText(startMs, endMs)}</span>
        <span class="legend">Events; failures are marked below the line</span>
        {isPastAwaited.value ? <span class="awaited">Reading {clockText(atMs, endMs)}…</span> : null}
        <TimeField atMs={chosenMs.value} nowMs={endMs} />
        {pastProblem.value === '' ? null : (
          <span class="wrong">
            {clockText(atMs, endMs)}: {pastProblem.value}; this is the present
          </span>
        )}
        {chosenMs.value === undefined ? (
          <span>now</span>
        ) : (
          <button type="button" onClick={() => goTo(undefined)}>
            Back to now
          </button>
        )}
      </p>
    </div>
  );
}

interface TimeFieldProps {
  readonly atMs: number | undefined;
  readonly nowMs: number;
}

/** A pixel of the slider is a minute: this leads to the exact one. */
function TimeField({ atMs, nowMs: latestMs }: TimeFieldProps) {
  return (
    <label>
      Go to{' '}
      <input
        type="time"
        value={atMs === undefined ? '' : fieldText(atMs)}
        onChange={(event) => {
          const chosen = lastTimeAt(event.currentTarget.value, latestMs);
          if (chosen !== undefined) goTo(chosen);
        }}
      />
    </label>
  );
}

/** Drawn again only when the journal has new entries, not every second. */
function Bars() {
  if (timeline.value === undefined) return null;
  const { startMs, partMs, events, failures } = timeline.value;
  const most = Math.max(1, ...events);
  // One busy moment must not hide all others.
  const heightOf = (count: number): number =>
    count === 0 ? 0 : Math.max(2, (barHeight * Math.log1p(count)) / Math.log1p(most));
  return (
    <g>
      {events.map((count, part) => {
        const place = { x: part * barWidth + 1, width: barWidth - 2 };
        const hasFailed = failures[part] !== 0;
        return (
          <g key={startMs + part * partMs} class={hasFailed ? 'failing' : ''}>
            <rect {...place} y={barHeight - heightOf(count)} height={heightOf(count)} />
            {hasFailed ? <rect {...place} {...failure} /> : null}
          </g>
        );
      })}
    </g>
  );
}

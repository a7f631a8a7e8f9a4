// The top of the page: the sentence that says how things are, and the facts about the cluster.

import { useLayoutEffect, useRef } from 'preact/hooks';
import { linkTo, place } from '../browser/address.ts';
import { datacenter } from '../browser/server.ts';
import { cluster as clusterFacts, isCurrent, isLoaded, nowMs, overview, past, verdict } from '../browser/state.ts';
import { keepViewSteady, standOf } from '../browser/steady-view.ts';
import { isNarrow } from '../browser/width.ts';
import { bytesText } from '../model/bytes-text.ts';
import { clusterSentence } from '../model/cluster-text.ts';
import { short } from '../model/shown-text.ts';
import { clockText, spanText } from '../model/time-text.ts';
import { StateWord } from './marks.tsx';

export function Verdict() {
  const { tone, text, problems: all, more: hidden, caveat } = verdict.value;
  const isBrief = place.value.view !== 'services';
  // Other views have the sentence only if they may not show the present. `ProblemCount` stands for the rest.
  const isUnseen = isBrief && isCurrent.value && past.value === undefined;
  const problems = isBrief ? [] : isNarrow.value ? all.slice(0, 1) : all;
  const more = isBrief ? 0 : hidden + all.length - problems.length;
  // A screen reader must not read the sentence every second.
  const [, steady = text, ticking = ''] = /^(.+)( for \d+ \w+\.)$/.exec(text) ?? [];
  // The first sentence is the problem itself.
  const isAlarm = tone === 'bad' && (all.length === 0 || caveat !== '');
  const box = useRef<HTMLDivElement>(null);
  const before = box.current && standOf(box.current);
  useLayoutEffect(() => {
    if (before) keepViewSteady(box.current!, before);
  });
  return (
    <div ref={box} class={isUnseen ? 'verdict unseen' : 'verdict'}>
      <h1 aria-live="polite" class={isAlarm ? 'bad' : ''}>
        {steady}
        <span aria-live="off">{ticking}</span>
        {problems.map(({ place: target, name, text: problem, tone: problemTone }) => (
          <a key={`${target.view} ${name}`} class={problemTone} href={linkTo(target)}>
            <b>
              <bdi>{short(name, 40)}</bdi>:
            </b>{' '}
            {problem}.
          </a>
        ))}
        {more === 0 ? null : (
          <a class="more" href={linkTo({ view: 'services', item: '' })}>
            {more} more with problems
          </a>
        )}
      </h1>
      {caveat === '' ? null : <p class="caveat">{caveat}</p>}
    </div>
  );
}

/** Leads from the other views to the sentence. */
export function ProblemCount() {
  const { more, problems } = verdict.value;
  const count = problems.length + more;
  if (count === 0 || place.value.view === 'services') return null;
  const text = `${count} ${count === 1 ? 'problem' : 'problems'}`;
  return (
    <a aria-label={text} href={linkTo({ view: 'services', item: '' })}>
      <StateWord
        state={problems[0]?.tone === 'bad' ? 'critical' : 'warning'}
        word={isNarrow.value ? String(count) : text}
      />
    </a>
  );
}

const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The cluster, how old everything on the page is, and the zone of all times. */
export function Facts() {
  return (
    <dl class="facts">
      {past.value === undefined && datacenter === '' ? <ClusterFacts /> : null}
      <div>
        <dt>Data</dt>
        <dd>
          {past.value !== undefined ? (
            <StateWord state="held" word={`as of ${clockText(past.value.at, nowMs.value)}`} />
          ) : isCurrent.value ? (
            <StateWord state="passing" word="live" />
          ) : !isLoaded.value ? (
            '…'
          ) : (
            <Age />
          )}
        </dd>
      </div>
      <div>
        <dt>Times</dt>
        <dd>{timeZone}</dd>
      </div>
    </dl>
  );
}

/** Leader, quorum and space, which are known for the present only. */
function ClusterFacts() {
  const cluster = clusterFacts.value;
  const isImpaired = cluster?.members.some(({ role }) => role === 'silent') === true;
  const leader = cluster?.members.find(({ role }) => role === 'leader');
  const used = Math.max(0, ...(cluster?.members ?? []).map(({ bytesInUse = 0 }) => bytesInUse));
  const quota = leader?.quotaBytes ?? 0;
  return (
    <>
      <div class="leader">
        <dt>Leader</dt>
        <dd>{cluster === undefined ? '…' : cluster.leader === '' ? 'none' : short(cluster.leader, 30)}</dd>
      </div>
      <div>
        <dt>Members</dt>
        <dd class={isImpaired ? 'wrong' : ''}>{cluster === undefined ? '…' : clusterSentence(cluster)}</dd>
      </div>
      <div class="size">
        <dt>Space</dt>
        <dd>{used === 0 ? '…' : `${bytesText(used)}${quota === 0 ? '' : ` of ${bytesText(quota)}`}`}</dd>
      </div>
    </>
  );
}

function Age() {
  const { at = nowMs.value, lostForMs = 0 } = overview.value.latest ?? {};
  return <StateWord state="critical" word={`${spanText(nowMs.value - at + lostForMs)} old`} />;
}

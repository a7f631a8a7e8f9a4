// Shows what somebody else has done to a key since a draft began, and lets the person decide. No choice
// writes anything: the draft continues from the new value, and is reviewed again.

import { useEffect, useMemo, useState } from 'preact/hooks';
import type { KeyDetails } from '../../../registry/kv/key-messages.ts';
import { type Draft, setDraft } from '../browser/drafts.ts';
import { wholeValue } from '../browser/key-requests.ts';
import { problemText } from '../browser/server.ts';
import { type Content, isSame } from '../model/key-content.ts';
import { lineMerge } from '../model/line-merge.ts';
import { line } from '../model/shown-text.ts';
import { Confirm } from './confirm.tsx';
import { KeyDiff } from './key-diff.tsx';
import { editText } from './key-history.tsx';

interface KeyConflictProps {
  readonly id: string;
  readonly draft: Draft;
  readonly details: KeyDetails;
  readonly end: (notice: string) => void;
}

/** To be made again for each revision of `details`. */
export function KeyConflict({ details: { current, edits }, draft, end, id }: KeyConflictProps) {
  const [theirs, setTheirs] = useState<Content | undefined>(undefined);
  const [problem, setProblem] = useState('');
  const { after, before, kind } = draft;
  const load = (): void => {
    setProblem('');
    wholeValue(id, current).then(setTheirs, (error: unknown) => setProblem(problemText(error)));
  };
  useEffect(load, []);
  const hasArrived = draft.isSent === true && theirs !== undefined && isSame(theirs, after);
  useEffect(() => {
    if (hasArrived) end('The key has your change.');
  }, [hasArrived]);
  const merged = useMemo(() => {
    if (kind !== 'typed' || typeof before !== 'string' || typeof after !== 'string') return undefined;
    return typeof theirs === 'string' ? lineMerge(before, [after, theirs]) : undefined;
  }, [kind, before, after, theirs]);
  if (problem !== '') {
    return (
      <p class="note wrong" role="alert">
        The key has changed, and its new value cannot be read: {line(problem)}{' '}
        <button type="button" onClick={load}>
          Try again
        </button>
      </p>
    );
  }
  if (theirs === undefined || hasArrived) return null;
  const revision = current?.revision ?? 0;
  const go = (next: Content): void =>
    setDraft(id, { ...draft, revision, before: theirs, after: next, isReviewed: true, isSent: false });
  const [last] = edits;
  const isRecorded = current ? last?.revision === revision : last?.verb === 'deleted' && last.revision > draft.revision;
  const verb = theirs === null ? 'deleted' : before === null ? 'created' : 'changed';
  return (
    <div class="conflict">
      <p role="alert">
        <b>Meanwhile, this key was {isRecorded ? editText(last!) : verb}.</b> Your change is not saved. This is the
        other one:
      </p>
      <KeyDiff before={before} after={theirs} />
      {merged === undefined && kind === 'typed' && theirs !== null ? (
        <p class="note">The two cannot be merged. Copy what you need into your text, or keep yours as it is.</p>
      ) : null}
      <p class="buttons">
        {merged === undefined ? null : (
          <button type="button" class="main" onClick={() => go(merged)}>
            Merge both…
          </button>
        )}
        {isSame(theirs, after) ? null : (
          <button type="button" onClick={() => go(after)}>
            {after === null ? 'Delete it anyway…' : 'Keep only mine…'}
          </button>
        )}
        <Confirm onClick={() => end('Nothing was changed.')}>Discard mine</Confirm>
      </p>
    </div>
  );
}

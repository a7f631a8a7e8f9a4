// Who has confirmed a drain, and when no client gets its instances any more, so that they can be stopped.

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { DrainState } from '../../messages.ts';
import { usePolled } from '../browser/polled.ts';
import { drainText } from '../model/drain-text.ts';
import { namesText } from '../model/usage-text.ts';
import { Unknown } from './notes.tsx';

/** While somebody is missing; after half a minute of that; and afterwards, because a host may fall silent. */
const periodsMs = { soon: 1_000, late: 5_000, done: 30_000 } as const;
const soonForMs = 30_000;
const namesMax = 12;

type Subject = { readonly service: string; readonly slot: string } | { readonly node: string };

export function DrainProgress({ of: subject }: { readonly of: Subject }): JSX.Element | null {
  const [pace, setPace] = useState<keyof typeof periodsMs>('soon');
  const [hasExpired, setExpired] = useState(false);
  const loaded = usePolled<DrainState | false>(`data/drain?${new URLSearchParams(subject)}`, periodsMs[pace]);
  const state = loaded.problem === '' ? loaded.data : undefined;
  const isDone = state === false || state?.missing.length === 0;
  useEffect(() => {
    setPace(isDone ? 'done' : 'soon');
    setExpired(false);
    const timer = isDone
      ? setTimeout(() => setExpired(true), state ? 1000 * state.ttlSeconds : 0)
      : setTimeout(() => setPace('late'), soonForMs);
    return () => clearTimeout(timer);
  }, [isDone]);
  if (state === false) return null;
  return (
    <div class="drain" role="status">
      {state === undefined ? (
        <Unknown of={{ ...loaded, data: undefined }} />
      ) : (
        <>
          <p>{drainText(state, isDone && hasExpired, 'node' in subject ? 'its instances' : 'it')}</p>
          {state.confirmed === 0 ? null : (
            <small>Confirmed by {namesText({ first: state.confirmedBy, total: state.confirmed }, namesMax)}.</small>
          )}
        </>
      )}
    </div>
  );
}

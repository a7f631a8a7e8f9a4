// Changes the split of a service, or takes a tag out. Both open the same form, so each change is confirmed first.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { ServiceDetails, Shares } from '../../messages.ts';
import { useChange } from '../browser/change.ts';
import { line, short } from '../model/shown-text.ts';
import { Cancel, Confirm } from './confirm.tsx';

/** Further tags of the instances get no field. */
const otherTagsMax = 8;

/** It stays as it is while the details are loaded again. */
interface Draft {
  readonly was: Shares;
  readonly shares: readonly { readonly tag: string; readonly percent?: number }[];
}

export function SplitActions({
  details,
  onChange,
}: {
  readonly details: ServiceDetails;
  readonly onChange: () => void;
}) {
  const { instances, label, may, split = [] } = details;
  const [draft, setDraft] = useState<Draft | undefined>(undefined);
  const { isBusy, problem, send } = useChange(draft);
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => box.current?.querySelector('input')?.focus(), [draft]);
  const tags = new Set(instances.flatMap((instance) => instance.tags));
  const others = [...tags].filter((tag) => !split.some((it) => it.tag === tag)).sort();
  if (!may?.split || split.length + others.length === 0) return null;
  const open = (shares: Shares): void =>
    setDraft({ was: split, shares: [...shares, ...others.slice(0, otherTagsMax).map((tag) => ({ tag }))] });
  const save = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const texts = new FormData(event.currentTarget as HTMLFormElement).getAll('percent');
    const shares = draft!.shares.flatMap(({ tag }, at) =>
      texts[at] === '' ? [] : { tag, percent: Number(texts[at]) },
    );
    const query = new URLSearchParams({ split: JSON.stringify(shares), was: JSON.stringify(draft!.was) });
    if (await send(`data/split/${encodeURIComponent(label)}?${query}`, 'POST')) setDraft(undefined);
    onChange();
  };
  return (
    <div ref={box} class="actions split">
      {draft === undefined ? (
        <>
          <button type="button" onClick={() => open(split)}>
            {split.length === 0 ? 'Split the traffic…' : 'Change the split…'}
          </button>
          {split
            .filter(({ percent }) => percent > 0 && percent < 100)
            .map(({ tag }) => (
              <button
                key={tag}
                type="button"
                onClick={() => open(split.map((it) => (it.tag === tag ? { tag, percent: 0 } : it)))}
              >
                Take <bdi>{short(tag, 24)}</bdi> out…
              </button>
            ))}
        </>
      ) : (
        <form aria-label="Split" onSubmit={(event) => void save(event)}>
          {draft.shares.map(({ percent, tag }) => (
            <label key={tag}>
              <bdi>{line(tag)}</bdi>
              <input name="percent" type="number" min="0" max="100" step="0.01" defaultValue={String(percent ?? '')} />%
            </label>
          ))}
          <p class="note">A tag with 0 gets no traffic. All instances without a share get the remainder.</p>
          <Confirm isBusy={isBusy}>Save the split</Confirm>
          <Cancel isBusy={isBusy} onClick={() => setDraft(undefined)} />
        </form>
      )}
      {problem === '' ? null : (
        <p class="wrong" role="alert">
          {line(problem)}
        </p>
      )}
    </div>
  );
}

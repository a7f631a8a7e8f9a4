// The keys of a review or of its result, in groups. In an import, each key opens to show its difference.

import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { saveFile } from '../browser/key-requests.ts';
import { keysText } from '../model/export-file.ts';
import { groupsOf, type Step } from '../model/folder-plan.ts';
import { bytesOfLatin1, type Content, contentOf } from '../model/key-content.ts';
import { nameBytes } from '../model/key-ids.ts';
import { lookText } from '../model/name-look.ts';
import { line } from '../model/shown-text.ts';
import { KeyDiff } from './key-diff.tsx';
import { KeyName } from './key-name.tsx';

const shownAtFirst = 10;
const shownMax = 1_000;

interface StepsProps {
  readonly steps: readonly Step[];
  readonly hasDiffs?: boolean;
}

export function FolderSteps({ hasDiffs = false, steps }: StepsProps): JSX.Element {
  const groups = useMemo(() => groupsOf(steps), [steps]);
  return (
    <>
      {groups.map((group) => (
        <Group key={group[0]!.group} steps={group} hasDiffs={hasDiffs} />
      ))}
    </>
  );
}

function Group({ hasDiffs, steps }: StepsProps): JSX.Element {
  const [shown, setShown] = useState(shownAtFirst);
  const { group, state } = steps[0]!;
  const save = (): void =>
    saveFile('names.txt', new Blob(steps.map(({ seen }) => `${lookText(nameBytes(seen.key))}\n`)));
  return (
    <details class="folder-steps" open={state !== 'fine'}>
      <summary class={state}>
        {line(group)}: {keysText(steps.length)}
      </summary>
      <ul>
        {steps.slice(0, shown).map((step) => (
          <li key={step.seen.key}>
            {hasDiffs && step.entry ? <Change step={step} /> : <KeyName id={step.seen.key} />}
          </li>
        ))}
        {steps.length <= shown ? null : (
          <li>
            <button type="button" onClick={shown < shownMax ? () => setShown(shownMax) : save}>
              {shown < shownMax ? `Show ${Math.min(steps.length, shownMax) - shown} more` : 'Download all names'}
            </button>
          </li>
        )}
      </ul>
    </details>
  );
}

function Change({ step: { entry, seen } }: { readonly step: Step }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const content = (value?: string): Content => (value === undefined ? null : contentOf(bytesOfLatin1(atob(value))));
  const { flags = '0' } = seen;
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <KeyName id={seen.key} />
        {flags === entry?.flags ? null : <i>{` flags ${flags} → ${entry?.flags}`}</i>}
      </summary>
      {isOpen ? <KeyDiff before={content(seen.value)} after={content(entry?.value)} /> : null}
    </details>
  );
}

// The chosen folder: its export, import and deletion, each as a review, then the progress, then the result.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { linkTo } from '../browser/address.ts';
import { type Job, job, type Review, review, startJob, type Wish } from '../browser/folder-requests.ts';
import { saveFile } from '../browser/key-requests.ts';
import { problemText } from '../browser/server.ts';
import { keyAccess } from '../browser/state.ts';
import { bytesText } from '../model/bytes-text.ts';
import { exportText, folderLimits, keysText } from '../model/export-file.ts';
import { entriesFolder, folderItem, isWithin, keyName } from '../model/key-ids.ts';
import { Confirm } from './confirm.tsx';
import { FolderSteps } from './folder-steps.tsx';
import { KeyName } from './key-name.tsx';
import { Alert } from './notes.tsx';

const rootNames: ReadonlyMap<string, string> = new Map([
  [entriesFolder, "Consul's KV"],
  ['', 'All plain keys'],
]);

const mixedText = 'The folder changed while it was read, so the keys may be from different moments.';
const notes = {
  Export: 'The file has the values unencrypted, and no locks or leases.',
  Import: 'Keys are written one by one. A key that changes after this review is left alone, and none is deleted.',
  Delete: 'Keys are deleted one by one, also locked ones. A key that changes or appears after this review stays.',
} as const;

export function ChosenFolder({ id }: { readonly id: string }): JSX.Element {
  const [wish, setWish] = useState<Wish | undefined>(undefined);
  const title = useRef<HTMLHeadingElement>(null);
  const current = job.value;
  useEffect(() => {
    if (wish === undefined && current === undefined) title.current?.focus({ preventScroll: true });
  }, [wish, current]);
  useEffect(() => {
    if (current?.folder !== id && current?.results?.every(({ state }) => state === 'fine')) job.value = undefined;
  }, [current]);
  return (
    <article>
      <header>
        <h2 ref={title} tabIndex={-1}>
          {rootNames.get(id) ?? <KeyName id={id} />}
        </h2>
        <a class="close" href={linkTo({ view: 'keys', item: '' })}>
          Close
        </a>
      </header>
      <p class="note">
        The {isWithin(id, entriesFolder) ? "keys of Consul's KV" : 'plain keys'} that you may see here, with all
        subfolders.
      </p>
      {current?.folder === id ? (
        <Progress current={current} />
      ) : current !== undefined ? (
        <a class="link" href={linkTo({ view: 'keys', item: folderItem + current.folder })}>
          First finish the work on another folder.
        </a>
      ) : wish === undefined ? (
        <Choice choose={setWish} />
      ) : (
        <Reviewed key={wish} id={id} wish={wish} choose={setWish} />
      )}
    </article>
  );
}

type Choose = (wish: Wish | undefined) => void;

function Choice({ choose }: { readonly choose: Choose }): JSX.Element {
  const picker = useRef<HTMLInputElement>(null);
  const take = (file?: File): void => choose(file && { verb: 'Import', file, isRelative: false });
  return (
    <>
      <p class="buttons">
        <button type="button" onClick={() => choose({ verb: 'Export' })}>
          Export…
        </button>
        {keyAccess.value === 'write' ? (
          <>
            <button type="button" onClick={() => picker.current?.click()}>
              Import…
            </button>
            <input ref={picker} type="file" hidden onChange={(event) => take(event.currentTarget.files?.[0])} />
            <button type="button" onClick={() => choose({ verb: 'Delete' })}>
              Delete…
            </button>
          </>
        ) : null}
      </p>
      <p class="note">
        You get a review first. Files have the JSON of <code>consul kv export</code>. The limits are{' '}
        {keysText(folderLimits.keys)} and {bytesText(folderLimits.fileBytes)}.
      </p>
    </>
  );
}

interface ReviewedProps {
  readonly id: string;
  readonly wish: Wish;
  readonly choose: Choose;
}

/** To be made again for each wish. */
function Reviewed({ choose, id, wish }: ReviewedProps): JSX.Element {
  const [found, setFound] = useState<Review | undefined>(undefined);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    const reading = new AbortController();
    review(id, wish, reading.signal).then(setFound, (error: unknown) => setProblem(problemText(error)));
    return () => reading.abort();
  }, []);
  const { verb } = wish;
  const steps = found?.steps ?? [];
  const due = steps.filter(({ state }) => state === 'due');
  const action = `${verb} ${keysText(due.length)}`;
  const confirm = (): void => {
    if (verb === 'Export') {
      const name = rootNames.has(id) ? 'keys' : keyName(id).split('/').at(-2);
      saveFile(`${name || 'keys'}.json`, new Blob([exportText(due.map(({ entry }) => entry!))]));
    } else void startJob(id, verb, steps);
    choose(undefined);
  };
  const question = due.length > 0 ? `${action}?` : `There is nothing to ${verb.toLowerCase()}.`;
  return (
    <Stage title={problem !== '' ? 'Nothing was done.' : found === undefined ? 'Reading the keys…' : question}>
      <Alert text={problem || (found?.isMixed ? mixedText : '')} />
      {wish.verb === 'Import' && problem === '' && !rootNames.has(id) ? (
        <label>
          <input
            type="checkbox"
            checked={wish.isRelative}
            onChange={() => choose({ ...wish, isRelative: !wish.isRelative })}
          />{' '}
          Put <KeyName id={id} /> before each name of the file
        </label>
      ) : null}
      <FolderSteps steps={steps} hasDiffs={verb === 'Import'} />
      {due.length === 0 ? null : <p class="note">{notes[verb]}</p>}
      <p class="buttons">
        {due.length === 0 ? null : (
          <Confirm look={verb === 'Delete' ? 'final' : 'main'} onClick={confirm}>
            {action}
          </Confirm>
        )}
        <button type="button" onClick={() => choose(undefined)}>
          Cancel
        </button>
      </p>
    </Stage>
  );
}

export function jobText({ results, verb }: Job): string {
  const isPartial = results?.some(({ state }) => state === 'wrong');
  const state = results === undefined ? 'running' : isPartial ? 'not complete' : 'complete';
  return `The ${verb === 'Import' ? 'import' : 'deletion'} is ${state}.`;
}

function Progress({ current }: { readonly current: Job }): JSX.Element {
  const { answered, isStopped, results, total } = current;
  return results === undefined ? (
    <Stage key="running" title={jobText(current)}>
      <label>
        <progress max={total} value={answered.value} /> {answered.value.toLocaleString('en')} of {keysText(total)}
      </label>
      <p class="buttons">
        <button type="button" disabled={isStopped.value} onClick={() => (isStopped.value = true)}>
          Stop
        </button>
      </p>
    </Stage>
  ) : (
    <Stage key="ended" title={jobText(current)}>
      <FolderSteps steps={results} />
      <p class="buttons">
        <button type="button" onClick={() => (job.value = undefined)}>
          Done
        </button>
      </p>
    </Stage>
  );
}

function Stage({ children, title }: { readonly title: string; readonly children: ComponentChildren }): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current?.focus(), []);
  return (
    <div class="review">
      <h3 ref={heading} tabIndex={-1} aria-live="polite">
        {title}
      </h3>
      {children}
    </div>
  );
}

// A draft on its way to the store: typing, the difference, and saving. The draft ends only when the
// server has it, or the person discards it.

import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { KeyDetails } from '../../../registry/kv/key-messages.ts';
import { linkTo } from '../browser/address.ts';
import { type Draft, drafts, isWork, setDraft } from '../browser/drafts.ts';
import type * as KeyEditor from '../browser/key-editor.ts';
import type { Editor } from '../browser/key-editor.ts';
import { sendDraft } from '../browser/key-requests.ts';
import { Declined, problemText, Refused } from '../browser/server.ts';
import { isSame } from '../model/key-content.ts';
import { keyName, newItem } from '../model/key-ids.ts';
import type { Format } from '../model/value-check.ts';
import { Confirm } from './confirm.tsx';
import { KeyConflict } from './key-conflict.tsx';
import { KeyDiff, valueText } from './key-diff.tsx';
import { Alert } from './notes.tsx';

const formats: readonly Format[] = ['text', 'JSON', 'YAML'];
const words = {
  typed: { title: 'Save this change?', verb: 'Save', done: 'Saved.' },
  upload: { title: 'Save this file as the value?', verb: 'Save', done: 'Saved.' },
  delete: { title: 'Delete this key?', verb: 'Delete', done: 'Deleted.' },
  'put-back': { title: 'Put this value back?', verb: 'Put back', done: 'The value is back.' },
} as const;

interface KeyChangeProps {
  readonly id: string;
  readonly draft: Draft;
  /** Undefined while the key cannot be read. */
  readonly details: KeyDetails | undefined;
  /** Brings `details` up to date. Never rejects. */
  readonly read: () => Promise<void>;
  readonly end: (notice: string) => void;
}

export function KeyChange({ details, draft, end, id, read }: KeyChangeProps) {
  const { after, before, isReviewed, kind } = draft;
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState('');
  const editor = useRef<Editor | undefined>(undefined);
  const text = typeof after === 'string' && kind !== 'put-back' ? after : undefined;
  useEffect(() => {
    if (text !== undefined) loadEditor();
  }, []);
  const script = typeof editorScript.value === 'object' ? editorScript.value : undefined;
  const guess = (value: unknown): Format => script?.guessFormat(keyName(id), String(value ?? '')) ?? 'text';
  // A mistake in the first line must not turn the check off.
  const format = draft.format ?? [text, before].map(guess).find((each) => each !== 'text') ?? 'text';
  const revision = details && (details.current?.revision ?? 0);
  const isBehind = !isBusy && details !== undefined && revision !== draft.revision;
  const update = (fields: Partial<Draft>): void => setDraft(id, { ...drafts.peek().get(id)!, ...fields });
  const review = (): void => update({ isReviewed: true });
  const save = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setProblem('');
    update({ isSent: true });
    try {
      const outcome = await sendDraft(id, draft);
      await read();
      // The person may have left, come back and typed on.
      if (outcome !== 'conflict' && drafts.peek().get(id)?.after === after) {
        const unrecorded =
          outcome === 'unrecorded'
            ? ' The history lacks this change or the earlier value, because you may not write them or the cluster is full.'
            : '';
        end(outcome === 'same' ? 'The key has your change.' : words[kind].done + unrecorded);
      }
    } catch (error) {
      const advice =
        error instanceof Declined || error instanceof Refused ? '' : ', and trying again cannot write it twice';
      setProblem(`${problemText(error)}. Your change is kept here${advice}.`);
    }
    setBusy(false);
  };
  const isTyping = kind === 'typed' && (!isReviewed || isBehind);
  const mistake = useMemo(
    () => (isReviewed && !isBehind && text !== undefined ? script?.syntaxProblem(format, text) : undefined),
    [isReviewed, isBehind, script, format, text],
  );
  const isChecking = text !== undefined && editorScript.value === undefined;
  return (
    <>
      {editorScript.value === 'failed' && text !== undefined ? (
        <p class="note wrong">The editor could not be loaded, so nothing is checked. Reload the page: drafts stay.</p>
      ) : null}
      {kind !== 'typed' ? null : script !== undefined ? (
        <KeyText
          key={draft.revision}
          script={script}
          editor={editor}
          text={text!}
          format={format}
          isHidden={!isTyping}
          onChange={(typed) => update({ after: typed, isSent: false })}
          onSubmit={review}
        />
      ) : isTyping ? (
        <pre class="output">{valueText(text!)}</pre>
      ) : null}
      {isBehind ? (
        <KeyConflict key={`to ${revision}`} id={id} draft={draft} details={details} end={end} />
      ) : isTyping ? (
        <Typing
          id={id}
          draft={draft}
          format={format}
          update={update}
          find={() => editor.current?.find()}
          discard={() => end('')}
        />
      ) : isChecking ? null : (
        <Review draft={draft} details={details} warning={mistake && `This is not valid ${format}: ${mistake}`}>
          {isSame(before, after) ? null : (
            <Confirm look={kind === 'delete' || mistake ? 'final' : 'main'} isBusy={isBusy} onClick={() => void save()}>
              {words[kind].verb}
              {mistake ? ' anyway' : ''}
            </Confirm>
          )}
          <button
            type="button"
            disabled={isBusy}
            onClick={() => (kind === 'typed' ? update({ isReviewed: false }) : end(''))}
          >
            {kind === 'typed' ? 'Edit again' : 'Cancel'}
          </button>
        </Review>
      )}
      {isTyping || isBehind ? null : <Alert text={problem} />}
    </>
  );
}

interface TypingProps {
  readonly id: string;
  readonly draft: Draft;
  readonly format: Format;
  readonly update: (fields: Partial<Draft>) => void;
  readonly find: () => void;
  readonly discard: () => void;
}

function Typing({ discard, draft, find, format, id, update }: TypingProps) {
  const [isAsked, setAsked] = useState(false);
  useEffect(() => setAsked(false), [draft.after]);
  return (
    <p class="buttons">
      <button type="button" class="main" onClick={() => update({ isReviewed: true })}>
        Review…
      </button>
      <button type="button" onClick={() => (isWork(draft) ? setAsked(!isAsked) : discard())}>
        {isAsked ? 'Keep typing' : 'Cancel'}
      </button>
      {isAsked ? (
        <Confirm look="final" onClick={discard}>
          Discard my text
        </Confirm>
      ) : null}
      {draft.before === null ? <a href={linkTo({ view: 'keys', item: `${newItem}${id}` })}>Rename…</a> : null}
      <button type="button" onClick={find}>
        Find
      </button>
      <label>
        Check as{' '}
        <select value={format} onChange={(event) => update({ format: event.currentTarget.value as Format })}>
          {formats.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
    </p>
  );
}

interface ReviewProps extends Pick<KeyChangeProps, 'details' | 'draft'> {
  readonly warning: string | undefined;
  /** The buttons. */
  readonly children: ComponentChildren;
}

function Review({ children, details, draft: { after, before, kind }, warning }: ReviewProps) {
  const title = useRef<HTMLHeadingElement>(null);
  useEffect(() => title.current?.focus(), []);
  const { lease, lock } = details?.current ?? {};
  const isKept = after !== null;
  return (
    <div class="review">
      <h3 ref={title} tabIndex={-1}>
        {kind === 'typed' && before === null ? 'Create this key?' : words[kind].title}
      </h3>
      {warning === undefined ? null : <Alert text={warning} />}
      {lock === undefined ? null : (
        <p class="note">A session has locked this key. It {isKept ? 'keeps' : 'loses'} the lock.</p>
      )}
      {isKept && (lease !== undefined || lock === 'delete') ? (
        <p class="note">The key is deleted when its {lease ? 'lease' : 'session'} ends.</p>
      ) : null}
      {kind === 'put-back' && before === null ? <p class="note">The key comes back without a lease or lock.</p> : null}
      <KeyDiff before={before} after={after} />
      <p class="buttons">{children}</p>
    </div>
  );
}

const editorScript = signal<typeof KeyEditor | 'failed' | undefined>(undefined);

function loadEditor(): void {
  import('../browser/key-editor.ts').then(
    (loaded) => (editorScript.value = loaded),
    () => (editorScript.value = 'failed'),
  );
}

interface KeyTextProps extends KeyEditor.EditorOptions {
  readonly script: typeof KeyEditor;
  /** Gets the editor once it is open. */
  readonly editor: { current: KeyEditor.Editor | undefined };
  readonly format: Format;
  /** It then keeps its history of changes. */
  readonly isHidden: boolean;
}

/**
 * The field in which a value is typed, and the script that it needs (browser/key-editor.ts). `text` counts only at
 * first.
 */
function KeyText(props: KeyTextProps) {
  const { editor, format, isHidden, script, text } = props;
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const onChange = (typed: string): void => latest.current.onChange(typed);
    const opened = script.openEditor(host.current!, { text, onChange, onSubmit: () => latest.current.onSubmit() });
    editor.current = opened;
    return () => opened.close();
  }, []);
  useEffect(() => editor.current?.setFormat(format), [format]);
  useEffect(() => {
    if (!isHidden) editor.current?.focus();
  }, [isHidden]);
  return <div ref={host} class="editor" hidden={isHidden} />;
}

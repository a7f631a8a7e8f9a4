// The chosen key: its value and facts, and the buttons that begin a change. It is read again when its
// revision has changed.

import { useEffect, useRef, useState } from 'preact/hooks';
import {
  type CurrentValue,
  entryBytesMax,
  type KeyValueText,
  type LeaseDetails,
  plainBytesMax,
  type ShownKey,
} from '../../../registry/kv/key-messages.ts';
import { linkTo } from '../browser/address.ts';
import { type Draft, drafts, isWork, setDraft } from '../browser/drafts.ts';
import { refreshLists } from '../browser/key-lists.ts';
import { download, wholeValue } from '../browser/key-requests.ts';
import { usePolled } from '../browser/polled.ts';
import { askJson, problemText } from '../browser/server.ts';
import { bytesText } from '../model/bytes-text.ts';
import { type Content, contentOf } from '../model/key-content.ts';
import { keyId } from '../model/key-ids.ts';
import { line } from '../model/shown-text.ts';
import { KeyChange } from './key-change.tsx';
import { valueText } from './key-diff.tsx';
import { KeyHistory, previewOf } from './key-history.tsx';
import { KeyName } from './key-name.tsx';

const periodMs = 2_000;
const pollsPerRead = 4;
const scopeNames = { entry: "Consul's KV", own: "Rollcall's own, read-only", plain: 'plain key' } as const;

interface ReadKey {
  readonly details: ShownKey | undefined;
  readonly unread: string;
  /** A draft has the value, which the person may no longer be allowed to read. */
  readonly mayShowDraft: boolean;
  readonly read: () => Promise<void>;
}

function useKey(id: string): ReadKey {
  const [details, setDetails] = useState<ShownKey | undefined>(undefined);
  const [problem, setProblem] = useState('');
  const turns = useRef({ asked: 0, shown: 0, polls: 0 }).current;
  const read = async (): Promise<void> => {
    const turn = ++turns.asked;
    try {
      const answer = await askJson<ShownKey>(`data/key?key=${id}`, AbortSignal.timeout(10 * periodMs));
      if (turn < turns.shown) return;
      turns.shown = turn;
      setDetails((known) => (JSON.stringify(known) === JSON.stringify(answer) ? known : answer));
      setProblem('');
    } catch (error) {
      setProblem(problemText(error));
    }
  };
  const polled = usePolled<number>(`data/key/revision?key=${id}`, periodMs);
  useEffect(() => {
    const revision = details && problem === '' ? (details.current?.revision ?? 0) : undefined;
    // A purge or another role changes no revision.
    const isDue = polled.data !== revision || ++turns.polls % pollsPerRead === 0;
    if (polled.problem === '' && polled.data !== undefined && isDue) void read();
  }, [polled]);
  const exists = details && details.current !== undefined;
  const existed = useRef(exists);
  useEffect(() => {
    if (existed.current !== undefined) refreshLists();
    existed.current = exists;
  }, [exists]);
  const mayShowDraft = (polled.data !== undefined || polled.problem !== '') && !polled.isRefused;
  return { details: polled.isRefused ? undefined : details, unread: polled.problem || problem, mayShowDraft, read };
}

export function ChosenKey({ id }: { readonly id: string }) {
  const { details, mayShowDraft, read, unread } = useKey(id);
  const [notice, setNotice] = useState({ text: '', isWrong: false });
  const title = useRef<HTMLHeadingElement>(null);
  const draft = drafts.value.get(id);
  const attempt = (work: () => Promise<void>): void => {
    setNotice({ text: '', isWrong: false });
    work().catch((error: unknown) => setNotice({ text: problemText(error), isWrong: true }));
  };
  const begin: Begin = (kind, change, readAt) =>
    attempt(async () => {
      const current = details?.current;
      const before = await wholeValue(id, current);
      const own = { kind, before, after: await change(before), revision: current?.revision ?? 0 };
      // A second click must not replace what was typed meanwhile.
      if (!drafts.peek().has(id)) setDraft(id, { ...own, isReviewed: kind !== 'typed', ...(readAt && { readAt }) });
    });
  const end = (text: string): void => {
    setDraft(id, undefined);
    setNotice({ text, isWrong: false });
    title.current?.focus();
  };
  useEffect(() => {
    // A link in the tree is far from the key, for somebody who uses the keyboard.
    title.current?.focus({ preventScroll: true });
    return () => {
      const left = drafts.peek().get(id);
      if (left !== undefined && !isWork(left)) setDraft(id, undefined);
    };
  }, []);
  const putBack = (version: KeyValueText): void => begin('put-back', () => wholeValue(id, version), version.readAt);
  return (
    <article>
      <header>
        <h2 ref={title} tabIndex={-1}>
          <KeyName id={id} />
        </h2>
        <a class="close" href={linkTo({ view: 'keys', item: '' })}>
          Close
        </a>
      </header>
      {details !== undefined ? (
        <Facts details={details} />
      ) : unread === '' ? (
        <p class="note loading">Loading…</p>
      ) : null}
      {unread === '' ? null : <p class="note wrong">This key cannot be read: {line(unread)}</p>}
      <p class={notice.isWrong ? 'notice wrong' : 'notice'} role="status">
        {line(notice.text)}
      </p>
      {draft !== undefined && mayShowDraft ? (
        <KeyChange id={id} draft={draft} details={details} read={read} end={end} />
      ) : details === undefined ? null : (
        <>
          <Buttons details={details} begin={begin} save={(current) => attempt(() => download(id, current))} />
          <Value details={details} />
          <KeyHistory id={id} details={details} read={read} putBack={details.mayWrite ? putBack : undefined} />
        </>
      )}
    </article>
  );
}

/** Reads the whole value, and makes a draft of what `change` returns for it. */
type Begin = (kind: Draft['kind'], change: (before: Content) => Content | Promise<Content>, readAt?: number) => void;

interface ButtonsProps {
  readonly details: ShownKey;
  readonly begin: Begin;
  readonly save: (current: CurrentValue) => void;
}

function Buttons({ begin, details: { current, mayWrite, scope }, save }: ButtonsProps) {
  const picker = useRef<HTMLInputElement>(null);
  const upload = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    if (file === undefined) return;
    input.value = '';
    begin('upload', async () => {
      const bytesMax = scope === 'entry' ? entryBytesMax : plainBytesMax;
      if (file.size > bytesMax) throw new Error(`The file is larger than ${bytesText(bytesMax)}.`);
      return contentOf(new Uint8Array(await file.arrayBuffer()));
    });
  };
  return (
    <p class="buttons">
      {mayWrite && current?.isText !== false ? (
        <button type="button" onClick={() => begin('typed', (before) => before ?? '')}>
          {current === undefined ? 'Create' : 'Edit'}
        </button>
      ) : null}
      {current === undefined ? null : (
        <button type="button" onClick={() => save(current)}>
          Download
        </button>
      )}
      {mayWrite ? (
        <>
          <button type="button" onClick={() => picker.current?.click()}>
            Upload…
          </button>
          <input ref={picker} type="file" hidden onChange={(event) => upload(event.currentTarget)} />
        </>
      ) : null}
      {mayWrite && current !== undefined ? (
        <button type="button" onClick={() => begin('delete', () => null)}>
          Delete…
        </button>
      ) : null}
    </p>
  );
}

function Facts({ details: { current, scope } }: { readonly details: ShownKey }) {
  const facts = {
    Kind: scopeNames[scope],
    Revision: current?.revision,
    Written: current && (current.version === 1 ? 'once' : `${current.version} times`),
    Size: current && bytesText(current.bytes),
    Flags: current?.flags,
    Lock: current?.lock && 'held by a session',
    Lease: current?.lease && leaseText(current.lease),
  };
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, fact]) =>
        fact === undefined ? null : (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{fact}</dd>
          </div>
        ),
      )}
    </dl>
  );
}

function leaseText({ id, ttl, grantedTtl }: LeaseDetails): string {
  return ttl === undefined ? id : `${id}, ${ttl} of ${grantedTtl} s left`;
}

function Value({ details }: { readonly details: ShownKey }) {
  const { current } = details;
  if (current === undefined) return <p class="note">This key does not exist.</p>;
  const { bytes, isCut, isText, lease } = current;
  if (bytes === 0) return <p class="note">The value is empty.</p>;
  return (
    <>
      {isText ? null : <p class="note">This value is not text. These are its bytes, in hexadecimal.</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long value is scrolled with the keyboard */}
      <pre class={isText ? 'output whole' : 'output whole dump'} tabIndex={0}>
        {valueText(previewOf(details, current))}
        {isCut ? `\n… (${bytesText(bytes)} in all)` : ''}
      </pre>
      {lease === undefined || lease.keys.length < 2 ? null : <LeaseKeys lease={lease} />}
    </>
  );
}

function LeaseKeys({ lease }: { readonly lease: LeaseDetails }) {
  return (
    <details>
      <summary>{lease.keysTotal} keys end with this lease</summary>
      <ul>
        {(lease.keyIds ?? lease.keys.map((name) => keyId(name, false))).map((key) => (
          <li key={key}>
            <KeyName id={key} below="" />
          </li>
        ))}
      </ul>
    </details>
  );
}

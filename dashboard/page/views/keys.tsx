// The view Keys: the tree, the drafts that wait, and the chosen key or folder, or the latest changes.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { DeletedKeys as Found, KeyEdit } from '../../../registry/kv/key-messages.ts';
import { drafts, isWork } from '../browser/drafts.ts';
import { job } from '../browser/folder-requests.ts';
import { usePolled } from '../browser/polled.ts';
import { hello, keyAccess, nowMs, place } from '../browser/state.ts';
import { folderItem, isKeyId, keyId } from '../model/key-ids.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { ChosenFolder, jobText } from './key-folder.tsx';
import { editText } from './key-history.tsx';
import { NameWithKind } from './key-name.tsx';
import { KeyLink, KeyTree, namedFolder } from './key-tree.tsx';
import { ChosenKey, newKey } from './key-value.tsx';

/** No id of a key has a dot. */
const [newItem, goItem] = ['.new', '.go'];
const deletedItem = '.deleted';
const editsPeriodMs = 10_000;

export function Keys() {
  const known = hello.value;
  if (known === undefined) return null;
  const { item } = place.value;
  const waiting = [...drafts.value].filter(([id, draft]) => id !== item && isWork(draft));
  const folder = item.startsWith(folderItem) ? item.slice(folderItem.length) : undefined;
  const away = job.value?.folder === folder ? undefined : job.value;
  return (
    <section class="keys" aria-label="Keys">
      <nav aria-label="Tree of keys">
        <p class="buttons">
          {keyAccess.value === 'write' ? <a href={hashOf({ view: 'keys', item: newItem })}>New key</a> : null}
          <a href={hashOf({ view: 'keys', item: goItem })}>Go to…</a>
          <a href={hashOf({ view: 'keys', item: deletedItem })}>Recently deleted</a>
        </p>
        {waiting.length === 0 && away === undefined ? null : (
          <ul class="waiting" aria-label="Drafts">
            {away && (
              <li>
                <KeyLink item={folderItem + away.folder}>{jobText(away)}</KeyLink>
              </li>
            )}
            {waiting.map(([id]) => (
              <li key={id}>
                <KeyLink item={id}>
                  Not saved: <NameWithKind id={id} />
                </KeyLink>
              </li>
            ))}
          </ul>
        )}
        <KeyTree showsAllKeys={known.showsAllKeys} />
      </nav>
      <section class={item === '' ? 'value' : 'value opened'} aria-label="Chosen key" tabIndex={-1}>
        {item === '' ? (
          <LatestEdits />
        ) : item === newItem || item === goItem ? (
          <KeyNameForm key={item} isNew={item === newItem} showsAllKeys={known.showsAllKeys} />
        ) : folder !== undefined && (folder === '' || isKeyId(folder)) ? (
          <ChosenFolder key={item} id={folder} />
        ) : item === deletedItem ? (
          <DeletedKeys />
        ) : !isKeyId(item) ? (
          <p class="note wrong">This link does not name a key.</p>
        ) : (
          <ChosenKey key={item} id={item} />
        )}
      </section>
    </section>
  );
}

function LatestEdits() {
  const { data = [] } = usePolled<readonly KeyEdit[]>('data/keys/edits', editsPeriodMs);
  if (data.length === 0)
    return <p class="note">Choose a key. To export, import or delete many, choose “Folder…” beside an open folder.</p>;
  return (
    <>
      <h2>Latest changes on dashboards</h2>
      <ol class="edits">
        {data.map((edit) => (
          <li key={edit.revision}>
            <a class="link" href={hashOf({ view: 'keys', item: edit.key })}>
              <NameWithKind id={edit.key} />
            </a>{' '}
            <small>{editText(edit)}</small>
          </li>
        ))}
      </ol>
    </>
  );
}

const periodMs = 60_000;

/** The deleted keys that can be put back. The list is costly, so it is read only when somebody asks for it. */
function DeletedKeys() {
  const [text, setText] = useState('');
  const { data, problem } = usePolled<Found>(`data/keys/deleted?text=${encodeURIComponent(text)}`, periodMs);
  return (
    <>
      <h2>Recently deleted</h2>
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          setText(String(new FormData(event.currentTarget).get('text')));
        }}
      >
        <input name="text" type="search" aria-label="Part of a deleted name" placeholder="Part of the name" />
        <button type="submit">Find</button>
      </form>
      {problem === '' ? null : <p class="note wrong">The list cannot be read: {line(problem)}</p>}
      {data?.keys.length === 0 ? <p class="note">No deleted key with a kept value was found.</p> : null}
      <ol class="edits">
        {data?.keys.map(({ atMs, key }) => (
          <li key={key}>
            <a class="link" href={hashOf({ view: 'keys', item: key })}>
              <NameWithKind id={key} />
            </a>{' '}
            <small>deleted {exactText(atMs, nowMs.value)}</small>
          </li>
        ))}
      </ol>
      {data?.hasMore ? <p class="note">These are the latest. Find the others by their name.</p> : null}
    </>
  );
}

/** Asks for the name of a new key, or of a key or folder to go to. */
function KeyNameForm({ isNew, showsAllKeys }: { readonly isNew: boolean; readonly showsAllKeys: boolean }) {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => input.current?.focus(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const name = String(fields.get('name'));
    const id = keyId(name, fields.get('store') !== 'plain');
    const isFolder = !isNew && name.endsWith('/');
    if (isFolder) namedFolder.value = id;
    if (isNew) newKey.value = id;
    location.hash = hashOf({ view: 'keys', item: isFolder ? folderItem + id : id });
  };
  return (
    <form class="key-name" onSubmit={submit}>
      <h2>{isNew ? 'New key' : 'Go to a key or folder'}</h2>
      <label>
        Name
        <input
          ref={input}
          name="name"
          placeholder={isNew ? 'app/db/url' : 'app/db/url, or app/ for a folder'}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          required
        />
      </label>
      {showsAllKeys ? (
        <fieldset>
          <legend>Where</legend>
          <label>
            <input type="radio" name="store" value="entry" defaultChecked /> Consul's KV, for <code>consul kv</code>
          </label>
          <label>
            <input type="radio" name="store" value="plain" /> A plain key, for <code>etcdctl</code>
          </label>
        </fieldset>
      ) : null}
      <p class="buttons">
        <button type="submit" class="main">
          Continue
        </button>
        <a href={hashOf({ view: 'keys', item: '' })}>Cancel</a>
      </p>
    </form>
  );
}

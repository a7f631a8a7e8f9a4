// The view Keys: the tree, the drafts that wait, and the chosen key or folder, or the latest changes.

import type { DeletedKeys as Found, KeyEdit } from '../../../registry/kv/key-messages.ts';
import { linkTo, place } from '../browser/address.ts';
import { drafts, isWork } from '../browser/drafts.ts';
import { job } from '../browser/folder-requests.ts';
import { usePolled } from '../browser/polled.ts';
import { hello, keyAccess, nowMs } from '../browser/state.ts';
import { folderItem, isKeyId, newItem } from '../model/key-ids.ts';
import { exactText } from '../model/time-text.ts';
import { ChosenFolder, jobText } from './key-folder.tsx';
import { editText } from './key-history.tsx';
import { NameWithKind } from './key-name.tsx';
import { KeyNameForm } from './key-name-form.tsx';
import { KeyLink, KeyTree } from './key-tree.tsx';
import { ChosenKey } from './key-value.tsx';
import { Unknown } from './notes.tsx';

/** No id of a key has a dot. */
const goItem = '.go';
/** The text to find may follow. */
const deletedItem = '.deleted.';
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
          {keyAccess.value === 'write' ? <a href={linkTo({ view: 'keys', item: newItem })}>New key</a> : null}
          <a href={linkTo({ view: 'keys', item: goItem })}>Go to…</a>
          <a href={linkTo({ view: 'keys', item: deletedItem })}>Recently deleted</a>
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
        ) : item.startsWith(newItem) || item === goItem ? (
          <KeyNameForm
            key={item}
            isNew={item !== goItem}
            renamed={item.slice(newItem.length)}
            showsAllKeys={known.showsAllKeys}
          />
        ) : folder !== undefined && (folder === '' || isKeyId(folder)) ? (
          <ChosenFolder key={item} id={folder} />
        ) : item.startsWith(deletedItem) ? (
          <DeletedKeys text={item.slice(deletedItem.length)} />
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
      <h2>Latest changes by dashboards and commands</h2>
      <ol class="edits">
        {data.map((edit) => (
          <li key={edit.revision}>
            <a class="link" href={linkTo({ view: 'keys', item: edit.key })}>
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
function DeletedKeys({ text }: { readonly text: string }) {
  const loaded = usePolled<Found>(`data/keys/deleted?text=${encodeURIComponent(text)}`, periodMs);
  const { data } = loaded;
  return (
    <>
      <h2>Recently deleted</h2>
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          location.hash = linkTo({
            view: 'keys',
            item: `${deletedItem}${new FormData(event.currentTarget).get('text')}`,
          });
        }}
      >
        <input
          name="text"
          defaultValue={text}
          type="search"
          aria-label="Part of a deleted name"
          placeholder="Part of the name"
        />
        <button type="submit">Find</button>
      </form>
      <Unknown of={loaded} />
      {data?.keys.length === 0 ? <p class="note">No deleted key with a kept value was found.</p> : null}
      <ol class="edits">
        {data?.keys.map(({ atMs, isLater, key }) => (
          <li key={key}>
            <a class="link" href={linkTo({ view: 'keys', item: key })}>
              <NameWithKind id={key} />
            </a>{' '}
            <small>
              {isLater
                ? `deleted again, some time after ${exactText(atMs, nowMs.value)}`
                : `deleted ${exactText(atMs, nowMs.value)}`}
            </small>
          </li>
        ))}
      </ol>
      {data?.hasMore ? <p class="note">These are the latest. Find the others by their name.</p> : null}
    </>
  );
}

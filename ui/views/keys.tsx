// The view Keys: the tree, the drafts that wait, and the chosen key or folder, or the latest changes.

import type { KeyEdit } from '../../dashboard/key-messages.ts';
import { drafts, isWork } from '../browser/drafts.ts';
import { job } from '../browser/folder-requests.ts';
import { usePolled } from '../browser/polled.ts';
import { hello, keyAccess, place } from '../browser/state.ts';
import { folderItem, isKeyId } from '../model/key-ids.ts';
import { hashOf } from '../model/place.ts';
import { DeletedKeys } from './deleted-keys.tsx';
import { ChosenFolder, jobText } from './key-folder.tsx';
import { editText } from './key-history.tsx';
import { NameWithKind } from './key-name.tsx';
import { KeyNameForm } from './key-name-form.tsx';
import { KeyLink, KeyTree } from './key-tree.tsx';
import { ChosenKey } from './key-value.tsx';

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

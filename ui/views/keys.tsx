// The view Keys: the tree, the drafts that wait, and the chosen key or the latest changes.

import type { KeyEdit } from '../../dashboard/key-messages.ts';
import { drafts, isWork } from '../browser/drafts.ts';
import { usePolled } from '../browser/polled.ts';
import { hello, place } from '../browser/state.ts';
import { isKeyId, keyName } from '../model/key-ids.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { DeletedKeys } from './deleted-keys.tsx';
import { editText } from './key-history.tsx';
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
  return (
    <section class="keys" aria-label="Keys">
      <nav aria-label="Tree of keys">
        <p class="buttons">
          {known.mayWrite ? <a href={hashOf({ view: 'keys', item: newItem })}>New key</a> : null}
          <a href={hashOf({ view: 'keys', item: goItem })}>Go to…</a>
          <a href={hashOf({ view: 'keys', item: deletedItem })}>Deleted keys</a>
        </p>
        {waiting.length === 0 ? null : (
          <ul class="waiting" aria-label="Drafts">
            {waiting.map(([id]) => (
              <li key={id}>
                <KeyLink id={id} name={`Not saved: ${keyName(id)}`} />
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
  if (data.length === 0) return <p class="note">Choose a key.</p>;
  return (
    <>
      <h2>Latest changes on dashboards</h2>
      <ol class="edits">
        {data.map((edit) => (
          <li key={edit.revision}>
            <a class="link" href={hashOf({ view: 'keys', item: edit.key })}>
              <bdi>{line(keyName(edit.key))}</bdi>
            </a>{' '}
            <small>{editText(edit)}</small>
          </li>
        ))}
      </ol>
    </>
  );
}

// Asks for the name of a new key, or of a key or folder to go to.

import { useEffect, useRef } from 'preact/hooks';
import { folderItem, keyId } from '../model/key-ids.ts';
import { hashOf } from '../model/place.ts';
import { namedFolder } from './key-tree.tsx';
import { newKey } from './key-value.tsx';

export function KeyNameForm({ isNew, showsAllKeys }: { readonly isNew: boolean; readonly showsAllKeys: boolean }) {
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

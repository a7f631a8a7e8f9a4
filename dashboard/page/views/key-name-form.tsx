// Asks for the name of a new key, or of a key or folder to go to. A name that could not be saved is refused
// here, before anybody has typed a value.

import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { newNameProblem, type ShownKey } from '../../../registry/kv/key-messages.ts';
import { linkTo } from '../browser/address.ts';
import { drafts, setDraft } from '../browser/drafts.ts';
import { askInTime } from '../browser/key-requests.ts';
import { problemText, Refused } from '../browser/server.ts';
import { hello } from '../browser/state.ts';
import { latin1Of } from '../model/key-content.ts';
import { entriesFolder, folderItem, isWithin, keyId, keyName, nameBytes } from '../model/key-ids.ts';
import { namedFolder } from './key-tree.tsx';
import { Alert } from './notes.tsx';

interface KeyNameFormProps {
  readonly isNew: boolean;
  /** The id of the draft that gets the name; empty for an empty one. */
  readonly renamed: string;
  readonly showsAllKeys: boolean;
}

export function KeyNameForm({ isNew, renamed, showsAllKeys }: KeyNameFormProps): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState('');
  useEffect(() => input.current?.focus(), []);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const name = String(fields.get('name'));
    const id = keyId(name, fields.get('store') !== 'plain');
    const isFolder = !isNew && name.endsWith('/');
    if (isFolder) namedFolder.value = id;
    if (isNew && id !== renamed) {
      const obstacle = await whyNotNew(id).catch(problemText);
      // The person may have left meanwhile.
      if (obstacle !== undefined || input.current === null) return setProblem(obstacle ?? '');
      const draft = drafts.peek().get(renamed);
      setDraft(id, { kind: 'typed', after: '', ...draft, before: null, revision: 0, isReviewed: false, isSent: false });
      setDraft(renamed, undefined);
    }
    location.hash = linkTo({ view: 'keys', item: isFolder ? folderItem + id : id });
  };
  const isPlain = renamed !== '' && !isWithin(renamed, entriesFolder);
  return (
    <form class="key-name" onSubmit={(event) => void submit(event)}>
      <h2>{renamed !== '' ? 'Rename the new key' : isNew ? 'New key' : 'Go to a key or folder'}</h2>
      <label>
        Name
        <input
          ref={input}
          name="name"
          defaultValue={keyName(renamed)}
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
            <input type="radio" name="store" value="entry" defaultChecked={!isPlain} /> Consul's KV, for{' '}
            <code>consul kv</code>
          </label>
          <label>
            <input type="radio" name="store" value="plain" defaultChecked={isPlain} /> A plain key, for{' '}
            <code>etcdctl</code>
          </label>
        </fieldset>
      ) : null}
      <Alert text={problem} />
      <p class="buttons">
        <button type="submit" class="main">
          Continue
        </button>
        <a href={linkTo({ view: 'keys', item: renamed })}>Cancel</a>
      </p>
    </form>
  );
}

/** Undefined if the person may create this key. */
async function whyNotNew(id: string): Promise<string | undefined> {
  const mistake = newNameProblem(latin1Of(nameBytes(id)), isWithin(id, entriesFolder));
  if (mistake !== undefined) return `Choose another name: ${mistake}.`;
  if (drafts.peek().has(id)) return 'You have a draft with this name already.';
  const key = await askInTime<ShownKey>(`data/key?key=${id}`).catch((error: unknown) =>
    error instanceof Refused ? undefined : Promise.reject(error),
  );
  if (key?.current !== undefined) return 'This key exists already.';
  if (key?.mayWrite) return undefined;
  const { writable = [] } = hello.value ?? {};
  return `You may not create this key.${writable.length === 0 ? '' : ` You may write below ${writable.join(', ')}`}`;
}

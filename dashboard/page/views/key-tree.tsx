// The keys of the store as a tree, with Consul's KV first. A folder is read while it is open, and opens by
// itself if the chosen key is in it. During a search, each open root lists its matches instead.

import { signal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { entriesMax, searchCharsMax } from '../../keys/folder-messages.ts';
import { linkTo, place } from '../browser/address.ts';
import { useKeyList } from '../browser/key-lists.ts';
import { useSettled } from '../browser/polled.ts';
import { filterText, hello, signIns } from '../browser/state.ts';
import { keysText } from '../model/export-file.ts';
import { entriesFolder, folderItem, isKeyId, isWithin, keyId } from '../model/key-ids.ts';
import { line } from '../model/shown-text.ts';
import { FilterField } from './filter-field.tsx';
import { KeyName } from './key-name.tsx';

/** A folder that somebody went to by its name. It is a root of its own. */
export const namedFolder = signal<string | undefined>(undefined);
signIns.subscribe(() => {
  namedFolder.value = undefined;
});

const registryFolder = keyId('/rollcall/', false);
const listedMax = 2_000;

export function KeyTree({ showsAllKeys }: { readonly showsAllKeys: boolean }): JSX.Element {
  const words = useSettled(filterText.value.trim());
  const { item } = place.value;
  const named = namedFolder.value;
  const isPlain = isKeyId(item) && !isWithin(item, entriesFolder) && !isWithin(item, registryFolder);
  return (
    <>
      <div class="filter">
        <FilterField aria-label="Search keys" placeholder="Search names: db url" maxLength={searchCharsMax} />
      </div>
      {named === undefined ? null : (
        <Folder key={named} id={named} name={<KeyName id={named} />} words={words} isOpenAtFirst />
      )}
      <Folder id={entriesFolder} name="Consul's KV" words={words} isOpenAtFirst />
      <Folder id={registryFolder} name="Registry" words={words} isOwn />
      {showsAllKeys ? (
        <Folder id="" name="All keys of the store" words={words} hasChosen={isPlain} />
      ) : (
        <p class="note">
          A host shows only Consul's KV and the registry. For plain keys, open the page of a core node:{' '}
          <code>rollcall dashboard link</code> prints its address there.
        </p>
      )}
    </>
  );
}

interface FolderProps {
  readonly id: string;
  readonly name: ComponentChildren;
  readonly words?: string;
  readonly isOwn?: boolean | undefined;
  readonly isOpenAtFirst?: boolean;
  readonly hasChosen?: boolean;
}

function Folder(props: FolderProps): JSX.Element {
  const { id, isOwn, name, words = '', isOpenAtFirst = false, hasChosen = isWithin(place.value.item, id) } = props;
  const [isOpen, setOpen] = useState(isOpenAtFirst);
  useEffect(() => {
    if (hasChosen) setOpen(true);
  }, [hasChosen]);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {name}
        {words === '' || isOpen ? null : <i> (open to search)</i>}
      </summary>
      {isOpen && !isOwn && words === '' ? <KeyLink item={folderItem + id}>Folder…</KeyLink> : null}
      {isOpen ? <Entries key={words} prefix={id} words={words} /> : null}
    </details>
  );
}

function Entries({ prefix, words }: { readonly prefix: string; readonly words: string }): JSX.Element {
  const [wanted, setWanted] = useState(entriesMax);
  const path =
    words === '' ? `data/keys?prefix=${prefix}` : `data/keys/search?${new URLSearchParams({ prefix, words })}`;
  const { entries, hasMore, problem } = useKeyList(path, wanted);
  const found = entries && `${keysText(entries.length)} found${hasMore ? ' so far' : ''}.`;
  const none = hello.value?.hasAcls || hello.value?.person ? 'No keys that you may see.' : 'No keys.';
  const note =
    problem ??
    (words !== '' ? (found ?? 'Searching…') : entries === undefined ? 'Loading…' : entries.length === 0 ? none : '');
  return (
    <ul>
      {note === '' ? null : (
        <li class="note" aria-live="polite">
          {line(note)}
        </li>
      )}
      {entries?.map(({ isFolder, isOwn, key }) => {
        const name = <KeyName id={key} below={prefix} />;
        return (
          <li key={`${isFolder} ${key}`}>
            {isFolder ? <Folder id={key} name={name} isOwn={isOwn} /> : <KeyLink item={key}>{name}</KeyLink>}
          </li>
        );
      })}
      {entries && hasMore ? (
        <li class="note">
          {entries.length >= listedMax ? (
            'There are more. Search for words of their names.'
          ) : (
            <button type="button" onClick={() => setWanted(entries.length + entriesMax)}>
              More
            </button>
          )}
        </li>
      ) : null}
    </ul>
  );
}

export function KeyLink({
  children,
  item,
}: {
  readonly item: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <a href={linkTo({ view: 'keys', item })} aria-current={place.value.item === item}>
      {children}
    </a>
  );
}

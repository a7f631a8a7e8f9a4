// The keys of the store as a tree, with Consul's KV first. A folder is read when it is opened, and
// opens by itself if the chosen key is in it.

import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { KeyEntry, KeyLevel } from '../../dashboard/folder-messages.ts';
import { problemText } from '../browser/key-requests.ts';
import { askJson } from '../browser/server.ts';
import { isCurrent, place } from '../browser/state.ts';
import { isKeyId, isWithin, keyId, keyName } from '../model/key-ids.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';

/** The key that has last appeared or disappeared. The folders around it are read again. */
export const changedKey = signal<{ readonly id: string } | undefined>(undefined);
/** A folder that somebody went to by its name. They may not be allowed to list the folders above it. */
export const namedFolder = signal<string | undefined>(undefined);

const entriesFolder = keyId('', true);
const registryFolder = keyId('/rollcall/', false);

export function KeyTree({ showsAllKeys }: { readonly showsAllKeys: boolean }) {
  const { item } = place.value;
  const named = namedFolder.value;
  const isPlain = !isWithin(item, entriesFolder) && !isWithin(item, registryFolder);
  return (
    <>
      {named === undefined ? null : <SubFolder key={named} id={named} name={keyName(named)} isOpenAtFirst />}
      <SubFolder id={entriesFolder} name="Consul's KV" isOpenAtFirst />
      <SubFolder id={registryFolder} name="Registry" />
      {showsAllKeys ? (
        <SubFolder id="" name="All keys of the store" hasChosen={isPlain && isKeyId(item)} />
      ) : (
        <p class="note">A host shows only Consul's KV and the registry. The page of a core node has all keys.</p>
      )}
    </>
  );
}

interface SubFolderProps {
  readonly id: string;
  readonly name: string;
  readonly isOpenAtFirst?: boolean;
  readonly hasChosen?: boolean;
}

function SubFolder({ id, name, isOpenAtFirst = false, hasChosen = isWithin(place.value.item, id) }: SubFolderProps) {
  const [isOpen, setOpen] = useState(isOpenAtFirst);
  useEffect(() => {
    if (hasChosen) setOpen(true);
  }, [hasChosen]);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <bdi>{line(name)}</bdi>
      </summary>
      {isOpen ? <Folder prefix={id} /> : null}
    </details>
  );
}

function Folder({ prefix }: { readonly prefix: string }) {
  const [entries, setEntries] = useState<readonly KeyEntry[]>([]);
  const [next, setNext] = useState<string | undefined>('');
  const [problem, setProblem] = useState('');
  const load = async (after: string): Promise<void> => {
    try {
      const level = await askJson<KeyLevel>(`data/keys?prefix=${prefix}&after=${after}`);
      setEntries((known) => (after === '' ? level.entries : [...known, ...level.entries]));
      setNext(level.next);
      setProblem('');
    } catch (error) {
      const isDenied = problemText(error) === 'etcdserver: permission denied';
      setProblem(isDenied ? 'You may not list all of this. Go to a folder by its name.' : problemText(error));
    }
  };
  const changed = changedKey.value;
  useEffect(() => {
    if (next === '' || (changed !== undefined && isWithin(changed.id, prefix))) void load('');
  }, [changed]);
  const isLive = isCurrent.value;
  useEffect(() => {
    if (isLive && problem !== '') void load('');
  }, [isLive]);
  return (
    <ul>
      {entries.map(({ isFolder, key, name }) => (
        <li key={`${isFolder} ${key}`}>
          {isFolder ? <SubFolder id={key} name={name} /> : <KeyLink id={key} name={name || '(the folder itself)'} />}
        </li>
      ))}
      {problem !== '' || (entries.length === 0 && next === undefined) ? (
        <li class="note">{line(problem || 'No keys.')}</li>
      ) : null}
      {next === undefined || next === '' ? null : (
        <li>
          <button type="button" onClick={() => void load(next)}>
            More
          </button>
        </li>
      )}
    </ul>
  );
}

export function KeyLink({ id, name }: { readonly id: string; readonly name: string }) {
  return (
    <a href={hashOf({ view: 'keys', item: id })} aria-current={place.value.item === id}>
      <bdi>{line(name)}</bdi>
    </a>
  );
}

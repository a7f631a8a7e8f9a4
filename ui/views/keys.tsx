// The keys of the store as a tree. A folder is read when it is opened.

import { useSignalEffect } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { KeyDetails, KeyEntry, KeyLevel } from '../../dashboard/key-messages.ts';
import { Loader } from '../browser/loaded.ts';
import { askJson } from '../browser/server.ts';
import { hello, place } from '../browser/state.ts';
import { hashOf } from '../model/place.ts';
import { line } from '../model/shown-text.ts';
import { KeyValue } from './key-value.tsx';

const loader = new Loader<KeyDetails>();
/** An agent shows nothing but these two. Keys are in base64url. */
const registryFolder = btoa('/rollcall/').replace(/=+$/, '');
const consulFolder: KeyEntry = { name: "Consul's KV", key: btoa('/rollcall-kv/data/'), isFolder: true };

export function Keys() {
  useSignalEffect(() => {
    const { view, item } = place.value;
    if (view === 'keys') loader.load(item === '' ? '' : `data/key?key=${item}`);
  });
  const { data, problem } = loader.state.value;
  const known = hello.value;
  if (known === undefined) return null;
  return (
    <section class="keys" aria-label="Keys">
      <nav aria-label="Tree of keys">
        <Folder prefix={known.showsAllKeys ? '' : registryFolder} />
        {known.showsAllKeys ? null : (
          <>
            <SubFolder entry={consulFolder} />
            <p class="note">An agent shows only the registry and Consul's KV. The page of a core node has all keys.</p>
          </>
        )}
      </nav>
      <section class={place.value.item === '' ? 'value' : 'value opened'} aria-label="Chosen key" tabIndex={-1}>
        {problem === '' ? null : <p class="note wrong">{line(problem)}</p>}
        {data !== undefined ? <KeyValue details={data} /> : problem === '' ? <p class="note">Choose a key.</p> : null}
      </section>
    </section>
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
      setProblem(error instanceof Error ? error.message : String(error));
    }
  };
  useEffect(() => void load(''), [prefix]);
  return (
    <ul>
      {entries.map((entry) => (
        <li key={entry.key}>{entry.isFolder ? <SubFolder entry={entry} /> : <KeyLink entry={entry} />}</li>
      ))}
      {problem === '' ? null : <li class="note wrong">{line(problem)}</li>}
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

function SubFolder({ entry }: { readonly entry: KeyEntry }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <bdi>{line(entry.name)}</bdi>
      </summary>
      {isOpen ? <Folder prefix={entry.key} /> : null}
    </details>
  );
}

function KeyLink({ entry }: { readonly entry: KeyEntry }) {
  return (
    <a href={hashOf({ view: 'keys', item: entry.key })} aria-current={place.value.item === entry.key}>
      <bdi>{line(entry.name) || '(empty name)'}</bdi>
    </a>
  );
}

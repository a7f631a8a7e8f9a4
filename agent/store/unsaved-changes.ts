// What the data directory could not save, for the next agent. It is kept in the registry
// (publish/agent-memory.ts), because a disk that refuses a registration also refuses a note
// about it. Definitions stay out of it: everybody can read the registry, and checks may have
// passwords.
//
// Worked example: the disk became read-only, then web-1 was deregistered and db-1 registered ->
// `{"version":"9f1b0c2a 17", "entries":{"service web-1":"removed","service db-1":"changed"}}`.

import { isMapping } from '../definitions/field-reader.ts';

/** `recovered`: this agent took it from the registry, so the file may have something better. */
export type UnsavedState = 'removed' | 'changed' | 'recovered';
const states: readonly unknown[] = ['removed', 'changed', 'recovered'] satisfies UnsavedState[];

export interface UnsavedChanges {
  /** `DurableMap.version` of the file that lacks them; empty if it could not be read. */
  readonly version: string;
  /** Identifies the data directory (data-home.ts). */
  readonly home: string;
  /** By the key of the entry. */
  readonly entries: Readonly<Record<string, UnsavedState>>;
}

/** Only as many entries as fit into `bytesMax`; removals come first. */
export function withinBytes({ entries, ...rest }: UnsavedChanges, bytesMax: number): UnsavedChanges {
  let bytes = 0;
  const all = Object.entries(entries);
  const ordered = [...all.filter(([, it]) => it === 'removed'), ...all.filter(([, it]) => it !== 'removed')];
  const fitting = ordered.filter((entry) => {
    bytes += Buffer.byteLength(JSON.stringify(entry));
    return bytes <= bytesMax;
  });
  return { ...rest, entries: Object.fromEntries(fitting) };
}

/** Undefined if the value is something else. */
export function readUnsavedChanges(value: unknown): UnsavedChanges | undefined {
  if (!isMapping(value) || !isMapping(value.entries)) return undefined;
  const { home, version, entries } = value;
  if (typeof version !== 'string' || typeof home !== 'string') return undefined;
  const known = Object.entries(entries).filter((entry): entry is [string, UnsavedState] => states.includes(entry[1]));
  return { version, home, entries: Object.fromEntries(known) };
}

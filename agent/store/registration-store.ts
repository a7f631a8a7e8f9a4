// What clients have told the agent over its HTTP API, so that it survives a restart: services,
// checks of the node, maintenance modes, the statuses of TTL checks, and tags from the catalog.
// saved-entries.ts keeps them; state/restore.ts reads their values.

import type { UnsavedChanges } from '../../registry/records/nodes/agent-memory.ts';

export const registrationsFile = 'registrations.log';

/** The id of a `report` is the `checkName` of a TTL check. */
export type EntryKind = 'service' | 'check' | 'maintenance' | 'report' | 'tags';

export function entryKey(kind: EntryKind, id: string): string {
  return `${kind} ${id}`;
}

export interface RegistrationStore {
  /** Called when entries have changed without `set` or `recover`. */
  onChange: () => void;
  /** Called when `unsaved` has changed. The client of a change that is not saved waits for it. */
  onUnsaved: () => Promise<void>;
  /** JSON texts by `entryKey`. */
  all(): ReadonlyMap<string, string>;
  /** What is lost in the file, for the log. */
  readonly problems: readonly string[];
  /** Whether registrations of the last agent may be missing. `hadAgent`: there was one. */
  mayLack(hadAgent: boolean): boolean;
  /**
   * Undefined removes the entry. Resolves with whether the change is on disk. If not, it is saved
   * as soon as the disk allows it.
   */
  set(key: string, value: unknown): Promise<boolean>;
  /** Whether the disk has refused the last change of this entry, and does not have it yet. */
  isUnsaved(key: string): boolean;
  /** What a restart would not find on the disk; undefined if nothing. */
  readonly unsaved: UnsavedChanges | undefined;
  /**
   * Must be called with what the last agent could not save. Removes what it had removed. Resolves
   * with the keys of its other changes, whose values only the registry has.
   */
  recall(last: UnsavedChanges | undefined): Promise<ReadonlySet<string>>;
  /** Adds a text that the registry has. Returns false if the file, or a client, knows better. */
  recover(key: string, text: string): boolean;
  /** Removes what `recover` has added. A file that cannot be read keeps its own entry. */
  withdraw(key: string): Promise<boolean>;
  close(): Promise<void>;
}

/** For an agent without a data directory: its registrations are lost when it stops. */
export function noRegistrationStore(): RegistrationStore {
  return {
    onChange: () => {},
    onUnsaved: async () => {},
    all: () => new Map(),
    problems: [],
    mayLack: () => false,
    set: async () => true,
    isUnsaved: () => false,
    unsaved: undefined,
    recall: async () => new Set(),
    recover: () => false,
    withdraw: async () => true,
    close: async () => {},
  };
}

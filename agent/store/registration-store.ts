// What clients have told the agent over its HTTP API, so that it survives a restart: services,
// checks of the node, maintenance modes, and the statuses of TTL checks. Services and checks are
// stored as the client sent them and validated again when loaded, because the defaults of the agent
// that reads them apply. Entries that cannot be read are reported and kept.

import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { checkStatuses } from '../../registry/model/instance.ts';
import type { CheckMemory } from '../checks/check-memory.ts';
import { FieldReader, formatProblem } from '../definitions/field-reader.ts';
import { readNodeCheck } from '../definitions/read-node-check.ts';
import { readService } from '../definitions/read-service.ts';
import type {
  CheckDefinition,
  DefinitionDefaults,
  DefinitionFields,
  ServiceDefinition,
} from '../definitions/service-definition.ts';
import type { Maintenance } from '../maintenance.ts';
import type { DataFiles } from './data-files.ts';
import { SavedEntries } from './saved-entries.ts';
import { moveServiceFiles } from './service-files.ts';
import type { UnsavedChanges } from './unsaved-changes.ts';

export interface Registration {
  readonly fields: DefinitionFields;
  /** The fields combined with the defaults of this agent. */
  readonly definition: ServiceDefinition;
}

/** A check of the node. */
export interface NodeCheck {
  readonly fields: DefinitionFields;
  readonly definition: CheckDefinition;
}

export interface StoredRegistrations {
  readonly registrations: readonly Registration[];
  readonly nodeChecks: readonly NodeCheck[];
  /** By the id of the service, empty for the node. */
  readonly maintenance: ReadonlyMap<string, Maintenance>;
  /** Lines for the log. */
  readonly problems: readonly string[];
}

export type EntryKind = 'service' | 'check' | 'maintenance' | 'report';

/**
 * Undefined removes an entry. The promises resolve with whether the change is on disk. If not, it
 * is saved as soon as the disk allows it.
 */
export interface RegistrationStore {
  load(defaults: DefinitionDefaults): StoredRegistrations;
  /** Whether registrations of the last agent may be missing. `hadAgent`: there was one. */
  mayLack(hadAgent: boolean): boolean;
  /** `listener` is called when `load` has something else, not because of the methods below. */
  onChange(listener: () => void): void;
  setService(id: string, fields: DefinitionFields | undefined): Promise<boolean>;
  setNodeCheck(id: string, fields: DefinitionFields | undefined): Promise<boolean>;
  setMaintenance(id: string, maintenance: Maintenance | undefined): Promise<boolean>;
  /** `name`: the `checkName` of a TTL check. */
  setReport(name: string, memory: CheckMemory | undefined): Promise<boolean>;
  readonly reports: ReadonlyMap<string, CheckMemory>;
  /** Whether the disk has refused the last change of this entry, and does not have it yet. */
  isUnsaved(kind: EntryKind, id: string): boolean;
  /**
   * Adds what the registry has and the file should have. Returns false if the file, or a client,
   * knows better.
   */
  recover(kind: 'service' | 'maintenance', id: string, value: DefinitionFields | Maintenance): boolean;
  /** What a restart would not find on the disk; undefined if nothing. */
  readonly unsaved: UnsavedChanges | undefined;
  /** `listener` is called when that changes; clients wait for it. */
  onUnsaved(listener: () => Promise<void>): void;
  /**
   * Must be called with what the last agent could not save. Removes what it had removed. Resolves
   * with the other entries that were changed, by `entryKey`.
   */
  recall(last: UnsavedChanges | undefined): Promise<ReadonlySet<string>>;
  close(): Promise<void>;
}

export function entryKey(kind: EntryKind, id: string): string {
  return `${kind} ${id}`;
}

const nothing: StoredRegistrations = { registrations: [], nodeChecks: [], maintenance: new Map(), problems: [] };

/** For an agent without a data directory: its registrations are lost when it stops. */
export const noRegistrationStore: RegistrationStore = {
  load: () => nothing,
  mayLack: () => false,
  onChange: () => {},
  setService: async () => true,
  setNodeCheck: async () => true,
  setMaintenance: async () => true,
  setReport: async () => true,
  reports: new Map(),
  isUnsaved: () => false,
  recover: () => false,
  unsaved: undefined,
  onUnsaved: () => {},
  recall: async () => new Set(),
  close: async () => {},
};

export const registrationsFile = 'registrations.log';

export interface RegistrationStoreOptions {
  readonly files: DataFiles;
  readonly clock: Clock;
  readonly random: Random;
  /** That of the data directory; see data-home.ts. */
  readonly home?: string;
  /** The address that version 0.1 stored in every registration without one. */
  readonly address01?: string;
}

export async function openRegistrationStore(options: RegistrationStoreOptions): Promise<RegistrationStore> {
  const { address01, clock, files, home = '', random } = options;
  const entries = await SavedEntries.open({ files, clock, random, home, name: registrationsFile });
  const set = (kind: EntryKind, id: string, value: unknown): Promise<boolean> =>
    entries.set(entryKey(kind, id), value === undefined ? undefined : JSON.stringify(value));
  const moveProblems = await moveServiceFiles({
    dataDir: files.directory,
    disk: files.disk,
    address01,
    save: (id, fields) => set('service', id, fields),
  });
  return {
    load(defaults) {
      const damaged = entries.damagedLines.map(
        (line) => `${registrationsFile}:${line}: is damaged; the change in it is lost`,
      );
      const loaded = readEntries(entries.all(), defaults);
      return { ...loaded, problems: [...damaged, ...moveProblems, ...loaded.problems] };
    },
    mayLack: (hadAgent) => !entries.isSound || (entries.isNew && hadAgent),
    onChange(listener) {
      entries.onChange = listener;
    },
    setService: (id, fields) => set('service', id, fields),
    setNodeCheck: (id, fields) => set('check', id, fields),
    setMaintenance: (id, maintenance) => set('maintenance', id, maintenance),
    setReport: (name, memory) => set('report', name, memory),
    get reports() {
      return reportsIn(entries.all());
    },
    isUnsaved: (kind, id) => entries.isUnsaved(entryKey(kind, id)),
    recover: (kind, id, value) => entries.recover(entryKey(kind, id), JSON.stringify(value)),
    get unsaved() {
      return withoutReports(entries.unsaved);
    },
    onUnsaved(listener) {
      entries.onUnsaved = listener;
    },
    recall: (last) => entries.recall(last),
    close: () => entries.close(),
  };
}

function readEntries(entries: ReadonlyMap<string, string>, defaults: DefinitionDefaults): StoredRegistrations {
  const registrations: Registration[] = [];
  const nodeChecks: NodeCheck[] = [];
  const maintenance = new Map<string, Maintenance>();
  const problems: string[] = [];
  for (const [key, text] of entries) {
    const space = key.indexOf(' ');
    const [kind, id] = [key.slice(0, space), key.slice(space + 1)];
    const reader = new FieldReader(`${registrationsFile}: ${kind} ${id}`, { wasAccepted: true });
    try {
      const value = JSON.parse(text) as DefinitionFields;
      if (kind === 'service') {
        const definition = readService(value, [], reader, { ...defaults, lenientNames: true });
        if (definition !== undefined) registrations.push({ fields: value, definition });
      } else if (kind === 'check') {
        const definition = readNodeCheck(value, reader);
        if (definition !== undefined) nodeChecks.push({ fields: value, definition });
      } else if (kind === 'maintenance') {
        maintenance.set(id, value as unknown as Maintenance);
      }
    } catch (error) {
      reader.fail([], `cannot be read: ${messageOf(error)}`);
    }
    problems.push(...reader.problems.map(formatProblem));
  }
  return { registrations, nodeChecks, maintenance, problems };
}

/** The next agent sees these statuses in the registry, or the process reports again. */
function withoutReports(unsaved: UnsavedChanges | undefined): UnsavedChanges | undefined {
  const entries = Object.entries(unsaved?.entries ?? {}).filter(([key]) => !key.startsWith(entryKey('report', '')));
  return unsaved === undefined || entries.length === 0
    ? undefined
    : { ...unsaved, entries: Object.fromEntries(entries) };
}

function reportsIn(entries: ReadonlyMap<string, string>): ReadonlyMap<string, CheckMemory> {
  const prefix = entryKey('report', '');
  const reports = new Map<string, CheckMemory>();
  for (const [key, text] of entries) {
    if (!key.startsWith(prefix)) continue;
    const memory = JSON.parse(text) as CheckMemory;
    if (checkStatuses.includes(memory.status)) reports.set(key.slice(prefix.length), memory);
  }
  return reports;
}

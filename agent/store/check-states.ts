// Stores the state of every check in one file in the data directory, so that a restart of the agent
// does not affect the services. checks/check-memory.ts decides how a restart changes the state of a
// check. The file is not essential: if it is lost or damaged, checks start from scratch. Statuses
// that processes have reported are also in the registration store, because a client gets its answer
// when they are on disk, and this file may take too long for that.
//
// A change is saved at once, and the next one after a pause that grows with the file: a thousand
// checks that report every second cause about one save per second.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { type DataHome, msSince, savedTimeSchema, timeToSave } from '../../common/runtime/disk/data-home.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import {
  type Absence,
  afterAbsence,
  type CheckMemory,
  checkMemorySchema,
  isRecent,
  type RememberedService,
  type RememberedStates,
  rememberedCheckSchema,
  rememberedServiceSchema,
} from '../checks/check-memory.ts';
import { type DataFiles, parseSaved } from './data-files.ts';
import { entryKey } from './registration-store.ts';

const fileName = 'checks.json';
const damaged = 'cannot read the saved check states; checks start from scratch';
const savePauseMinMs = 200;
/** Limit for the average write rate. */
const savedBytesPerSecond = 200_000;
/**
 * How often to save even without a change, so that the next start knows how long the agent was
 * down.
 */
const savePeriodMs = 60_000;

export interface CheckStates {
  /** The state of a check when the last agent ended, or undefined if it is unknown or too old. */
  recall(serviceId: string, check: CheckDefinition): CheckMemory | undefined;
  /**
   * The status of a service when the last agent ended, or undefined if it is unknown or too old.
   */
  recallService(serviceId: string): RememberedService | undefined;
  /**
   * From now on, saves the result of `collect` and recalls nothing, because checks that start later
   * are new.
   */
  begin(collect: () => RememberedStates): void;
  /** Something has changed and should be saved soon. */
  changed(): void;
  /** Saves once more and stops. Never rejects. `hasLeft`: the instances leave the answers with this agent. */
  close(end?: { readonly hasLeft: boolean }): Promise<void>;
}

/** For an agent without a data directory. */
export const noCheckStates: CheckStates = {
  recall: () => undefined,
  recallService: () => undefined,
  begin: () => {},
  changed: () => {},
  close: async () => {},
};

const savedStates = v.object({
  ...savedTimeSchema.entries,
  checks: field.provided(v.array(v.unknown()), field.list(rememberedCheckSchema)),
  /** Missing in files of older versions. */
  services: v.optional(field.list(rememberedServiceSchema)),
  hasLeft: field.optionalFlag,
});
type SavedStates = field.Value<typeof savedStates>;

export interface CheckStatesOptions extends TaskEnvironment {
  readonly files: DataFiles;
  readonly home: DataHome;
  /** By `checkName`. */
  readonly reported?: ReadonlyMap<string, CheckMemory>;
}

export async function openCheckStates(options: CheckStatesOptions): Promise<CheckStates> {
  return new StatesFile(options, parseSaved(await options.files.read(fileName), options.log, damaged, savedStates));
}

class StatesFile implements CheckStates {
  readonly #options: CheckStatesOptions;
  readonly #past: Map<string, CheckMemory>;
  /** The reports that are newer than what the file has. */
  readonly #reported = new Map<string, CheckMemory>();
  readonly #pastServices: Map<string, RememberedService>;
  readonly #absence: Absence;
  #collect: (() => RememberedStates) | undefined;
  #isLeaving = false;
  readonly #task: Task;

  constructor(options: CheckStatesOptions, last: SavedStates | undefined) {
    this.#options = options;
    this.#task = new Task(options, { name: 'collect the states of checks', run: () => this.#save() });
    this.#past = new Map((last?.checks ?? []).map(({ service, check, memory }) => [checkName(service, check), memory]));
    for (const [name, memory] of options.reported ?? []) {
      const { changes = 0 } = this.#past.get(name) ?? { changes: -1 };
      if ((memory.changes ?? 0) > changes) this.#reported.set(name, memory);
    }
    this.#absence = absenceSince(last, options);
    const services = isRecent(this.#absence) ? (last?.services ?? []) : [];
    this.#pastServices = new Map(services.map((each) => [each.service, each]));
  }

  recall(serviceId: string, { id, target }: CheckDefinition): CheckMemory | undefined {
    const name = checkName(serviceId, id);
    const ttlMs = target.kind === 'ttl' ? target.ttlMs : undefined;
    const report = ttlMs === undefined ? undefined : this.#reported.get(name);
    if (report !== undefined) return afterAbsence(report, ttlMs, this.#absenceSinceReport(report));
    const memory = this.#past.get(name);
    return memory && afterAbsence(memory, ttlMs, this.#absence);
  }

  recallService(serviceId: string): RememberedService | undefined {
    return this.#pastServices.get(serviceId);
  }

  begin(collect: () => RememberedStates): void {
    this.#past.clear();
    this.#reported.clear();
    this.#pastServices.clear();
    this.#collect = collect;
    this.changed();
  }

  changed(): void {
    this.#task.want();
  }

  close(end?: { readonly hasLeft: boolean }): Promise<void> {
    this.#isLeaving = end?.hasLeft === true;
    return this.#task.finish();
  }

  /** Only the file knows of later reports and of an expiry. Without it, a report counts from its own time. */
  #absenceSinceReport({ since = 0 }: CheckMemory): Absence {
    const { ms, rebooted } = this.#absence;
    return { ms: Math.max(ms, Math.abs(this.#options.clock.wallMs() - since)), rebooted };
  }

  /** `files` repeats a write that fails. */
  async #save(): Promise<number | undefined> {
    const { clock, files, home } = this.#options;
    if (this.#collect === undefined) return undefined;
    const { checks, services } = this.#collect();
    const left = this.#isLeaving ? ({ hasLeft: true } as const) : {};
    const text = JSON.stringify({ ...timeToSave(home, clock), checks, services, ...left } satisfies SavedStates);
    await files.write(fileName, text);
    this.#task.rest(Math.max(savePauseMinMs, (text.length / savedBytesPerSecond) * 1000));
    return savePeriodMs;
  }
}

export function checkName(serviceId: string, checkId: string): string {
  return JSON.stringify([serviceId, checkId]);
}

function absenceSince(last: SavedStates | undefined, { clock, home }: CheckStatesOptions): Absence {
  if (last === undefined) return { ms: 0, rebooted: false };
  return { ms: msSince(last, home, clock), rebooted: last.home !== home.id, hasLeft: last.hasLeft === true };
}

/** The statuses of TTL checks among the entries of registrations.log, by `checkName`. */
export function reportsIn(entries: ReadonlyMap<string, string>): ReadonlyMap<string, CheckMemory> {
  const prefix = entryKey('report', '');
  const reports = new Map<string, CheckMemory>();
  for (const [key, text] of entries) {
    if (!key.startsWith(prefix)) continue;
    const memory = jsonAs(checkMemorySchema, text);
    if (memory !== undefined) reports.set(key.slice(prefix.length), memory);
  }
  return reports;
}

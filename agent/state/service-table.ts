// The services of this host: one entry for each id, and one for the node. `submit` is the only way
// to change a row. transition.ts decides, and this file carries out the effects. The result is the
// records for the registrar. With thousands of services, a change must cost only what it changes.

import { unreachable } from '../../common/runtime/assert.ts';
import type { DesiredRecord, RecordChanges } from '../../registry/publish/desired-record.ts';
import type { StoredKey } from '../../registry/publish/record-calls.ts';
import type { Locality } from '../../registry/records/instances/locality.ts';
import { absentAddressCheckId } from '../../registry/records/instances/verdict-advice.ts';
import type { ChangeNote } from '../../registry/records/journal/change-note.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import type { TagOverride } from '../../registry/records/leases/tag-override.ts';
import type { RememberedService, RememberedStates } from '../checks/check-memory.ts';
import type { RunningCheck } from '../checks/running-check.ts';
import type { RegistrationStore } from '../store/registration-store.ts';
import { type CatalogTags, catalogTagsIn, tagsMark, withCatalogTags } from './catalog-tags.ts';
import type { CheckReport } from './desired-records.ts';
import { type LocalService, reportOf, Service, type Surroundings } from './local-service.ts';
import { maintenanceReport, nodeSubject } from './maintenance.ts';
import { RegistrationRoom, type RegistrationRoomOptions } from './registration-room.ts';
import { chosenChecks, chosenService, isEmpty, type Row } from './row.ts';
import { type LocalCheck, RunningChecks, type RunningChecksOptions } from './running-checks.ts';
import { type Effect, type RowEvent, transition } from './transition.ts';

export interface ServiceTableOptions
  extends RunningChecksOptions,
    RegistrationRoomOptions,
    Pick<Surroundings, 'isGuarded' | 'isOfOriginal'> {
  readonly node: string;
  /** For services without an address of their own. Call `hostMoved` when it has changed. */
  readonly hostAddress: () => string | undefined;
  /** What its instances inherit. */
  readonly details?: Locality;
  readonly store: Pick<RegistrationStore, 'set' | 'withdraw' | 'isUnsaved'>;
  /** The result of `records` has changed. May be called many times in a row. */
  readonly onChange: () => void;
  /** The definition or the maintenance of a service may have changed. */
  readonly onService?: (id: string) => void;
  /** The record with this key is about to be deleted. */
  readonly onRemoval?: (key: string, note: ChangeNote) => void;
  /** Returns the status that the service had in an earlier run of the agent. */
  readonly recallService?: (serviceId: string) => RememberedService | undefined;
}

interface Entry {
  row: Row;
  /** The row's chosen service, with its checks. */
  running?: Service | undefined;
  /** The last agent had it in the answers, and its checks still wait for the address of the host. */
  wasPassing?: boolean | undefined;
  /** Its key at the last `takeChanges`. An empty row stays until the registrar knows. */
  takenKey?: string | undefined;
}

export class ServiceTable {
  /** Hears the id of each service that its last source has withdrawn. */
  onEnded: ((id: string) => void) | undefined;
  readonly #options: ServiceTableOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #checks: RunningChecks;
  readonly #surroundings: Surroundings;
  readonly #room: RegistrationRoom;
  /** The running services by id; undefined after a change. */
  #sorted: readonly Service[] | undefined;
  #nodeChecks: readonly RunningCheck[] = [];
  #nodeReports: readonly CheckReport[] = [];
  #addressReport: CheckReport | undefined;
  /** The ids whose records may have changed since the last `takeChanges`. */
  readonly #touched = new Set<string>();

  constructor(options: ServiceTableOptions) {
    this.#options = options;
    this.#room = new RegistrationRoom(options);
    this.#checks = new RunningChecks(options, (id) => this.#reportsChanged(id));
    const { details, node, hostAddress } = options;
    const nodeReports = () => this.#nodeReports;
    this.#surroundings = {
      node,
      locality: details,
      hostAddress,
      addressReport: () => this.#addressReport,
      nodeReports,
      isGuarded: options.isGuarded,
      isOfOriginal: options.isOfOriginal,
      maintenanceOf: (id) => this.row(id).maintenance,
    };
  }

  /**
   * Takes effect at once. Throws a Refusal, and then nothing has changed. Each promise resolves
   * with whether the disk has a part of the change.
   */
  submit(id: string, event: RowEvent): readonly Promise<boolean>[] {
    const { clock, node, onMemory, store } = this.#options;
    const entry = this.#entries.get(id) ?? { row: { id } };
    const { row, effects } = transition(entry.row, event, {
      node,
      wallMs: clock.wallMs(),
      refusalOf: (definition) => this.#room.refusalOf(definition),
      isUnsaved: (key) => store.isUnsaved(key),
    });
    const isMaintenanceNews = row.maintenance !== entry.row.maintenance;
    if (entry.running !== undefined && chosenService(row) === undefined) this.onEnded?.(id);
    entry.row = row;
    this.#entries.set(id, entry);
    const saving = effects.flatMap((effect) => this.#perform(entry, effect) ?? []);
    if (isMaintenanceNews) this.#reportsChanged(id);
    // Checks in their first state are not worth a save of all states for each registration.
    if (isMaintenanceNews || event.kind === 'file') onMemory?.();
    this.#forgetIfEmpty(entry);
    return saving;
  }

  /** The whole list of a source: the ids that it had and no longer has get an event as well. */
  submitAll<Kind extends 'file' | 'container'>(kind: Kind, services: readonly NonNullable<Row[Kind]>[]): void {
    const listed = new Map(services.map((service) => [service.definition.id, service]));
    const gone = this.rows().flatMap((row) => (row[kind] === undefined || listed.has(row.id) ? [] : row.id));
    for (const id of [...gone, ...listed.keys()]) this.submit(id, { kind, service: listed.get(id) } as RowEvent);
  }

  /** Takes over the tags that a client has put into a record. Returns the record to write now. */
  adoptTags(key: string, { leaseId, value }: StoredKey): DesiredRecord | undefined {
    const parsed = parseInstance(key, value);
    if ('problem' in parsed) return undefined;
    const { id } = parsed.instance;
    const chosen = chosenService(this.row(id));
    return chosen && this.#adopt(key, id, catalogTagsIn(parsed.instance, leaseId !== 0n, chosen.definition));
  }

  /** The same for the tags that a client has set while this agent had no record, or has lost it since. */
  adoptOverride(key: string, { id, replaced, tags }: TagOverride): DesiredRecord | undefined {
    const chosen = chosenService(this.row(id));
    return chosen && this.#adopt(key, id, { tags, replaced: replaced ?? tagsMark(chosen.definition.tags) });
  }

  #adopt(key: string, id: string, tags: CatalogTags | undefined): DesiredRecord | undefined {
    if (this.get(id)?.key !== key) return undefined;
    if (tags !== undefined) this.submit(id, { kind: 'tags', tags });
    return this.#entries.get(id)?.running?.keyed?.record;
  }

  /** `absence` says why the host no longer has its last address. */
  hostMoved(absence?: string): void {
    const isNews = absence !== this.#addressReport?.summary;
    const check = { id: absentAddressCheckId, name: 'Address', type: 'address', status: 'critical' } as const;
    if (isNews)
      this.#addressReport = absence ? { ...check, since: this.#options.clock.wallMs(), summary: absence } : undefined;
    for (const entry of [...this.#entries.values()]) this.#perform(entry, { kind: 'run' });
    if (isNews) this.#reportsChanged(nodeSubject);
  }

  /** `isOfOriginal` may have other results. */
  originalChanged(): void {
    this.#reportsChanged(nodeSubject);
  }

  /** `isGuarded` may have other results. */
  guardsChanged(): void {
    for (const service of this.#running()) if (service.hasOtherGuard) this.#reportsChanged(service.definition.id);
  }

  /** An empty one if the id is unknown. */
  row(id: string): Row {
    return this.#entries.get(id)?.row ?? { id };
  }

  rows(): readonly Row[] {
    return [...this.#entries.values()].map(({ row }) => row);
  }

  get(id: string): LocalService | undefined {
    return this.#entries.get(id)?.running;
  }

  /** Ordered by id. */
  list(): readonly LocalService[] {
    this.#sorted ??= this.#running().sort((a, b) => (a.definition.id < b.definition.id ? -1 : 1));
    return this.#sorted;
  }

  /** The checks of services and of the node with this id; the latest is the last. */
  checks(id: string): readonly LocalCheck[] {
    return this.#checks.withId(id);
  }

  get nodeChecks(): readonly RunningCheck[] {
    return this.#nodeChecks;
  }

  /** Checks and maintenance of the node. They count for every service. */
  get nodeReports(): readonly CheckReport[] {
    return this.#nodeReports;
  }

  /** Whether every check has had a first result. */
  allChecksHaveRun(): boolean {
    return this.#checks.all().every((check) => check.hasRun);
  }

  /** The keys and values of all services that have an address. */
  records(): Map<string, DesiredRecord> {
    return new Map(this.#running().flatMap(({ keyed }) => (keyed === undefined ? [] : [[keyed.key, keyed.record]])));
  }

  /** The records that may have changed since the last call. */
  takeChanges(): RecordChanges {
    const changes = new Map<string, DesiredRecord | undefined>();
    for (const id of this.#touched) {
      const entry = this.#entries.get(id)!;
      const { takenKey: before, running } = entry;
      const now = running?.keyed;
      // Another service may have taken over the key in the same turn.
      if (before !== undefined && before !== now?.key && !changes.has(before)) changes.set(before, undefined);
      if (now !== undefined) changes.set(now.key, now.record);
      entry.takenKey = now?.key;
      this.#forgetIfEmpty(entry);
    }
    this.#touched.clear();
    return changes;
  }

  /** The state of every check and service, for the next run of the agent. */
  memories(): RememberedStates {
    const services = this.#running();
    const remembered = (service: string, checks: readonly RunningCheck[]) =>
      checks.map(({ definition, memory }) => ({ service, check: definition.id, memory }));
    return {
      checks: [
        ...remembered(nodeSubject, this.#nodeChecks),
        ...services.flatMap(({ checks, definition }) => remembered(definition.id, checks)),
      ],
      services: services.map(({ definition, since, status }) => ({ service: definition.id, status, since })),
    };
  }

  stop(): void {
    for (const check of this.#checks.all()) check.stop();
  }

  #perform(entry: Entry, effect: Effect): Promise<boolean> | undefined {
    const { onRemoval, store } = this.#options;
    const { row, running } = entry;
    if (effect.kind === 'save') return store.set(effect.key, effect.value);
    if (effect.kind === 'withdraw') return store.withdraw(effect.key);
    if (effect.kind === 'stop') {
      if (running?.key !== undefined && effect.note !== undefined) onRemoval?.(running.key, effect.note);
      this.#replace(entry, undefined);
    } else if (effect.kind === 'report') {
      const check = running?.checks.find(({ definition }) => definition.id === effect.checkId);
      check?.report?.(effect.status, effect.note);
    } else if (effect.kind !== 'run') unreachable(effect);
    else if (row.id === nodeSubject) this.#runNodeChecks(row);
    else this.#run(entry, effect.renews);
    return undefined;
  }

  #run(entry: Entry, renews: ReadonlySet<string> | undefined): void {
    const chosen = chosenService(entry.row);
    if (chosen === undefined) return;
    const renewed = entry.running?.checks.filter(({ definition }) => renews?.has(definition.id)) ?? [];
    const states = new Map(renewed.map(({ definition, state }) => [definition.id, state]));
    const wanted = new Service(withCatalogTags(chosen, entry.row.catalogTags), this.#surroundings);
    if (entry.running === undefined || !wanted.equals(entry.running)) this.#replace(entry, wanted);
    else this.#options.onService?.(entry.row.id);
    // As in Consul, a check that is registered again keeps its state, but its TTL restarts.
    for (const check of entry.running!.checks) {
      const state = states.get(check.definition.id);
      if (state !== undefined) check.report?.(state.status, state.output);
    }
  }

  #replace(entry: Entry, after: Service | undefined): void {
    const { clock, onChange, onService, recallService } = this.#options;
    const { row, running: before } = entry;
    const past = before ?? recallService?.(row.id);
    if (before === undefined) entry.wasPassing = past?.status === 'passing';
    const checks = this.#checks.replace(
      { service: before, checks: before?.checks ?? [] },
      { service: after, checks: after?.definition.checks ?? [] },
      { address: after?.address, port: after?.definition.port ?? 0 },
      entry.wasPassing,
    );
    entry.wasPassing &&= after?.address === undefined;
    entry.running = after;
    if (after !== undefined) {
      after.checks = checks;
      after.changed(clock.wallMs(), past);
    }
    this.#room.set(row.id, after?.definition);
    this.#sorted = undefined;
    this.#touched.add(row.id);
    onService?.(row.id);
    onChange();
  }

  #runNodeChecks(row: Row): void {
    const before = this.#nodeChecks;
    this.#nodeChecks = this.#checks.replace(
      { service: undefined, checks: before },
      { service: undefined, checks: chosenChecks(row) },
      { address: this.#options.hostAddress(), port: 0 },
    );
    if (before.length + this.#nodeChecks.length > 0) this.#reportsChanged(nodeSubject);
  }

  /** A check or the maintenance mode of this row has changed. */
  #reportsChanged(id: string): void {
    const { clock, onChange, onMemory } = this.#options;
    if (id === nodeSubject) {
      const { maintenance } = this.row(id);
      this.#nodeReports = [
        ...this.#nodeChecks.map((check) => ({ ...reportOf(check), ofNode: true as const })),
        ...(maintenance === undefined ? [] : [maintenanceReport(nodeSubject, maintenance)]),
      ];
      onMemory?.();
    }
    for (const service of id === nodeSubject ? this.#running() : [this.#entries.get(id)?.running]) {
      if (service === undefined) continue;
      service.changed(clock.wallMs());
      this.#touched.add(service.definition.id);
    }
    onChange();
  }

  #running(): Service[] {
    return [...this.#entries.values()].flatMap(({ running }) => running ?? []);
  }

  #forgetIfEmpty({ row, takenKey }: Entry): void {
    if (!isEmpty(row) || takenKey !== undefined) return;
    this.#entries.delete(row.id);
    this.#touched.delete(row.id);
  }
}

// The services of this agent, their running checks, and the checks of the node itself. The owner of
// the definitions (files, API) puts them here; unchanged ones keep their checks and their history.
// The result is the records for the registrar. With thousands of services, a change must cost only
// what it changes.

import type { Logger } from '../common/log.ts';
import { agentCheckId } from './api/consul-shapes.ts';
import type { CheckMemory, RememberedService, RememberedStates } from './checks/check-memory.ts';
import type { CheckState } from './checks/check-runner.ts';
import { type CheckDependencies, type RunningCheck, startCheck } from './checks/running-check.ts';
import { atHome, type CheckHome } from './definitions/check-home.ts';
import type { SourcedService } from './definitions/definition-files.ts';
import type { CheckDefinition } from './definitions/service-definition.ts';
import { type LocalService, reportOf, Service, type Surroundings } from './local-service.ts';
import { type Maintenance, maintenanceReport, nodeSubject } from './maintenance.ts';
import type { CheckReport, DesiredRecord, RecordChanges } from './sync/desired-records.ts';

export interface LocalServicesOptions extends CheckDependencies {
  readonly node: string;
  /**
   * The address of the host, for services without their own. Call `replace` again when it has
   * changed.
   */
  readonly hostAddress: () => string | undefined;
  readonly log: Logger;
  /** The result of `records` has changed. May be called many times in a row. */
  readonly onChange: () => void;
  /** Returns what an earlier run of the agent knew about a check that is starting. */
  readonly recall?: (serviceId: string, check: CheckDefinition) => CheckMemory | undefined;
  /** Returns the status that the service had in an earlier run of the agent. */
  readonly recallService?: (serviceId: string) => RememberedService | undefined;
  /** The result of `memories` should be saved again. May be called many times in a row. */
  readonly onMemory?: () => void;
}

/** A running check and the service to which it belongs; none for a check of the node. */
export interface LocalCheck {
  readonly check: RunningCheck;
  readonly service: LocalService | undefined;
}

export class LocalServices {
  readonly #options: LocalServicesOptions;
  readonly #surroundings: Surroundings;
  readonly #services = new Map<string, Service>();
  /** The same services ordered by id; undefined after a change. */
  #sorted: readonly Service[] | undefined;
  /** By the id that Consul's clients use. Services may share one. */
  readonly #checks = new Map<string, Map<RunningCheck, LocalCheck>>();
  #nodeChecks: readonly RunningCheck[] = [];
  #nodeReports: readonly CheckReport[] = [];
  /** By the id of the service, and `nodeSubject`. */
  #maintenance: ReadonlyMap<string, Maintenance> = new Map();
  /** Services whose records may have changed since the last `takeChanges`. */
  readonly #touched = new Set<string>();
  /** The key of each service at the last `takeChanges`. */
  readonly #taken = new Map<string, string>();

  constructor(options: LocalServicesOptions) {
    this.#options = options;
    const { node, hostAddress } = options;
    const nodeReports = () => this.#nodeReports;
    this.#surroundings = { node, hostAddress, nodeReports, maintenanceOf: (id) => this.#maintenance.get(id) };
  }

  /** Ordered by id. */
  list(): readonly LocalService[] {
    this.#sorted ??= [...this.#services.values()].sort((a, b) => (a.definition.id < b.definition.id ? -1 : 1));
    return this.#sorted;
  }

  get(id: string): LocalService | undefined {
    return this.#services.get(id);
  }

  get size(): number {
    return this.#services.size;
  }

  /** The checks of services and of the node with this id; the latest is the last. */
  checks(id: string): readonly LocalCheck[] {
    return [...(this.#checks.get(id)?.values() ?? [])];
  }

  get nodeChecks(): readonly RunningCheck[] {
    return this.#nodeChecks;
  }

  get nodeMaintenance(): Maintenance | undefined {
    return this.#maintenance.get(nodeSubject);
  }

  /** Checks and maintenance of the node, for its own record. */
  get nodeReports(): readonly CheckReport[] {
    return this.#nodeReports;
  }

  /** Replaces the whole list. Ids are unique. */
  replace(services: readonly SourcedService[]): void {
    const wanted = new Set(services.map(({ definition }) => definition.id));
    for (const id of [...this.#services.keys()]) if (!wanted.has(id)) this.remove(id);
    for (const service of services) this.put(service);
    this.#changed();
  }

  /** Adds a service, or replaces the one with its id. */
  put(sourced: SourcedService): void {
    const { id } = sourced.definition;
    const before = this.#services.get(id);
    const after = new Service(sourced, this.#surroundings);
    if (before !== undefined && after.equals(before)) return;
    if (before !== undefined) this.#forgetChecks(before, before.checks);
    const home = { address: after.address, port: after.definition.port };
    after.checks = this.#start(id, after.definition.checks, home, before?.checks ?? []);
    this.#services.set(id, after);
    for (const check of after.checks) this.#noteCheck(agentCheckId(after, check), { check, service: after });
    after.changed(this.#options.clock.wallMs(), before ?? this.#options.recallService?.(id));
    this.#touch(id);
  }

  remove(id: string): void {
    const service = this.#services.get(id);
    if (service === undefined) return;
    this.#forgetChecks(service, service.checks);
    for (const check of service.checks) check.stop();
    this.#services.delete(id);
    this.#touch(id);
  }

  /** Replaces the checks of the node. They count for every service. */
  replaceNodeChecks(definitions: readonly CheckDefinition[]): void {
    const before = this.#nodeChecks;
    this.#forgetChecks(undefined, before);
    const home = { address: this.#options.hostAddress(), port: 0 };
    this.#nodeChecks = this.#start(nodeSubject, definitions, home, before);
    for (const check of this.#nodeChecks) this.#noteCheck(check.definition.id, { check, service: undefined });
    if (before.length + this.#nodeChecks.length > 0) this.#nodeChanged();
  }

  /** Replaces the maintenance modes of the node and of all services. */
  setMaintenance(maintenance: ReadonlyMap<string, Maintenance>): void {
    const before = this.#maintenance;
    this.#maintenance = new Map(maintenance);
    if (before.get(nodeSubject) !== maintenance.get(nodeSubject)) this.#nodeChanged();
    for (const id of new Set([...before.keys(), ...maintenance.keys()])) {
      if (before.get(id) !== maintenance.get(id)) this.#serviceChanged(id);
    }
    this.#changed();
  }

  /** Whether every check has had a first result. */
  allChecksHaveRun(): boolean {
    return [...this.#checks.values()].every((sharing) => [...sharing.keys()].every((check) => check.hasRun));
  }

  /** The keys and values of all services that have an address. */
  records(): Map<string, DesiredRecord> {
    const keyed = [...this.#services.values()].flatMap((service) => service.keyed ?? []);
    return new Map(keyed.map(({ key, record }) => [key, record]));
  }

  /** The records that may have changed since the last call. */
  takeChanges(): RecordChanges {
    const changes = new Map<string, DesiredRecord | undefined>();
    for (const id of this.#touched) {
      const before = this.#taken.get(id);
      const now = this.#services.get(id)?.keyed;
      // Another service may have taken over the key in the same turn.
      if (before !== undefined && before !== now?.key && !changes.has(before)) changes.set(before, undefined);
      if (now === undefined) this.#taken.delete(id);
      else {
        this.#taken.set(id, now.key);
        changes.set(now.key, now.record);
      }
    }
    this.#touched.clear();
    return changes;
  }

  /** The state of every check and service, for the next run of the agent. */
  memories(): RememberedStates {
    const services = [...this.#services];
    const remembered = (service: string, checks: readonly RunningCheck[]) =>
      checks.map(({ definition, memory }) => ({ service, check: definition.id, memory }));
    return {
      checks: [
        ...remembered(nodeSubject, this.#nodeChecks),
        ...services.flatMap(([service, { checks }]) => remembered(service, checks)),
      ],
      services: services.map(([service, { status, since }]) => ({ service, status, since })),
    };
  }

  stop(): void {
    for (const sharing of this.#checks.values()) for (const check of sharing.keys()) check.stop();
  }

  #touch(id: string): void {
    this.#sorted = undefined;
    this.#touched.add(id);
    // Checks in their first state are not worth a save of all states: it would slow down every
    // registration.
    this.#options.onChange();
  }

  #changed(): void {
    this.#options.onMemory?.();
    this.#options.onChange();
  }

  #noteCheck(id: string, found: LocalCheck): void {
    const sharing = this.#checks.get(id) ?? new Map<RunningCheck, LocalCheck>();
    this.#checks.set(id, sharing.set(found.check, found));
  }

  #forgetChecks(service: LocalService | undefined, checks: readonly RunningCheck[]): void {
    for (const check of checks) {
      const id = service === undefined ? check.definition.id : agentCheckId(service, check);
      const sharing = this.#checks.get(id);
      if (sharing?.delete(check) && sharing.size === 0) this.#checks.delete(id);
    }
  }

  /**
   * Starts the checks of a new or changed service, except those that its older version already runs
   * unchanged. An edited check continues from its previous state, so editing an interval does not
   * remove a healthy service from the answers. The same applies after a restart of the agent.
   */
  #start(
    serviceId: string,
    definitions: readonly CheckDefinition[],
    home: CheckHome,
    before: readonly RunningCheck[],
  ): readonly RunningCheck[] {
    const { onMemory, recall } = this.#options;
    const running = new Map(before.map((check) => [check.definition.id, check]));
    const checks = definitions.flatMap((check) => {
      const definition = atHome(check, home);
      if (definition === undefined) return [];
      const older = running.get(definition.id);
      if (older !== undefined && JSON.stringify(older.definition) === JSON.stringify(definition)) {
        running.delete(definition.id);
        return older;
      }
      const past = older === undefined ? recall?.(serviceId, definition) : withNewTtl(older.memory);
      const onChange = this.#reporter(serviceId, definition.id);
      return startCheck(definition, past, this.#options, { onChange, ...(onMemory === undefined ? {} : { onMemory }) });
    });
    for (const check of running.values()) check.stop();
    return checks;
  }

  /**
   * Looks the service up by id, because a check may outlive the version of the service that started
   * it.
   */
  #reporter(serviceId: string, checkId: string): (state: CheckState, before: CheckState) => void {
    const { log } = this.#options;
    return (state, before) => {
      if (serviceId === nodeSubject) this.#nodeChanged();
      else this.#serviceChanged(serviceId);
      if (state.status !== before.status) {
        const fields = { service: serviceId || 'the node', check: checkId, output: state.summary };
        const message = `check ${before.status} -> ${state.status}`;
        if (state.status === 'passing') log.info(message, fields);
        else log.warn(message, fields);
      }
      this.#options.onChange();
    };
  }

  #serviceChanged(id: string): void {
    const service = this.#services.get(id);
    if (service === undefined) return;
    service.changed(this.#options.clock.wallMs());
    this.#touched.add(id);
  }

  #nodeChanged(): void {
    const maintenance = this.nodeMaintenance;
    this.#nodeReports = [
      ...this.#nodeChecks.map((check) => ({ ...reportOf(check), ofNode: true as const })),
      ...(maintenance === undefined ? [] : [maintenanceReport(nodeSubject, maintenance)]),
    ];
    for (const id of this.#services.keys()) this.#serviceChanged(id);
    this.#changed();
  }
}

/** A process that registers again with other settings starts a new TTL. */
function withNewTtl({ silence: _, ...rest }: CheckMemory): CheckMemory {
  return rest;
}

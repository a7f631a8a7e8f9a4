// Everything that clients register over the HTTP API: services, checks, and maintenance modes. A
// change is validated and takes effect, also if the disk cannot save it: a service that works must
// be found. The client gets its answer when the disk has it. Changes of one service happen one
// after another; those of different services do not wait for each other, so they share a write.

import type { Logger } from '../common/log.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { ChangeNote } from '../registry/model/change-note.ts';
import { dnsLabel, serviceOctetsMax } from '../registry/model/dns-label.ts';
import type { CheckStatus, Instance } from '../registry/model/instance.ts';
import { type ConsulRegistration, readConsulRegistration, registeredId } from './api/consul-registration.ts';
import { Refusal, unknownCheck, unknownService } from './api/refusal.ts';
import { readRegisteredCheck } from './api/registered-check.ts';
import type { SourcedService } from './definitions/definition-files.ts';
import { formatProblem, isMapping, type Problem } from './definitions/field-reader.ts';
import { type Evidence, isRecovered, recoveredFields, withoutRecoveredCheck } from './definitions/recovered-fields.ts';
import {
  type DefinitionDefaults,
  type DefinitionFields,
  definitionLimits,
  type ServiceDefinition,
} from './definitions/service-definition.ts';
import type { LocalServices } from './local-services.ts';
import { beginMaintenance, type Maintenance, maintenanceIn, maintenanceSubject, nodeSubject } from './maintenance.ts';
import { checkName } from './store/check-states.ts';
import {
  type EntryKind,
  entryKey,
  type NodeCheck,
  type Registration,
  type RegistrationStore,
} from './store/registration-store.ts';

/**
 * The source of services registered over the HTTP API. No definition file can have this name,
 * because it has no extension.
 */
export const apiSource = 'api';
const unknownLoggedMax = 5;

/** What the data directory lacks, and how long it is replaced. */
export interface Losses extends Evidence {
  /** The entries (`entryKey`) of which it has an old version, or none. */
  readonly changed: ReadonlySet<string>;
  /** It may lack others as well. */
  readonly isDamaged: boolean;
}

export interface ApiRegistrationsOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: RegistrationStore;
  readonly defaults: DefinitionDefaults;
  readonly local: LocalServices;
  /** The definition file that defines a service, or a check of the node, if any. */
  readonly fileOf: (id: string) => string | undefined;
  readonly fileOfCheck: (id: string) => string | undefined;
  /** The checks of the node have changed. */
  readonly onNodeChecks: () => void;
  /** A service has changed. */
  readonly onService: (id: string) => void;
  /** The service with this key will be removed from the registry. */
  readonly onDeregister: (key: string, note: ChangeNote) => void;
}

export class ApiRegistrations {
  readonly #options: ApiRegistrationsOptions;
  #services = new Map<string, Registration>();
  #nodeChecks = new Map<string, NodeCheck>();
  #maintenance = new Map<string, Maintenance>();
  /** Entries in the store that cannot be used. */
  #problems: readonly string[] = [];
  /** The last change of each subject that is being changed. */
  readonly #changing = new Map<string, Promise<void>>();

  constructor(options: ApiRegistrationsOptions) {
    this.#options = options;
  }

  /** Takes over what the store has. The owner applies it. Returns problems. */
  load(): readonly string[] {
    const { store, defaults, log, local } = this.#options;
    const { registrations, nodeChecks, maintenance, problems } = store.load(defaults);
    for (const problem of problems) {
      if (!this.#problems.includes(problem)) log.error('cannot use a stored registration', { problem });
    }
    this.#problems = problems;
    this.#services = new Map(registrations.map((each) => [each.definition.id, each]));
    this.#nodeChecks = new Map(nodeChecks.map((each) => [each.definition.id, each]));
    this.#maintenance = new Map(maintenance);
    local.setMaintenance(this.#maintenance);
    return problems;
  }

  /**
   * Adds what the last agent had registered and the data directory does not have. The owner loads
   * it. Returns the ids of the services.
   */
  recover(instances: readonly Instance[], { changed, isDamaged, ...evidence }: Losses): readonly string[] {
    const { local, store } = this.#options;
    const isChanged = (kind: EntryKind, id: string): boolean => changed.has(entryKey(kind, id));
    const recovered: string[] = [];
    for (const instance of instances) {
      const { id } = instance;
      for (const [subject, mode] of maintenanceIn(instance)) {
        if (isDamaged || isChanged('maintenance', subject)) store.recover('maintenance', subject, mode);
      }
      const older = this.#services.get(id)?.fields;
      const isDefinedElsewhere = older === undefined && local.get(id) !== undefined;
      if (isDefinedElsewhere || !(isDamaged || isChanged('service', id))) continue;
      const fields = recoveredFields(instance, evidence);
      const latest = older === undefined ? fields : withChecksOf(older, fields);
      if (store.recover('service', id, latest)) recovered.push(id);
    }
    return recovered;
  }

  /** For operators. */
  get problems(): readonly string[] {
    const lost = [...this.#services].filter(([, { fields }]) => isRecovered(fields)).map(([id]) => id);
    return lost.length === 0 ? [] : [`lost the definitions of ${lost.join(', ')}: register them again`];
  }

  /** Forgets recovered services that turn out to be defined elsewhere. Returns whether any was. */
  foundElsewhere(ids: Iterable<string>): boolean {
    const found = [...ids].filter((id) => isRecovered(this.#services.get(id)?.fields ?? {}));
    for (const id of found) {
      this.#services.delete(id);
      void this.#options.store.setService(id, undefined);
    }
    return found.length > 0;
  }

  services(): readonly SourcedService[] {
    return [...this.#services.values()].map(({ definition }) => ({ source: apiSource, definition }));
  }

  nodeChecks(): readonly NodeCheck['definition'][] {
    return [...this.#nodeChecks.values()].map(({ definition }) => definition);
  }

  register(body: unknown, { replacesChecks }: { readonly replacesChecks: boolean }): Promise<void> {
    return this.#inTurn(registeredId(body), async () => {
      const earlierOf = (id: string) =>
        replacesChecks ? undefined : withoutRecoveredCheck(this.#services.get(id)?.fields ?? {});
      await this.#save(readConsulRegistration(body, this.#options.defaults, earlierOf));
    });
  }

  deregister(id: string, note: ChangeNote): Promise<void> {
    return this.#inTurn(id, async () => {
      const { local, onDeregister, onService, store } = this.#options;
      if (!this.#services.has(id)) {
        const service = local.get(id);
        if (service !== undefined) {
          throw new Refusal(409, `service ${quote(id)} is defined in ${service.source}: remove it there`);
        }
        if (!store.isUnsaved('service', id)) throw unknownService(id);
      }
      const reports = (local.get(id)?.checks ?? []).map((check) => checkName(id, check.definition.id));
      const saving = [
        store.setService(id, undefined),
        store.setMaintenance(id, undefined),
        ...reports.map((name) => store.setReport(name, undefined)),
      ];
      this.#services.delete(id);
      if (this.#options.fileOf(id) === undefined) {
        const key = local.get(id)?.key;
        if (key !== undefined) onDeregister(key, note);
        local.remove(id);
        if (this.#maintenance.delete(id)) local.setMaintenance(this.#maintenance);
        onService(id);
      }
      await saved(saving);
    });
  }

  /** Adds a check to a service, or to the node. */
  async registerCheck(body: unknown): Promise<void> {
    const check = readRegisteredCheck(body);
    if (check.problems.length > 0) throw refused(check.problems);
    if (check.serviceId === '') {
      const definition = check.definitionForNode();
      if (definition === undefined) throw refused(check.problems);
      return this.#inTurn(nodeSubject, () => this.#saveNodeCheck({ fields: check.fields, definition }));
    }
    await this.#inTurn(check.serviceId, async () => {
      const registration = this.#editable(check.serviceId);
      const others = checksOf(registration.fields).filter((other) => !isMapping(other) || other.id !== check.fields.id);
      const fields = { ...registration.fields, checks: [...others, check.fields] };
      await this.#save({ ...check.inService(fields, this.#options.defaults), fields });
    });
  }

  async deregisterCheck(id: string): Promise<void> {
    const { local, onNodeChecks, store } = this.#options;
    const inMaintenance = maintenanceSubject(id);
    if (inMaintenance !== undefined && this.#maintenance.has(inMaintenance)) {
      return this.setMaintenance(inMaintenance, undefined);
    }
    const found = local.checks(id).at(-1);
    if (found === undefined && !store.isUnsaved('check', id)) throw unknownCheck(id);
    const service = found?.service;
    if (service === undefined) {
      const file = this.#options.fileOfCheck(id);
      if (file !== undefined) throw new Refusal(409, `check ${quote(id)} is defined in ${file}: remove it there`);
      this.#nodeChecks.delete(id);
      onNodeChecks();
      await saved([store.setNodeCheck(id, undefined)]);
      return;
    }
    await this.#inTurn(service.definition.id, async () => {
      const { fields } = this.#editable(service.definition.id);
      const checks = checksOf(fields).filter((check) => !isMapping(check) || check.id !== id);
      const definition = {
        ...service.definition,
        checks: service.definition.checks.filter((check) => check.id !== id),
      };
      await this.#save({
        fields: { ...fields, checks },
        definition,
        problems: [],
        requestedChecks: new Set(),
        ignored: [],
      });
    });
  }

  /**
   * The processes report to TTL checks. A status that has changed is saved; a report that only
   * renews a TTL need not be, because every process gets time for its next one after a restart.
   */
  async report(id: string, status: CheckStatus, note: string): Promise<void> {
    const { local, store } = this.#options;
    const found = local.checks(id);
    if (found.length === 0) throw unknownCheck(id);
    const reported = found.filter(({ check }) => check.report !== undefined);
    // The status is Consul's.
    if (reported.length === 0) throw new Refusal(500, `check ${quote(id)} is not a TTL check`);
    const saving = reported.flatMap(({ check, service }) => {
      const name = checkName(service?.definition.id ?? nodeSubject, check.definition.id);
      const isNews = check.state.status !== status || store.isUnsaved('report', name);
      check.report?.(status, note);
      return isNews ? store.setReport(name, check.memory) : [];
    });
    if (saving.length > 0) await saved(saving);
  }

  /** Begins the maintenance of a service or the node, or ends it if there is no `reason`. */
  setMaintenance(subject: string, reason: string | undefined): Promise<void> {
    return this.#inTurn(subject, async () => {
      const { clock, local, onService, store } = this.#options;
      if (subject !== nodeSubject && local.get(subject) === undefined) {
        throw unknownService(subject);
      }
      const before = this.#maintenance.get(subject);
      // Enabling it again keeps the first reason, as in Consul.
      const after = reason === undefined ? undefined : (before ?? beginMaintenance(reason, clock.wallMs()));
      const saving = store.setMaintenance(subject, after);
      if (after !== before) {
        if (after === undefined) this.#maintenance.delete(subject);
        else this.#maintenance.set(subject, after);
        local.setMaintenance(this.#maintenance);
        onService(subject);
      }
      await saved([saving]);
    });
  }

  /** Forgets the maintenance of services whose definition files were removed. */
  async forget(ids: readonly string[]): Promise<void> {
    const gone = ids.filter((id) => this.#maintenance.delete(id));
    if (gone.length === 0) return;
    this.#options.local.setMaintenance(this.#maintenance);
    await Promise.all(gone.map((id) => this.#options.store.setMaintenance(id, undefined)));
  }

  async #save({
    definition,
    fields,
    ignored,
    problems,
    requestedChecks,
    unknown = [],
  }: ConsulRegistration): Promise<void> {
    const { log, store } = this.#options;
    if (definition === undefined) throw refused(problems);
    const { id, service } = definition;
    this.#refuseConflict(id);
    this.#warnOfShared(definition);
    if (ignored.length > 0) {
      log.warn('a registration has fields without effect', { service: id, fields: ignored.join(' ') });
    }
    if (unknown.length > 0) {
      const named = unknown
        .slice(0, unknownLoggedMax)
        .map(({ field, message }) => `${field.slice(0, 100)}: ${message}`);
      log.warn('ignoring unknown fields of a registration', {
        service: id,
        count: unknown.length,
        fields: named.join(', '),
      });
    }
    const label = dnsLabel(service, serviceOctetsMax);
    if (label !== service.toLowerCase() && !this.#services.has(id)) {
      log.warn('the service name is not a valid DNS label; DNS uses another one', { service, label });
    }
    const saving = [store.setService(id, fields)];
    this.#services.set(id, { fields, definition });
    if (this.#options.fileOf(id) === undefined) this.#publish(definition, requestedChecks);
    await saved(saving);
  }

  #publish(definition: ServiceDefinition, requestedChecks: ReadonlySet<string>): void {
    const { local, onService } = this.#options;
    const { id } = definition;
    const before = new Map(local.get(id)?.checks.map((check) => [check.definition.id, check.state]));
    local.put({ source: apiSource, definition });
    // As in Consul, a check that is registered again keeps its state, but its TTL restarts.
    for (const check of local.get(id)?.checks ?? []) {
      const state = requestedChecks.has(check.definition.id) ? before.get(check.definition.id) : undefined;
      if (state !== undefined) check.report?.(state.status, state.output);
    }
    onService(id);
  }

  async #saveNodeCheck(check: NodeCheck): Promise<void> {
    const { local, onNodeChecks, store } = this.#options;
    const { id } = check.definition;
    const file = this.#options.fileOfCheck(id);
    if (file !== undefined) throw new Refusal(409, `CheckID: ${quote(id)} is defined in ${file}`);
    if (!this.#nodeChecks.has(id) && local.nodeChecks.length >= definitionLimits.checksPerNode) {
      throw new Refusal(429, `this node has ${definitionLimits.checksPerNode} checks of its own, the maximum`);
    }
    this.#nodeChecks.set(id, check);
    onNodeChecks();
    await saved([store.setNodeCheck(id, check.fields)]);
  }

  /** The registration of a service that the API may change. */
  #editable(id: string): Registration {
    const registration = this.#services.get(id);
    const file = this.#options.fileOf(id);
    if (file !== undefined)
      throw new Refusal(409, `service ${quote(id)} is defined in ${file}: change its checks there`);
    if (registration === undefined) throw new Refusal(404, `ServiceID ${quote(id)} does not exist on this agent`);
    return registration;
  }

  #refuseConflict(id: string): void {
    const { fileOf, local } = this.#options;
    const file = fileOf(id);
    if (file !== undefined) throw new Refusal(409, `ID: ${quote(id)} is defined in ${file}`);
    if (!this.#services.has(id) && local.size >= definitionLimits.services) {
      throw new Refusal(429, `this agent has ${definitionLimits.services} services, the maximum`);
    }
  }

  /**
   * In Consul, the id of a check is unique in the agent, and the last service takes it from the
   * others, which are healthy forever after that. Here, each has its own, and a report counts for
   * all of them.
   */
  #warnOfShared({ checks, id }: ServiceDefinition): void {
    const { local, log } = this.#options;
    if (this.#services.has(id)) return;
    for (const check of checks) {
      const other = local.checks(check.id).find(({ service }) => service?.definition.id !== id);
      if (other === undefined) continue;
      const fields = { check: check.id, service: id, other: other.service?.definition.id ?? 'the node' };
      log.warn('services share the id of a check; each report counts for all of them', fields);
    }
  }

  /** Runs the changes of one subject in the order in which they came. */
  #inTurn(subject: string, change: () => Promise<void>): Promise<void> {
    const earlier = this.#changing.get(subject);
    const done = earlier === undefined ? change() : earlier.then(change);
    // The caller gets the error; the next change runs anyway.
    const settled = done.catch(() => {});
    this.#changing.set(subject, settled);
    void settled.then(() => {
      if (this.#changing.get(subject) === settled) this.#changing.delete(subject);
    });
    return done;
  }
}

/** The registry has no checks, so the older ones stay if the service listens at the same place. */
function withChecksOf(older: DefinitionFields, newer: DefinitionFields): DefinitionFields {
  if (older.port !== newer.port || (older.address ?? '') !== (newer.address ?? '')) return newer;
  const { recovered: _, ...fields } = newer;
  return { ...fields, checks: older.checks };
}

/** The client must know what a restart would lose. A change that it repeats has no other effect. */
async function saved(changes: readonly Promise<boolean>[]): Promise<void> {
  if ((await Promise.all(changes)).every((isSaved) => isSaved)) return;
  throw new Refusal(
    500,
    'this is in effect, but the agent cannot save it in its --data-dir: a restart may lose it; its log says why',
  );
}

function checksOf({ checks }: DefinitionFields): readonly unknown[] {
  return Array.isArray(checks) ? checks : [];
}

function refused(problems: readonly Problem[]): Refusal {
  return new Refusal(400, problems.map(formatProblem).join('\n'));
}

function quote(text: string): string {
  return JSON.stringify(text);
}

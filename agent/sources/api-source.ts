// Turns the requests of the HTTP API into events. A change takes effect at once, also if the disk
// cannot save it: a service that works must be found. The client gets its answer when the disk has
// it.

import type { JoinedAccess } from '../../access/join/joined-host.ts';
import type { Logger } from '../../common/log.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { ChangeNote } from '../../registry/records/journal/change-note.ts';
import { dnsLabel, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';
import { type ConsulRegistration, readConsulRegistration } from '../definitions/consul-registration.ts';
import { formatProblem, type Problem } from '../definitions/field-reader.ts';
import { IgnoredFields } from '../definitions/ignored-fields.ts';
import { withoutRecoveredCheck } from '../definitions/recovered-fields.ts';
import { readRegisteredCheck } from '../definitions/registered-check.ts';
import type { DefinitionDefaults, DefinitionFields, ServiceDefinition } from '../definitions/service-definition.ts';
import { Refusal, unknownCheck } from '../refusal.ts';
import { maintenanceSubject, nodeSubject } from '../state/maintenance.ts';
import type { ServiceTable } from '../state/service-table.ts';
import { editable } from '../state/transition.ts';
import { checkName } from '../store/check-states.ts';
import { entryKey, type RegistrationStore } from '../store/registration-store.ts';
import { checkNeeds, type LocalState, type Permit, registrationNeeds, stateOf, subjectNeeds } from './local-needs.ts';

export interface ApiSourceOptions {
  readonly table: ServiceTable;
  readonly store: Pick<RegistrationStore, 'set' | 'isUnsaved'>;
  readonly defaults: DefinitionDefaults;
  readonly log: Logger;
  readonly joined?: JoinedAccess | undefined;
}

export interface RegisterOptions {
  /** Earlier checks that the body does not name are removed. */
  readonly replacesChecks: boolean;
  readonly permit?: Permit;
}

/** Changes by clients. Bodies are parsed JSON, not otherwise validated. */
export class ApiSource {
  readonly #options: ApiSourceOptions;
  readonly #table: ServiceTable;
  readonly #ignored: IgnoredFields;
  readonly #state: LocalState;

  constructor(options: ApiSourceOptions) {
    this.#options = options;
    this.#table = options.table;
    this.#state = stateOf(options.table, options.defaults.node);
    this.#ignored = new IgnoredFields(options.log);
  }

  async register(body: unknown, { permit, replacesChecks }: RegisterOptions): Promise<void> {
    const earlierOf = (id: string) =>
      replacesChecks ? undefined : withoutRecoveredCheck(this.#table.row(id).api?.fields ?? {});
    const registration = readConsulRegistration(body, this.#options.defaults, earlierOf);
    const { definition } = registration;
    // A joined host may have to ask the cluster for the permission to register this name. The client's ACLs are
    // checked before that, and again afterwards, because the table may have changed during the wait.
    const vet = (): void => definition && permit?.(...registrationNeeds(this.#state, definition));
    vet();
    const hostRefusal = registration.definition && this.#options.joined?.refusalOf(registration.definition.service);
    const refusal = hostRefusal instanceof Promise ? await hostRefusal : hostRefusal;
    if (refusal !== undefined) throw new Refusal(403, refusal);
    if (hostRefusal instanceof Promise) vet();
    const saving = this.#register(registration);
    // As in Consul, the tags of a new registration replace those from the catalog.
    const savingTags = this.#table.submit(registration.definition!.id, { kind: 'tags', tags: undefined });
    await Promise.all([saving, saved(savingTags)]);
  }

  /** `note`: who wants it and why, for the journal of the registry. */
  async deregister(id: string, note: ChangeNote): Promise<void> {
    await saved(this.#table.submit(id, { kind: 'deregister', note }));
  }

  /** Adds a check to a service, or to the node. */
  async registerCheck(body: unknown, permit?: Permit): Promise<void> {
    const check = readRegisteredCheck(body);
    if (check.problems.length > 0) throw refused(check.problems);
    permit?.(...subjectNeeds(this.#state, check.serviceId));
    if (check.serviceId === '') {
      const definition = check.definitionForNode();
      if (definition === undefined) throw refused(check.problems);
      permit?.(...checkNeeds(this.#state, definition.id));
      this.#ignored.log({ check: definition.id }, check.ignored);
      const registered = { fields: check.fields, definition };
      return saved(this.#table.submit(nodeSubject, { kind: 'check', id: definition.id, check: registered }));
    }
    const before = editable(this.#table.row(check.serviceId)).fields;
    const fields = { ...before, checks: [...checksWithout(before, check.fields.id), check.fields] };
    const registration = { ...check.inService(fields, this.#options.defaults), fields };
    if (registration.definition) permit?.(...registrationNeeds(this.#state, registration.definition));
    await this.#register(registration);
  }

  async deregisterCheck(id: string): Promise<void> {
    const subject = maintenanceSubject(id);
    if (subject !== undefined && this.#table.row(subject).maintenance !== undefined) {
      return this.setMaintenance(subject, undefined);
    }
    const service = this.#table.checks(id).at(-1)?.service;
    if (service === undefined) return saved(this.#table.submit(nodeSubject, { kind: 'check', id, check: undefined }));
    const { definition, fields } = editable(this.#table.row(service.definition.id));
    const api = {
      fields: { ...fields, checks: checksWithout(fields, id) },
      definition: { ...definition, checks: definition.checks.filter((check) => check.id !== id) },
    };
    await saved(this.#table.submit(definition.id, { kind: 'register', api, renews: new Set() }));
  }

  /**
   * The processes report to TTL checks. A status that has changed is saved; a report that only
   * renews a TTL need not be, because every process gets time for its next one after a restart.
   */
  async report(id: string, status: CheckStatus, note: string): Promise<void> {
    const { store } = this.#options;
    const found = this.#table.checks(id);
    if (found.length === 0) throw unknownCheck(id);
    const reported = found.filter(({ check }) => check.report !== undefined);
    // Consul answers this with 500 too.
    if (reported.length === 0) throw new Refusal(500, `check ${JSON.stringify(id)} is not a TTL check`);
    const saving = reported.flatMap(({ check, service }) => {
      const key = entryKey('report', checkName(service?.definition.id ?? nodeSubject, check.definition.id));
      const isNews = check.state.status !== status || store.isUnsaved(key);
      check.report?.(status, note);
      return isNews ? store.set(key, check.memory) : [];
    });
    if (saving.length > 0) await saved(saving);
  }

  /** Begins the maintenance of a service, or of the node if the id is empty. Without a reason, ends it. */
  async setMaintenance(subject: string, reason: string | undefined): Promise<void> {
    await saved(this.#table.submit(subject, { kind: 'maintenance', reason }));
  }

  #register({ definition, fields, ignored, problems, requestedChecks }: ConsulRegistration): Promise<void> {
    if (definition === undefined) throw refused(problems);
    const { id } = definition;
    const isNew = this.#table.row(id).api === undefined;
    const saving = this.#table.submit(id, { kind: 'register', api: { fields, definition }, renews: requestedChecks });
    if (isNew) this.#warnOfNames(definition);
    this.#ignored.log({ service: id }, ignored);
    return saved(saving);
  }

  /**
   * In Consul, the id of a check is unique in the agent, and the last service takes it from the
   * others, which are healthy forever after that. Here, each has its own, and a report counts for
   * all of them.
   */
  #warnOfNames({ checks, id, service }: ServiceDefinition): void {
    const { log } = this.#options;
    for (const check of checks) {
      const other = this.#table.checks(check.id).find((found) => found.service?.definition.id !== id);
      if (other === undefined) continue;
      const fields = { check: check.id, service: id, other: other.service?.definition.id ?? 'the node' };
      log.warn('services share the id of a check; each report counts for all of them', fields);
    }
    const label = dnsLabel(service, serviceOctetsMax);
    if (label !== service.toLowerCase()) {
      log.warn('the service name is not a valid DNS label; DNS uses another one', { service, label });
    }
  }
}

/** The client must know what a restart would lose. A change that it repeats has no other effect. */
async function saved(changes: readonly Promise<boolean>[]): Promise<void> {
  if ((await Promise.all(changes)).every((isSaved) => isSaved)) return;
  throw new Refusal(
    500,
    'this is in effect, but the agent cannot save it in its --data-dir: a restart may lose it; its log says why',
  );
}

function checksWithout({ checks }: DefinitionFields, id: unknown): readonly unknown[] {
  return Array.isArray(checks) ? checks.filter((check: unknown) => !isMapping(check) || check.id !== id) : [];
}

function refused(problems: readonly Problem[]): Refusal {
  return new Refusal(400, problems.map(formatProblem).join('\n'));
}

// Turns the reports of `rollcall run` into a registration of the API with two TTL checks. One shows
// that the wrapper lives, and removes the service once it has been silent for long. The other
// repeats the wrapper's own check, which may fail for any time without removing it. The SDK reports in the same way.

import * as v from 'valibot';
import { formatDuration } from '../../common/runtime/units.ts';
import { isAliveCheck, stoppingReason } from '../../registry/records/instances/wrapped-checks.ts';
import { requestSource } from '../definitions/consul-registration.ts';
import { FieldReader, formatProblem } from '../definitions/field-reader.ts';
import { readService } from '../definitions/read-service.ts';
import { deregisterAfterMinMs, type ServiceDefinition } from '../definitions/service-definition.ts';
import type { Publisher } from '../publish/publisher.ts';
import type { Standing } from '../publish/standing.ts';
import { Refusal } from '../refusal.ts';
import type { Registered } from '../state/row.ts';
import type { ServiceTable } from '../state/service-table.ts';
import type { ApiSource } from './api-source.ts';
import { type Permit, registrationNeeds, stateOf, subjectNeeds } from './local-needs.ts';
import { type Ending, endingNote, type RunReport, runReportSchema } from './run-messages.ts';

const wrapperPattern = /^[a-z0-9]{1,64}$/;

export interface RunSourceOptions {
  readonly table: ServiceTable;
  readonly registrations: ApiSource;
  readonly publisher: Publisher;
  readonly node: string;
  readonly guardAhead: (definition: ServiceDefinition) => Promise<void>;
}

export class RunSource {
  readonly #options: RunSourceOptions;

  constructor(options: RunSourceOptions) {
    this.#options = options;
  }

  /**
   * Rejects with a Refusal. It does not wait for the disk: the next report repeats everything. `address` is that of a
   * wrapper on another machine.
   */
  async report(wrapper: string, body: unknown, permit?: Permit, address?: string): Promise<Standing> {
    const { node, publisher, registrations, table } = this.#options;
    const aliveId = aliveCheckId(wrapper);
    const report = readReport(body);
    const placed = address && !report.service.address ? { ...report.service, address } : report.service;
    // The default id must differ between containers, and between processes without a port.
    const idStart = [address ?? node, ...(placed.port ? [] : [wrapper.slice(0, 6)])].join('-');
    const api = registrationOf({ ...report, service: placed }, { aliveId, node: idStart });
    const { id } = api.definition;
    permit?.(...registrationNeeds(stateOf(table, node), api.definition));
    const own = this.#serviceOf(aliveId);
    if (own !== undefined && own !== id) throw new Refusal(409, `this wrapper has registered the id "${own}"`);
    if (own === undefined && !report.isFirst && this.#isTaken(id)) {
      throw new Refusal(409, `another process has registered the id "${id}"; give each one an --id of its own`);
    }
    if (own === undefined && report.defers && this.#staysWithOther(api.definition, report)) {
      return { kind: 'registered', isOfOther: true };
    }
    if (JSON.stringify(table.row(id).api?.fields) !== JSON.stringify(api.fields)) {
      table.submit(id, { kind: 'register', api, renews: new Set() });
    }
    const { check, isDraining } = report;
    // The store logs what it cannot save.
    void Promise.allSettled([
      registrations.report(aliveId, 'passing', ''),
      check && registrations.report(wrappedCheckId(aliveId, check), check.status, check.output),
    ]);
    // A maintenance that somebody else has begun stays as it is.
    const { maintenance } = table.row(id);
    if (isDraining ? maintenance === undefined : maintenance?.reason === stoppingReason) {
      table.submit(id, { kind: 'maintenance', reason: isDraining ? stoppingReason : undefined });
    }
    const standing = await publisher.standingOf(id);
    const withheld = standing.kind === 'registered' ? this.#withheld(id) : undefined;
    return withheld === undefined ? standing : { kind: 'registered', withheld };
  }

  /** Before the process starts: resolves when an intention guards its port, if one will. `body` is a `RunReport`. */
  async announce(body: unknown, permit?: Permit): Promise<void> {
    const { guardAhead, node, table } = this.#options;
    const { definition } = registrationOf(readReport(body), { aliveId: aliveCheckId('ahead'), node });
    permit?.(...registrationNeeds(stateOf(table, node), definition));
    await guardAhead(definition);
  }

  /** Does nothing if another process has taken the id. */
  async end(wrapper: string, ending: Ending, permit?: Permit): Promise<void> {
    const { node, registrations, table } = this.#options;
    const id = this.#serviceOf(aliveCheckId(wrapper));
    permit?.(...(id === undefined ? [] : subjectNeeds(stateOf(table, node), id)));
    if (id === undefined) return;
    await registrations.deregister(id, endingNote(node, ending));
  }

  /** The id of the instance of this wrapper, if it has one. */
  idOf(wrapper: string): string | undefined {
    return this.#serviceOf(aliveCheckId(wrapper));
  }

  #serviceOf(aliveId: string): string | undefined {
    return this.#options.table.checks(aliveId).at(-1)?.service?.definition.id;
  }

  /** A wrapper that has gone silent has no claim to its id. */
  #isTaken(id: string): boolean {
    const service = this.#options.table.get(id);
    const alive = service?.checks.find(({ definition }) => isAliveCheck(definition));
    return service !== undefined && alive?.state.status !== 'critical';
  }

  /** At another port, the new process cannot be mistaken for the other, so only a failing check holds it back. */
  #staysWithOther({ id, port }: ServiceDefinition, { check }: RunReport): boolean {
    const other = this.#options.table.get(id);
    if (!other?.checks.some(({ definition }) => isAliveCheck(definition))) return false;
    const isServing =
      other.maintenance?.reason !== stoppingReason && other.checks.every(({ state }) => state.status !== 'critical');
    return isServing && (other.definition.port === port || check?.status === 'critical');
  }

  #withheld(id: string): string | undefined {
    const { table } = this.#options;
    const service = table.get(id);
    if (service?.maintenance !== undefined) return 'it is in maintenance';
    const ofNode = table.nodeReports.find(({ status }) => status !== 'passing');
    if (ofNode !== undefined) return `its node is ${ofNode.status}: ${ofNode.name}`;
    return service?.status === 'passing' ? undefined : 'one of its checks fails';
  }
}

function aliveCheckId(wrapper: string): string {
  if (wrapperPattern.test(wrapper)) return `run:${wrapper}`;
  throw new Refusal(400, 'the name of a wrapper has up to 64 small letters and digits');
}

function wrappedCheckId(aliveId: string, { kind }: NonNullable<RunReport['check']>): string {
  return `${aliveId}:${kind ?? 'check'}`;
}

/** `registrationOf` validates the service and the TTL. */
function readReport(body: unknown): RunReport {
  const { output, success } = v.safeParse(runReportSchema, body);
  if (success) return output;
  throw new Refusal(400, `${requestSource}: expected a report of "rollcall run"`);
}

function registrationOf(
  { check, httpPorts, service, ttl }: RunReport,
  { aliveId, node }: { readonly aliveId: string; readonly node: string },
): Registered<ServiceDefinition> {
  const checks = [
    ...[service.checks ?? []].flat(),
    { id: aliveId, name: 'rollcall run', ttl, deregister_critical_after: formatDuration(deregisterAfterMinMs) },
    ...(check === undefined ? [] : [{ id: wrappedCheckId(aliveId, check), name: check.name, ttl }]),
  ];
  const fields = { ...service, ...(httpPorts && { http_ports: httpPorts }), checks };
  const reader = new FieldReader(requestSource);
  const definition = readService(fields, [], reader, { node, lenientNames: true });
  if (definition === undefined) throw new Refusal(400, reader.problems.map(formatProblem).join('\n'));
  return { fields, definition };
}

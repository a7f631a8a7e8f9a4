// One service of this agent: its definition, its running checks, its status, and the record that
// follows from them.

import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { Locality } from '../../registry/records/instances/locality.ts';
import { isMaintenance } from '../../registry/records/instances/verdict.ts';
import { copiedAddressCheckId } from '../../registry/records/instances/verdict-advice.ts';
import { stoppingReason, unwrapped } from '../../registry/records/instances/wrapped-checks.ts';
import { worstStatus } from '../checks/check-status.ts';
import type { RunningCheck } from '../checks/running-check.ts';
import { checkTiming } from '../definitions/check-timing.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { ServiceDefinition } from '../definitions/service-definition.ts';
import { type CheckReport, httpPortsOf, instanceRecord, type KeyedRecord } from './desired-records.ts';
import { type Maintenance, maintenanceReport } from './maintenance.ts';

export interface LocalService {
  /** The source of the definition: a file name, or `api`. */
  readonly source: string;
  readonly definition: ServiceDefinition;
  readonly checks: readonly RunningCheck[];
  readonly maintenance: Maintenance | undefined;
  /**
   * Undefined while the service has no address: it has none of its own, and that of the host is
   * unknown.
   */
  readonly key: string | undefined;
  readonly status: CheckStatus;
  /** As in its record. */
  readonly httpPorts?: readonly number[] | undefined;
  /** Wall-clock ms at which the service got its present status. */
  readonly since: number;
}

/** What the state of a service depends on besides its own definition and checks. */
export interface Surroundings {
  readonly node: string;
  readonly locality?: Locality | undefined;
  readonly hostAddress: () => string | undefined;
  /** Present while the host has lost its address. A check on loopback would not notice that. */
  readonly addressReport?: () => CheckReport | undefined;
  /** Whether the address is that of the machine of which this one is a copy. The checks would pass there. */
  readonly isOfOriginal?: ((address: string) => boolean) | undefined;
  /** Checks and maintenance of the node. */
  readonly nodeReports: () => readonly CheckReport[];
  readonly isGuarded?: ((definition: ServiceDefinition, address: string) => boolean) | undefined;
  readonly maintenanceOf: (serviceId: string) => Maintenance | undefined;
}

interface DatedStatus {
  readonly status: CheckStatus;
  readonly since: number;
}

const originalReport: CheckReport = {
  id: copiedAddressCheckId,
  name: 'Address',
  type: 'address',
  status: 'critical',
  since: 0,
  summary: 'its address belongs to the machine of which this host is a copy',
};

export class Service implements LocalService {
  readonly source: string;
  readonly definition: ServiceDefinition;
  readonly address: string | undefined;
  checks: readonly RunningCheck[] = [];
  readonly #surroundings: Surroundings;
  #built: KeyedRecord | undefined;
  #isGuarded = false;
  #dated: DatedStatus | undefined;

  constructor({ source, definition }: SourcedService, surroundings: Surroundings) {
    this.source = source;
    this.definition = definition;
    this.address = definition.address === '' ? surroundings.hostAddress() : definition.address;
    this.#surroundings = surroundings;
  }

  /** Whether this service replaces `other` without a difference. */
  equals({ address, definition, source }: Service): boolean {
    return (
      source === this.source &&
      address === this.address &&
      JSON.stringify(definition) === JSON.stringify(this.definition)
    );
  }

  get maintenance(): Maintenance | undefined {
    return this.#surroundings.maintenanceOf(this.definition.id);
  }

  get status(): CheckStatus {
    const reported = this.#reports().map(({ status }) => status);
    // Checks that cannot be probed yet count with their initial status.
    const waiting = this.definition.checks.filter(
      ({ id, tag }) => tag === undefined && !this.checks.some((check) => check.definition.id === id),
    );
    return worstStatus([...reported, ...waiting.map(({ schedule }) => schedule.initialStatus)]);
  }

  get key(): string | undefined {
    return this.keyed?.key;
  }

  get httpPorts(): readonly number[] | undefined {
    const { hostAddress, node } = this.#surroundings;
    const { address = '', definition } = this;
    return httpPortsOf({ definition, address, hostAddress: hostAddress(), node }).httpPorts;
  }

  get since(): number {
    return this.#dated?.since ?? 0;
  }

  /** Whether it has gained or lost its guard since the last call of `changed`. */
  get hasOtherGuard(): boolean {
    return (this.#surroundings.isGuarded?.(this.definition, this.address ?? '') ?? false) !== this.#isGuarded;
  }

  /** Must be called when the checks have started, and when one of the reports has changed. */
  changed(wallMs: number, past?: DatedStatus): void {
    this.#built = undefined;
    if (this.hasOtherGuard) this.#isGuarded = !this.#isGuarded;
    const { status } = this;
    const known = this.#dated ?? past;
    this.#dated = known?.status === status ? { status, since: known.since } : { status, since: wallMs };
  }

  get keyed(): KeyedRecord | undefined {
    if (this.address === undefined) return undefined;
    this.#built ??= instanceRecord({
      definition: this.definition,
      address: this.address,
      hostAddress: this.#surroundings.hostAddress(),
      checks: this.#reports()
        .filter((report) => !isStopping(report))
        .map(unwrapped),
      isDraining: this.#reports().some(isStopping),
      tagChecks: this.checks.flatMap((check) => {
        const { tag } = check.definition;
        return tag === undefined ? [] : { ...reportOf(check), tag };
      }),
      node: this.#surroundings.node,
      ofNode: this.#surroundings.locality,
      since: this.since,
      isGuarded: this.#isGuarded,
    });
    return this.#built;
  }

  #reports(): readonly CheckReport[] {
    const { maintenance } = this;
    const { addressReport, hostAddress, isOfOriginal } = this.#surroundings;
    const ofAddress = addressReport?.();
    return [
      ...this.checks.filter(isHealthCheck).map(reportOf),
      ...(maintenance === undefined ? [] : [maintenanceReport(this.definition.id, maintenance)]),
      ...(ofAddress !== undefined && this.address === hostAddress() ? [ofAddress] : []),
      ...(isOfOriginal?.(this.address ?? '') ? [originalReport] : []),
      ...this.#surroundings.nodeReports(),
    ];
  }
}

function isStopping({ id, summary }: CheckReport): boolean {
  return summary === stoppingReason && isMaintenance({ id });
}

export function isHealthCheck({ definition }: RunningCheck): boolean {
  return definition.tag === undefined;
}

export function reportOf({ definition, since, state }: RunningCheck): CheckReport {
  const { id, name, notes, target } = definition;
  const { status, summary } = state;
  const timing = { ...checkTiming(definition), ...(target.kind === 'ttl' ? { ttlMs: target.ttlMs } : {}) };
  return { id, name, type: target.kind, status, since, summary, ...(notes === '' ? {} : { notes }), ...timing };
}

// Prometheus metrics about the agent's own work.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { checkStatuses } from '../registry/model/instance.ts';
import type { Registrar } from '../registry/publish/registrar.ts';
import type { RegistrarCounters } from '../registry/publish/registrar-options.ts';
import type { LateProbes } from './checks/late-probes.ts';
import type { ProbeGate } from './checks/probe-gate.ts';
import type { LocalService } from './state/local-service.ts';
import type { DataFiles } from './store/data-files.ts';

const counters: Readonly<Record<keyof RegistrarCounters, { readonly name: string; readonly help: string }>> = {
  puts: { name: 'puts', help: 'Records written to the cluster.' },
  deletes: { name: 'deletes', help: 'Records deleted from the cluster.' },
  failures: { name: 'failures', help: 'Registration attempts that failed and were retried.' },
  leasesGranted: { name: 'leases_granted', help: 'Leases granted to this agent.' },
  leasesLost: { name: 'leases_lost', help: 'Leases lost before the agent revoked them.' },
  audits: { name: 'audits', help: 'Times that the agent compared its records with those in the cluster.' },
  repairs: { name: 'repairs', help: 'Records that were missing or changed and were written again.' },
};

const seriesMax = 1_000;

export interface AgentMetricsSources {
  readonly services: () => readonly LocalService[];
  readonly registrar: () => Registrar | undefined;
}

export function registerAgentMetrics(registry: MetricsRegistry, sources: AgentMetricsSources): void {
  for (const [field, { name, help }] of Object.entries(counters)) {
    registry.reads({
      name: `rollcall_agent_${name}_total`,
      help,
      type: 'counter',
      read: () => sources.registrar()?.counters[field as keyof RegistrarCounters] ?? 0,
    });
  }
  registry.reads({
    name: 'rollcall_agent_has_lease',
    help: 'Whether the agent has a lease; without one, nothing is registered.',
    read: () => (sources.registrar()?.leaseId === undefined ? 0 : 1),
  });
  registry.readsSeries({
    name: 'rollcall_agent_services',
    help: 'Services of this agent by the status of their worst check.',
    labels: ['status'],
    read: () => {
      const list = sources.services();
      return checkStatuses.map((status) => [[status], list.filter((service) => service.status === status).length]);
    },
  });
  registry.readsSeries({
    name: 'rollcall_agent_instances',
    help: 'Instances that this agent registers, by service and status.',
    labels: ['service', 'status'],
    read: () => instancesByService(sources.services()),
  });
}

/** One series for each service and status; services after the first thousand are left out. */
function instancesByService(list: readonly LocalService[]): [string[], number][] {
  const services = new Map<string, Map<string, number>>();
  for (const { definition, status } of list) {
    let statuses = services.get(definition.service);
    if (statuses === undefined) {
      if (services.size >= seriesMax) continue;
      statuses = new Map(checkStatuses.map((name) => [name, 0]));
      services.set(definition.service, statuses);
    }
    statuses.set(status, (statuses.get(status) ?? 0) + 1);
  }
  return [...services].flatMap(([service, statuses]) =>
    [...statuses].map(([status, count]): [string[], number] => [[service, status], count]),
  );
}

/** Metrics that show whether checks run on time. */
export function registerProbeMetrics(
  registry: MetricsRegistry,
  { gate, late }: { readonly gate: ProbeGate; readonly late: LateProbes },
): void {
  registry.reads({
    name: 'rollcall_agent_probes_running',
    help: 'Probes that are waiting for a response.',
    read: () => gate.running,
  });
  registry.reads({
    name: 'rollcall_agent_probes_queued',
    help: 'Probes that are due and waiting for others to finish.',
    read: () => gate.queued,
  });
  registry.reads({
    name: 'rollcall_agent_late_probes_total',
    help: 'Probes that started more than a second late.',
    type: 'counter',
    read: () => late.count,
  });
}

export function registerDiskMetrics(registry: MetricsRegistry, files: DataFiles): void {
  registry.reads({
    name: 'rollcall_agent_data_dir_failing_files',
    help: 'Files of --data-dir that cannot be read or written: a restart of the agent would lose their changes.',
    read: () => files.failing,
  });
}

// Prometheus metrics about the agent's own work.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Registrar } from '../registry/publish/registrar.ts';
import type { RegistrarCounters } from '../registry/publish/registrar-options.ts';
import { checkStatuses } from '../registry/records/instances/instance.ts';
import type { LateProbes } from './checks/late-probes.ts';
import type { ProbeGate } from './checks/probe-gate.ts';
import type { LocalService } from './state/local-service.ts';
import type { DataFiles } from './store/data-files.ts';

const counters: Readonly<Record<keyof RegistrarCounters, { readonly name: string; readonly help: string }>> = {
  puts: { name: 'puts', help: 'Registry keys, such as instances, that the agent has written to the cluster.' },
  deletes: { name: 'deletes', help: 'Registry keys that the agent has deleted from the cluster.' },
  failures: {
    name: 'failures',
    help: 'Failed attempts of the agent to write its registrations to the cluster; each is retried.',
  },
  leasesGranted: { name: 'leases_granted', help: 'Leases granted to this agent.' },
  leasesLost: {
    name: 'leases_lost',
    help: 'Leases that the agent lost unintentionally, for example because they expired.',
  },
  audits: {
    name: 'audits',
    help: 'Times that the agent compared its registrations with the keys in the cluster (anti-entropy runs).',
  },
  repairs: {
    name: 'repairs',
    help: 'Registry keys that the agent found missing or changed in the cluster, and wrote again.',
  },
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
    help: '1 if the agent has a lease; without a lease, the agent cannot register its services.',
    read: () => (sources.registrar()?.leaseId === undefined ? 0 : 1),
  });
  registry.readsSeries({
    name: 'rollcall_agent_services',
    help: "Service instances of this agent, by the status of each instance's worst check.",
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
    help: 'Health check probes that have started and are waiting for a response.',
    read: () => gate.running,
  });
  registry.reads({
    name: 'rollcall_agent_probes_queued',
    help: 'Health check probes that are due, but queued because too many other probes are running.',
    read: () => gate.queued,
  });
  registry.reads({
    name: 'rollcall_agent_late_probes_total',
    help: 'Health check probes that started more than a second late.',
    type: 'counter',
    read: () => late.count,
  });
}

export function registerDiskMetrics(registry: MetricsRegistry, files: DataFiles): void {
  registry.reads({
    name: 'rollcall_agent_data_dir_failing_files',
    help: 'Files in --data-dir that the agent cannot read or write; a restart would lose the unsaved changes.',
    read: () => files.failing,
  });
}

// The DNS role on any `Service`, for example a model of etcd.

import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import type { RoleEnvironment } from '../../../common/runtime/role.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { type RunningDns, serve } from '../../../dns/main.ts';
import type { DnsValues } from '../../../dns/options.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { noNetwork } from '../../harness/no-network.ts';

export async function startOn(service: Service, values: DnsValues, environment: RoleEnvironment): Promise<RunningDns> {
  const registry = new HostRegistry({
    ...noNetwork,
    ...environment,
    service,
    values,
    reporter: { role: 'dns', node: 'test' },
  });
  const parts = { client: service, registry, metrics: new MetricsRegistry(), isStarting: () => false };
  const role = await serve(parts, values, environment).catch((error: unknown) =>
    registry.close().then(() => Promise.reject(error)),
  );
  registry.campaign();
  const { stop } = role;
  return Object.assign(role, { stop: () => stop().then(() => registry.close()) });
}

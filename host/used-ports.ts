// Composition root of `rollcall run --uses`: the proxy that runs beside one command. It gets its services from the
// agent. Without one, it reads the cluster itself, as `rollcall proxy` does.

import { remoteAccess } from '../access/trust/remote-access.ts';
import { AgentRefusal, type LocalAgent } from '../agent/exec/local-agent.ts';
import type { UsedPorts, UsesRequest } from '../agent/run-uses.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { readUserText } from '../common/files/user-file.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import { withDeadline } from '../common/runtime/at-most.ts';
import { close } from '../common/runtime/close.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { randomMark } from '../common/runtime/random.ts';
import { StartError } from '../common/runtime/role.ts';
import { relayMachine } from '../network/intentions/guard/guard-files.ts';
import { RelayGate } from '../network/intentions/relay-gate.ts';
import { options } from '../proxy/options.ts';
import { followServices } from '../proxy/services.ts';
import { FrozenProbes } from '../proxy/sockets/frozen-probes.ts';
import { CopiedService } from '../proxy/uses/copied-service.ts';
import { UsedPort, type UsedService } from '../proxy/uses/used-port.ts';
import type { RawProbes } from '../registry/create-keeper.ts';
import { HostRegistry, type HostRegistryOptions } from '../registry/host-registry.ts';
import { failsCheck } from '../registry/keeper/repeat-check.ts';
import { probePort } from '../registry/keeper/tcp-reach.ts';
import { formatServiceName } from '../registry/records/names/service-name.ts';
import type { AccessTo } from '../registry/sites/site-access.ts';

/** At boot and in Compose, the agent or the cluster may start a little later. The command starts after that anyway. */
const patienceMs = 15_000;
const lastBytesMs = 1_000;

/** Rejects with a StartError if the agent refuses a name. */
export async function openUsedPorts(request: UsesRequest): Promise<UsedPorts> {
  const { environment, isOwnUser, source } = request;
  await using closers = new AsyncDisposableStack();
  const services = await ('agent' in source
    ? fromAgent(request, source.agent, closers)
    : fromCluster(request, source.client, closers));
  const ports = await Promise.all(services.map((it) => UsedPort.open(it, { ...environment, isOwnUser })));
  closers.defer(async () => void (await Promise.all(ports.map((port) => port.close(lastBytesMs)))));
  const opened = closers.move();
  return { addresses: ports.map(({ address }) => address), close: () => opened.disposeAsync() };
}

async function fromAgent(
  request: UsesRequest,
  agent: LocalAgent,
  closers: AsyncDisposableStack,
): Promise<UsedService[]> {
  const { caller, environment, names, node } = request;
  const isRefusal = (error: unknown): boolean => error instanceof AgentRefusal;
  const frozenProbes = closers.adopt(new FrozenProbes(environment.clock), close);
  const services = names.map((name) => {
    const client = `${caller} (run ${randomMark(environment.random)})`;
    return new CopiedService({ ...environment, name, caller, client, node, frozenProbes, ask: agent.get, isRefusal });
  });
  closers.defer(async () => void (await Promise.all(services.map(close))));
  const loaded = services.map(({ loaded }, at) =>
    loaded.catch((error: unknown) => {
      throw new StartError(`--uses ${formatServiceName(names[at]!)}: ${messageOf(error)}`, { cause: error });
    }),
  );
  await withDeadline(environment.clock, patienceMs, Promise.all(loaded), () => []);
  return services;
}

async function fromCluster(
  { caller, environment, names, node, zone }: UsesRequest,
  service: HostRegistryOptions['service'],
  closers: AsyncDisposableStack,
): Promise<UsedService[]> {
  const { values: defaults } = loadOptions(options, { argv: [], env: process.env, prefixes: [] });
  const values = { ...defaults, zone, dataDir: '', follow: 'used' } as const;
  const access: AccessTo = (it) => remoteAccess(it, { directory: values.datacenterDir, readFile: readUserText });
  const probes: RawProbes = {
    reach: probePort,
    failsCheck: (address, check) => failsCheck(address, check, environment.clock),
  };
  const reporter = { role: 'run', node };
  const registry = closers.adopt(
    new HostRegistry({ ...environment, service, values, reporter, access, probes }),
    close,
  );
  const network = { lookUpHost, frozenProbes: new FrozenProbes(environment.clock) };
  const { balancer, vacancies } = closers.adopt(followServices(registry, { ...environment, ...network }), close);
  const { gate } = closers.adopt(await RelayGate.open({ ...environment, machine: relayMachine(), registry }), close);
  for (const name of names) registry.keep(name.service, name.datacenter);
  registry.reportUsage();
  await registry.loaded(patienceMs);
  return names.map((name) => {
    const isGuarded = (): boolean =>
      registry.home.catalog.routing.intentions.byLabel.get(balancer.labelOf(name))?.mode === 'enforce';
    return { destination: { ...name, caller }, balancer, vacancies, gate, isGuarded, onChange: registry.onChange };
  });
}

// Puts together the process of a host with its HTTP API, as host/start-parts.ts and agent/main.ts
// do with real sockets and files. No other file of this directory knows the product's constructors.

import { HostAcls } from '../../../../access/acl/host-acls.ts';
import { readSettings } from '../../../../agent/agent-settings.ts';
import { ProbeGate } from '../../../../agent/checks/probe-gate.ts';
import { openDataDirectory } from '../../../../agent/data-directory.ts';
import type { HttpListener } from '../../../../agent/listen.ts';
import { ConsulFigures } from '../../../../agent/monitoring/consul-figures.ts';
import { openAgent } from '../../../../agent/open-agent.ts';
import { options } from '../../../../agent/options.ts';
import { RegistryReader } from '../../../../agent/registry-reader.ts';
import { serveApi } from '../../../../agent/serve-api.ts';
import type { ClusterClient } from '../../../../common/client/cluster-client.ts';
import { chosenAddress } from '../../../../common/client/host-address.ts';
import { defaultValues } from '../../../../common/config/load-options.ts';
import { MetricsRegistry } from '../../../../common/metrics/metrics.ts';
import { memoryInUse } from '../../../../common/metrics/process-metrics.ts';
import { HostRegistry } from '../../../../registry/host-registry.ts';
import type { Probes } from '../../../../registry/keeper/probe-queue.ts';
import { noNetwork } from '../../../harness/no-network.ts';
import { registryDefaults } from '../../../harness/registry-defaults.ts';
import type { Life, Signal } from '../machine.ts';

export interface HostSettings {
  readonly follow: 'all' | 'used';
  readonly sessionsEndWithNode: boolean;
}

export interface HostParts extends Life {
  readonly node: string;
  readonly address: string;
  readonly settings: HostSettings;
  readonly cluster: ClusterClient;
  readonly probes: Probes;
  readonly listener: HttpListener;
}

const defaults = { ...registryDefaults, ...defaultValues(options) };

/** Resolves with the function that stops the process. It saves no copy of the registry. */
export async function startHost(parts: HostParts): Promise<(signal: Signal) => Promise<void>> {
  const { address, clock, cluster, disk, listener, log, node, probes, random } = parts;
  const life = { clock, disk, log, random };
  const values = { ...defaults, ...parts.settings, node, advertise: address };
  const settings = readSettings(values, life);
  const { datacenter } = settings;
  const data = await openDataDirectory('/data', settings.identity, life);
  const named = { ...life, reporter: { role: 'agent', node }, datacenter };
  const acls = new HostAcls({
    ...named,
    service: cluster,
    dataDir: '/data',
    readDefaults: () => ({}),
    reportsUse: true,
  });
  await acls.rules.start();
  const client = acls.rules.before(cluster);
  const shared = new HostRegistry({ ...noNetwork, ...named, service: client, values, probes });
  const registry = new RegistryReader(shared, clock);
  const metrics = new MetricsRegistry();
  const opened = openAgent({
    ...noNetwork,
    ...life,
    data,
    node,
    metrics,
    service: client,
    leaseTtlMs: values.leaseTtl,
    onLease: shared.status.offerLease(values.leaseTtl),
    pace: shared.pace,
    dropExpired: false,
    hasFiles: false,
    gate: new ProbeGate({ clock }),
    hostAddress: chosenAddress(address),
    udpPorts: () => new Set(),
    self: { node, datacenter, httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
  });
  const { agent } = opened;
  agent.publisher.onRecords = (records) => registry.setOwn(records);
  const api = serveApi({
    ...noNetwork,
    ...life,
    ...settings,
    values,
    agent,
    acls,
    client,
    registry,
    metrics,
    figures: new ConsulFigures(clock, () => ({ ...memoryInUse(), certificateEndsMs: undefined })),
    listeners: [listener],
    deregister: () => opened.stop({ handsOver: false }),
    isStarting: () => false,
  });
  api.serve();
  registry.include(opened.begin(Promise.resolve()).written, () => opened.agent.publisher.expectedServices());
  shared.campaign();
  return async (signal) => {
    const handsOver = signal === 'SIGTERM';
    await api.close({ hasSuccessor: handsOver && listener.isKept });
    await opened.stop({ handsOver });
    await shared.close();
    await acls.close();
  };
}

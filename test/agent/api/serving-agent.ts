// An agent with a real HTTP listener, on a simulated clock and a fake cluster.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ExecutionContext } from 'ava';
import { Agent } from '../../../agent/agent.ts';
import { agentRequestListener } from '../../../agent/agent-routes.ts';
import { type ProbeResult, probeResult } from '../../../agent/checks/probe.ts';
import { ProbeGate } from '../../../agent/checks/probe-gate.ts';
import { IgnoredFields } from '../../../agent/definitions/ignored-fields.ts';
import { CatalogRoom } from '../../../agent/external/catalog-room.ts';
import { ExternalNodes } from '../../../agent/external/external-nodes.ts';
import { Transactions } from '../../../agent/external/transactions.ts';
import { ConsulUpstream } from '../../../agent/forward/consul-upstream.ts';
import { ConsulKv } from '../../../agent/kv/consul-kv.ts';
import { RegistryReader } from '../../../agent/registry-reader.ts';
import { ApiAccess, type ApiAccessOptions } from '../../../agent/requests/api-access.ts';
import { requestBytesMax } from '../../../agent/requests/json-body.ts';
import { ownChecks, sessionChecks } from '../../../agent/session-checks.ts';
import type { RoomOptions } from '../../../agent/state/registered-bytes.ts';
import { noRegistrationStore, type RegistrationStore } from '../../../agent/store/registration-store.ts';
import { chosenAddress } from '../../../common/client/host-address.ts';
import { silentLogger } from '../../../common/log.ts';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { BodyReader } from '../../../common/port/gateway/request-body.ts';
import { BrowserPolicy } from '../../../common/port/routes/browser-policy.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { publicTls } from '../../../common/tls/client-tls.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import { noNetwork } from '../../harness/no-network.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { DistantCluster } from '../publish/distant-cluster.ts';

export interface Answer {
  readonly status: number;
  readonly text: string;
  /** The body, parsed if it is JSON. */
  readonly json: unknown;
}

export async function serving(
  t: ExecutionContext,
  store?: Partial<RegistrationStore>,
  {
    tokens = { current: undefined },
    isOpenPort = false,
    datacenter = 'dc1',
    forwardTo,
    usesCredentials = false,
    isStarting = false,
    limitList,
    registeredBytesMax,
  }: Partial<ApiAccessOptions> &
    RoomOptions & {
      readonly usesCredentials?: boolean;
      /** It registers nothing until the test calls `begin`. */
      readonly isStarting?: boolean;
      readonly datacenter?: string;
      readonly forwardTo?: string;
    } = {},
) {
  const clock = new SimulatedClock();
  const cluster = new DistantCluster(clock);
  const random = seededRandom(1);
  let probeAnswer: ProbeResult = probeResult('passing', '200 OK');
  let reloads = 0;
  const log = new RecordingLogger();
  const agent = new Agent({
    ...{ clock, random, log, gate: new ProbeGate({ clock }), node: 'host-a' },
    ...{ limitList, registeredBytesMax },
    hostAddress: chosenAddress('10.0.0.9'),
    store: { ...noRegistrationStore(), ...store },
    metrics: new MetricsRegistry(),
    self: { node: 'host-a', datacenter, httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3', usesCredentials },
    probeFor: () => async () => probeAnswer,
  });
  agent.reload = async () => {
    reloads++;
    return [];
  };
  const registrar = new Registrar({
    ...{ service: cluster.service, clock, random, log: silentLogger, leaseTtlSeconds: 15 },
    tagOwner: agent.table,
  });
  if (!isStarting) agent.publisher.begin(registrar);
  await clock.runFor(100);
  const registry = new RegistryReader(
    new HostRegistry({
      ...noNetwork,
      service: cluster.service,
      clock,
      random,
      log: silentLogger,
      values: { ...registryDefaults, datacenter, discoverySrv: '', endpoints: [] },
      reporter: { role: 'agent', node: 'host-a' },
    }),
    clock,
  );
  if (isStarting) registry.include(registrar.written, () => agent.publisher.expectedServices());
  const nodes = sessionChecks('host-a', agent, registry);
  const kv = new ConsulKv({
    ...{ service: cluster.service, clock, random, log: silentLogger, node: 'host-a' },
    nodes,
    checks: () => ownChecks(agent),
  });
  const catalogParts = {
    node: 'host-a',
    service: cluster.service,
    clock,
    registry,
    ignored: new IgnoredFields(log),
    room: new CatalogRoom({ limitList, registeredBytesMax }),
    onChanged: (name: string) => kv.remoteSessions.nodeChanged(name),
  };
  const bodies = new BodyReader(clock, requestBytesMax);
  // As the agent: with Node's 5 s, a busy test process closes connections that a request is on.
  const server = createServer(
    { keepAliveTimeout: 330_000 },
    agentRequestListener({
      ...{
        control: agent,
        datacenter,
        registry,
        cluster: cluster.service,
        external: new ExternalNodes(catalogParts),
        kv,
        upstream:
          forwardTo === undefined
            ? undefined
            : new ConsulUpstream({ url: new URL(forwardTo), tls: publicTls, clock, log }),
        transactions: new Transactions({ ...catalogParts, datacenter, store: kv.store }),
        sessionChecks: nodes,
        dashboard: { addRoutes: () => {} },
        bodies,
        clock,
        browsers: new BrowserPolicy({}),
        log: silentLogger,
      },
      access: new ApiAccess({ tokens, isOpenPort }),
    }),
  );
  let parsed = 0;
  server.on('request', () => parsed++);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    kv.close();
    server.closeAllConnections();
    server.close();
  });
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ask = async (method: string, path: string, body?: string): Promise<Answer> => {
    const response = await fetch(`${base}${path}`, { method, ...(body === undefined ? {} : { body }) });
    const text = await response.text();
    const isJson = response.headers.get('content-type')?.startsWith('application/json') ?? false;
    return { status: response.status, text, json: isJson ? JSON.parse(text) : undefined };
  };
  return {
    ...{ agent, base, clock, cluster, ask, log },
    register: (body: unknown) => ask('PUT', '/v1/agent/service/register', JSON.stringify(body)),
    file: (name: string, text: string) => agent.files.set(new Map([[name, { text }]])),
    probeAnswers: (answer: ProbeResult) => (probeAnswer = answer),
    reloads: () => reloads,
    begin: () => agent.publisher.begin(registrar),
    /** How many requests Node has parsed. */
    parsed: () => parsed,
    port: (server.address() as AddressInfo).port,
  };
}

export type Serving = Awaited<ReturnType<typeof serving>>;

/** Makes a request below `/v1/` while the simulated time passes. */
export async function whileTimePasses(
  { ask, clock }: Serving,
  method: string,
  path: string,
  body?: unknown,
): Promise<Answer> {
  let isOver = false;
  const answer = ask(method, `/v1/${path}`, body === undefined ? undefined : JSON.stringify(body)).finally(() => {
    isOver = true;
  });
  while (!isOver) {
    await clock.runFor(10);
    await new Promise((resolve) => setImmediate(resolve));
  }
  return answer;
}

// A real Consul server with its data in memory, and client agents that join it. It is the `consul`
// that comes first on PATH, which must be 1.14. Everything listens on loopback, and ends with the test.

import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, Hopeless } from './eventually.ts';
import { freePorts } from './free-ports.ts';
import { refuseOtherVersion } from './open-source-versions.ts';
import { type Scope, spawnProgram, temporaryDirectory } from './rollcall.ts';

export const consulServerNode = 'consul-server';

export interface ConsulReply {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** Undefined if the text is not JSON. */
  readonly json: unknown;
}

export interface RealConsulAgent {
  readonly url: string;
  /** A client agent leaves the cluster first, as it does under a service manager. */
  stop(): Promise<void>;
}

export interface RealConsul extends RealConsulAgent {
  readonly dnsPort: number;
  /** A management token. Without ACLs, Consul ignores it. */
  readonly rootToken: string;
  /**
   * `path` may omit `/v1/`. Texts and bytes are sent as they are, other bodies as JSON. The default
   * token is the root token; '' sends none.
   */
  call(method: string, path: string, body?: unknown, token?: string): Promise<ConsulReply>;
  /** The secret of a new token with a policy of these rules. */
  tokenWith(rules: string): Promise<string>;
  tokenFile(secret: string): string;
  /** Resolves once the node is alive in the catalog. */
  joinAgent(nodeName: string): Promise<RealConsulAgent>;
}

export async function startRealConsul(t: Scope, { acls = false }: { acls?: boolean } = {}): Promise<RealConsul> {
  const directory = temporaryDirectory(t);
  const rootToken = randomUUID();
  const aclWith = (tokens: object): object => ({ enabled: acls, default_policy: acls ? 'deny' : 'allow', tokens });
  const agentToken = acls ? { agent: rootToken } : {};
  const firstToken = acls ? { initial_management: rootToken } : {};
  const offPorts = { serf_wan: -1 };
  const server = await spawnAgent(t, ['-dev'], offPorts, {
    node_name: consulServerNode,
    acl: aclWith({ ...agentToken, ...firstToken }),
    connect: { enabled: false },
  });

  const call: RealConsul['call'] = (method, path, body, token = rootToken) =>
    send(`${server.url}/v1/${path.replace(/^\/v1\//, '')}`, { method, body, token });
  const create = async (path: string, body: unknown): Promise<Readonly<Record<string, string>>> => {
    const { json, status, text } = await call('PUT', path, body);
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
    return json as Record<string, string>;
  };
  const isAlive = async (node: string): Promise<boolean> =>
    /"Status":\s*"passing"/.test((await call('GET', `health/node/${node}`)).text);
  await server.until(
    async () => (await isAlive(consulServerNode)) && (!acls || (await call('GET', 'acl/token/self')).status === 200),
  );

  return {
    url: server.url,
    dnsPort: server.dnsPort,
    rootToken,
    call,
    stop: () => server.end('SIGKILL'),
    async tokenWith(rules) {
      const { ID } = await create('acl/policy', { Name: `policy-${randomUUID()}`, Rules: rules });
      return (await create('acl/token', { Policies: [{ ID }] })).SecretID!;
    },
    tokenFile(secret) {
      const path = join(directory, `token-${randomUUID()}`);
      writeFileSync(path, `${secret}\n`, { mode: 0o600 });
      return path;
    },
    async joinAgent(nodeName) {
      const agent = await spawnAgent(t, [`-data-dir=${temporaryDirectory(t)}`], offPorts, {
        node_name: nodeName,
        acl: aclWith(agentToken),
        retry_join: [`127.0.0.1:${server.serfPort}`],
        retry_interval: '1s',
        performance: { leave_drain_time: '1ms' },
      });
      // The agent refuses these paths until it has seen the server.
      const path = acls ? 'acl/token/self' : 'status/leader';
      const answers = async (): Promise<boolean> =>
        (await send(`${agent.url}/v1/${path}`, { method: 'GET', token: rootToken })).status === 200;
      await agent.until(async () => (await isAlive(nodeName)) && (await answers()));
      return { url: agent.url, stop: () => agent.end('SIGTERM') };
    },
  };
}

/** The servers of dc1 and dc2, with ACLs that deny by default. dc2 gets its tokens from dc1. */
export async function startFederation(t: Scope, rootToken: string) {
  const wan = await freePorts(2);
  const start = async (at: number) => {
    const first = at === 0 && { initial_management: rootToken };
    const tokens = { agent: rootToken, replication: rootToken, ...first };
    const server = await spawnAgent(
      t,
      ['-dev'],
      { serf_wan: wan[at] },
      {
        node_name: consulServerNode,
        datacenter: `dc${at + 1}`,
        primary_datacenter: 'dc1',
        retry_join_wan: wan.slice(0, at).map((port) => `127.0.0.1:${port}`),
        retry_interval_wan: '1s',
        acl: { enabled: true, default_policy: 'deny', enable_token_replication: true, tokens },
        connect: { enabled: false },
      },
    );
    await server.until(
      async () => (await send(`${server.url}/v1/acl/token/self`, { method: 'GET', token: rootToken })).status === 200,
    );
    return server;
  };
  return [await start(0), await start(1)] as const;
}

async function spawnAgent(t: Scope, flags: readonly string[], offPorts: object, settings: object) {
  refuseOtherVersion('consul', 'consul');
  const [http, dns, serf, server] = await freePorts(4);
  const file = join(temporaryDirectory(t), 'consul.json');
  const common = {
    bind_addr: '127.0.0.1',
    client_addr: '127.0.0.1',
    ports: { http, dns, server, serf_lan: serf, grpc: -1, grpc_tls: -1, ...offPorts },
    disable_update_check: true,
    log_level: 'warn',
  };
  writeFileSync(file, JSON.stringify({ ...common, ...settings }));
  const running = spawnProgram(t, ['consul', 'agent', ...flags, `-config-file=${file}`]);
  return {
    url: `http://127.0.0.1:${http}`,
    dnsPort: dns!,
    serfPort: serf!,
    end: async (signal: NodeJS.Signals): Promise<void> => void (await running.end(signal)),
    until: (isReady: () => Promise<boolean>) =>
      eventually(
        () => `Consul is not ready:\n${running.output()}`,
        () => {
          if (running.child.exitCode !== null) throw new Hopeless(`Consul ended:\n${running.output()}`);
          return isReady();
        },
      ),
  };
}

export async function send(
  url: string,
  request: { method: string; body?: unknown; token: string },
): Promise<ConsulReply> {
  const { method, body, token } = request;
  const isRaw = typeof body === 'string' || body instanceof Uint8Array;
  const response = await fetch(url, {
    method,
    body: isRaw ? Buffer.from(body) : (JSON.stringify(body) ?? null),
    headers: token === '' ? {} : { 'x-consul-token': token },
  });
  const text = await response.text();
  return { status: response.status, headers: response.headers, text, json: parsed(text) };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

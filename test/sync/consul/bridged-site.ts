// A real Consul with default deny, a core node, and hosts and bridges between them, all on loopback.

import { dnsClient } from '../../harness/dns-client.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { startRealConsul } from '../../harness/real-consul.ts';
import {
  execute,
  memoryDirectory,
  rollcallBin,
  type Scope,
  serverArgs,
  startRollcall,
} from '../../harness/rollcall.ts';

export const bridgeRules = `service_prefix "" { policy = "write" } node_prefix "" { policy = "write" }
  query_prefix "" { policy = "read" }`;

interface HealthRow {
  Node: { Node: string };
  Service: { ID: string };
  Checks: { Status: string }[];
}

/** `host-a web-1`, with the status of each check that does not pass. */
function rowTexts(rows: unknown): string[] {
  const failing = ({ Checks }: HealthRow) => Checks.map(({ Status }) => Status).filter((it) => it !== 'passing');
  return (rows as HealthRow[]).map((row) => [row.Node.Node, row.Service.ID, ...failing(row)].join(' ')).sort();
}

export async function startBridgedSite(t: Scope, ...serverFlags: string[]) {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const [consul] = await Promise.all([
    startRealConsul(t, { acls: true }),
    startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), ...serverFlags]),
  ]);
  const endpoints = `--endpoints=http://127.0.0.1:${client}`;
  const policy = (await consul.call('PUT', 'acl/policy', { Name: 'bridge', Rules: bridgeRules })).json as {
    ID: string;
  };
  const token = (await consul.call('PUT', 'acl/token', { Policies: [{ ID: policy.ID }] })).json as { SecretID: string };
  const bridgeArgs = [
    ...['sync', 'consul', endpoints],
    ...[`--consul-addr=${consul.url}`, `--consul-token-file=${consul.tokenFile(token.SecretID)}`],
  ];
  const put = async (path: string, body: unknown) => {
    const { status, text } = await consul.call('PUT', path, body);
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
  };
  const inConsul = async (name: string) => rowTexts((await consul.call('GET', `health/service/${name}`)).json);
  return {
    consul,
    endpoints,
    bridgeArgs,
    put,
    inConsul,
    consulHas: (name: string, ...rows: string[]) => comesTo(() => inConsul(name), rows),
    setBridgeRules: (Rules: string) => put(`acl/policy/${policy.ID}`, { Name: 'bridge', Rules }),
    rollcall: (...args: string[]) => execute(rollcallBin, [...args, endpoints]),
    /** An instance in Consul, on a node without an agent. */
    register: (node: string, name: string, status: string | undefined, more: object = {}) =>
      put('catalog/register', {
        Node: node,
        Address: `127.0.0.${node.charCodeAt(node.length - 1)}`,
        Service: { ID: name, Service: name, Port: 80, ...more },
        Check: status && { CheckID: `service:${name}`, ServiceID: name, Name: 'check', Status: status },
      }),
    async bridge(...flags: string[]) {
      const [port] = await freePorts(1);
      const running = await startRollcall(t, [
        ...bridgeArgs,
        `--listen-metrics-urls=http://127.0.0.1:${port}`,
        ...flags,
      ]);
      const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return {
        running,
        /** The names of its tasks that fail. */
        failing: async () => [...(await metrics()).matchAll(/error="[^"]+",task="([^"]+)"/g)].map(([, name]) => name),
        logs: (pattern: RegExp) => eventually(running.output, () => pattern.test(running.output())),
        async metric(name: string) {
          return Number(
            (await metrics())
              .split('\n')
              .find((line) => line.startsWith(`rollcall_sync_${name}{`))
              ?.split(' ')[1],
          );
        },
      };
    },
    async host(node: string, ...flags: string[]) {
      const [http, dns, proxy] = (await freePorts(3)) as [number, number, number];
      const running = await startRollcall(t, [
        ...['host', endpoints, `--node=${node}`, '--advertise=127.0.0.1', `--http-addr=127.0.0.1:${http}`],
        ...[`--dns-listen=127.0.0.1:${dns}`, `--proxy-listen-addr=127.0.0.1:${proxy}`, '--domain=consul', ...flags],
      ]);
      const url = `http://127.0.0.1:${http}`;
      const get = async (path: string): Promise<unknown> => (await fetch(`${url}/v1/${path}`)).json();
      const rows = async (name: string) => rowTexts(await get(`health/service/${name}`));
      return {
        running,
        url,
        get,
        rows,
        dns: dnsClient(dns),
        has: (name: string, ...expected: string[]) => comesTo(() => rows(name), expected),
        async put(path: string, body?: unknown) {
          const response = await fetch(`${url}/v1/${path}`, { method: 'PUT', body: JSON.stringify(body) ?? null });
          if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
        },
      };
    },
  };
}

export async function comesTo(read: () => Promise<unknown>, expected: unknown): Promise<void> {
  let last = '';
  await eventually(
    () => `expected ${JSON.stringify(expected)}, found ${last}`,
    async () => {
      last = JSON.stringify(await read());
      return last === JSON.stringify(expected);
    },
  );
}

// Core nodes, hosts and commands as real processes on loopback.

import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { ExecutionContext } from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { dnsClient } from '../../harness/dns-client.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';

export async function startCore(t: ExecutionContext): Promise<string> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  return `http://127.0.0.1:${client}`;
}

/** `core` is empty for a host that joins with a token. */
export async function startHost(t: ExecutionContext, core: string, ...flags: string[]) {
  const [http, dns, proxy, services] = await freePorts(4);
  const args = [
    ...[
      'host',
      ...(core === '' ? [] : [`--endpoints=${core}`]),
      '--advertise=127.0.0.1',
      `--http-addr=127.0.0.1:${http}`,
    ],
    ...[`--dns-listen=127.0.0.1:${dns}`, `--proxy-listen-addr=127.0.0.1:${proxy}`],
    ...[`--proxy-http-listen=127.0.0.1:${services}`, ...flags],
  ];
  const running = await startRollcall(t, args);
  const resolver = dnsClient(dns);
  const api = (path: string, body?: object) =>
    fetch(`http://127.0.0.1:${http}${path}`, body && { method: 'PUT', body: JSON.stringify(body) });
  return {
    args,
    running,
    api,
    resolver,
    gateway: `http://127.0.0.1:${proxy}`,
    url: `http://127.0.0.1:${http}`,
    json: async (path: string) => (await api(path)).json() as Promise<never[]>,
    ports: (name = 'web.service') =>
      resolver.resolveSrv(`${name}.rollcall.internal`).then(
        (records) => records.map(({ port }) => port).join(),
        (error: NodeJS.ErrnoException) => error.code,
      ),
    async through(name: string) {
      const [response] = await nextEvent(
        get({ port: services, host: '127.0.0.1', headers: { host: `${name}.rollcall.internal` } }),
        'response',
      );
      return text(response);
    },
  };
}

export async function startWeb(t: ExecutionContext, answer: string): Promise<number> {
  const server = createServer((_, response) => response.end(answer)).listen(0, '127.0.0.1');
  t.teardown(() => server.close().closeAllConnections());
  await nextEvent(server, 'listening');
  return (server.address() as AddressInfo).port;
}

export function commands(t: ExecutionContext, core: string, ...flags: string[]) {
  const run = (line: string) => runToEnd([`--endpoints=${core}`, ...flags, ...line.split(' ')]);
  return {
    run,
    async ok(line: string) {
      const { exitCode, stdout, stderr } = await run(line);
      t.is(exitCode, 0, `${line}: ${stderr}`);
      return stdout + stderr;
    },
    async refused(line: string, message: RegExp) {
      const { exitCode, stdout, stderr } = await run(line);
      t.not(exitCode, 0, line);
      t.regex(stdout + stderr, message);
    },
  };
}

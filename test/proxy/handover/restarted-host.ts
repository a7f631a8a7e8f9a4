// A core node, and a host or a proxy that runs as a unit and can be restarted, with a route to the
// service `db` and an HTTP port.

import { connect, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import {
  execute,
  memoryDirectory,
  type Output,
  rollcallBin,
  type Scope,
  serverArgs,
  startRollcall,
} from '../../harness/rollcall.ts';
import { Unit } from '../../harness/unit.ts';
import { listening } from '../http/port.ts';

export interface RestartedHost {
  readonly unit: Unit;
  readonly routePort: number;
  readonly httpPort: number;
  readonly accessLog: string;
  /** Runs a client command. */
  rollcall(...args: string[]): Promise<Output>;
  /** Registers the server as the instance `one` of a service. */
  register(service: string, server: Server): Promise<void>;
  /** A half-open connection, which ends with the test. */
  connect(port: number): Promise<Socket>;
}

export async function restartedHost(t: Scope, role: 'host' | 'proxy' = 'host', route = 'db'): Promise<RestartedHost> {
  const [client, peer, routePort, httpPort, etcdPort, agentPort, dnsPort] = (await freePorts(7)) as number[] as [
    number,
    number,
    number,
    number,
    number,
    number,
    number,
  ];
  const directory = memoryDirectory(t);
  await startRollcall(t, serverArgs(join(directory, 'core'), { client, peer }));
  const endpoints = `--endpoints=http://127.0.0.1:${client}`;
  const accessLog = join(directory, 'access.log');
  const ofProxy = [
    `route=${routePort}=${route}`,
    `http-listen=127.0.0.1:${httpPort}`,
    `listen-addr=127.0.0.1:${etcdPort}`,
    `access-log=${accessLog}`,
  ].map((flag) => (role === 'host' ? `--proxy-${flag}` : `--${flag}`));
  const ofHost = [`--http-addr=127.0.0.1:${agentPort}`, `--dns-listen=127.0.0.1:${dnsPort}`, '--dns-ttl=0s'];
  const flags = [endpoints, `--data-dir=${join(directory, role)}`, ...ofProxy, ...(role === 'host' ? ofHost : [])];
  const rollcall = (...args: string[]) => execute(process.execPath, [rollcallBin, ...args, endpoints]);
  return {
    unit: await Unit.create(t, [process.execPath, rollcallBin, role, ...flags]),
    routePort,
    httpPort,
    accessLog,
    rollcall,
    async register(service, server) {
      const value = JSON.stringify({ address: '127.0.0.1', port: await listening(t, server) });
      await rollcall('put', `/rollcall/services/${service}/one`, value);
    },
    async connect(port) {
      const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => {});
      t.teardown(() => void socket.destroy());
      await nextEvent(socket, 'connect');
      return socket;
    },
  };
}

// A program that stands in for kube-proxy on one machine of a LAN. Its argument is a list of routes, as
// JSON. It prints "ready" when it listens.

import { createSocket } from 'node:dgram';
import { connect, createServer } from 'node:net';
import { nextEvent } from './next-event.ts';

export interface Route {
  readonly protocol: 'TCP' | 'UDP';
  readonly host: string;
  readonly port: number;
  /** Connections go to one after the other. */
  readonly targets: readonly ({ readonly host: string; readonly port: number } | { readonly path: string })[];
}

function relayTcp({ host, port, targets }: Route): Promise<unknown> {
  let count = 0;
  const server = createServer((client) => {
    const target = connect(targets[count++ % targets.length]!);
    client.on('error', () => target.destroy()).pipe(target);
    target.on('error', () => client.destroy()).pipe(client);
  });
  return nextEvent(server.listen(port, host), 'listening');
}

function relayUdp({ host, port, targets }: Route): Promise<unknown> {
  const target = targets[0] as { readonly host: string; readonly port: number };
  const server = createSocket('udp4', (query, client) => {
    const socket = createSocket('udp4', (answer) => {
      server.send(answer, client.port, client.address);
      socket.close();
    });
    socket.send(query, target.port, target.host);
  });
  return nextEvent(server.bind(port, host), 'listening');
}

const routes = JSON.parse(process.argv[2]!) as readonly Route[];
await Promise.all(routes.map((route) => (route.protocol === 'TCP' ? relayTcp(route) : relayUdp(route))));
console.log('ready');

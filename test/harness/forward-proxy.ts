// An HTTP proxy that records what it is asked, and sends everything to the same port on loopback, whatever the host.

import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { nextEvent } from './next-event.ts';
import type { Scope } from './rollcall.ts';

export const proxyPassword = 'p%40ss-word';

/** `url` has the credentials that it demands. `asked` has the method and the target of each request. */
export async function forwardProxy(t: Scope, tls?: object): Promise<{ url: string; asked: string[] }> {
  const asked: string[] = [];
  const admits = ({ headers, method, url }: IncomingMessage): boolean => {
    asked.push(`${method} ${url}`);
    return headers['proxy-authorization'] === `Basic ${btoa(`ann:${decodeURIComponent(proxyPassword)}`)}`;
  };
  const relay = (incoming: IncomingMessage, response: ServerResponse): void => {
    if (!admits(incoming)) return void response.writeHead(407).end();
    const [{ pathname, port, search }, { headers, method }] = [new URL(incoming.url!), incoming];
    const sent = request(
      { host: '127.0.0.1', port, path: pathname + search, method, headers, agent: false },
      (answer) => answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    pipeline(incoming, sent, () => {});
  };
  const server = tls === undefined ? createServer(relay) : createTlsServer(tls, relay);
  server.on('connect', (incoming: IncomingMessage, socket: Socket) => {
    socket.on('error', () => {});
    t.teardown(() => void socket.destroy());
    if (!admits(incoming)) return void socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(incoming.url!.split(':').at(-1)), '127.0.0.1'), socket, () => {});
  });
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { url: `${tls === undefined ? 'http' : 'https'}://ann:${proxyPassword}@127.0.0.1:${port}`, asked };
}

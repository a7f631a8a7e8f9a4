// What instances learn about a client that came through the HTTP port: its address in a PROXY
// protocol header, and whether it used TLS.

import { createServer, type IncomingMessage } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { request } from 'node:https';
import { connect, type Socket } from 'node:net';
import test from 'ava';
import { WebSocket, WebSocketServer } from 'ws';
import { certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { withOpenssl } from '../../harness/tools.ts';
import { echoClient, say, startEcho } from './echo-service.ts';
import { ask, httpInstance, listening, rawInstance, startPort, web } from './port.ts';

const signature = '\r\n\r\n\0\r\nQUIT\n';

test('every connection to an instance begins with a PROXY protocol header, if it is wanted', async (t) => {
  const { port, serve } = await startPort(t, { httpProxyProtocol: 'v2' });
  const heads: Buffer[] = [];
  const instance = await rawInstance(t, (socket) =>
    socket.on('data', (chunk) => {
      heads.push(chunk);
      socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok');
    }),
  );
  serve(instance);
  const client = connect(port, '127.0.0.1');
  for (const path of ['first', 'second']) {
    client.write(`GET /${path} HTTP/1.1\r\nHost: ${web}\r\n\r\n`);
    await nextEvent(client, 'data');
  }
  const { localPort } = client;
  client.destroy();
  const tunnel = connect(port, '127.0.0.1');
  t.teardown(() => void tunnel.destroy());
  tunnel.write(`CONNECT ${web}:80 HTTP/1.1\r\nHost: ${web}\r\n\r\n`);
  await eventually('the header of the tunnel', () => heads.length === 3);
  for (const head of [heads[0]!, heads[2]!]) t.is(head.toString('latin1', 0, 12), signature);
  t.is(heads[0]!.readUInt16BE(24), localPort!);
  t.regex(heads[1]!.toString('latin1'), /^GET \/second /, 'the client keeps its connection');
  await ask(port);
  t.is(heads[3]!.toString('latin1', 0, 12), signature, 'no other client gets it');
});

test('connections that gRPC calls share have a header without an address', async (t) => {
  const { port, serve } = await startPort(t, { httpProxyProtocol: 'v2' });
  const echo = await startEcho(t, 'a');
  let header = '';
  const instance = await rawInstance(t, (socket) => {
    // Removes the header, as a server with the PROXY protocol does.
    socket.once('data', (chunk) => {
      header = chunk.toString('latin1', 0, 16);
      const server = connect(echo.port, '127.0.0.1');
      socket.once('close', () => server.destroy());
      server.write(chunk.subarray(16));
      socket.pipe(server).pipe(socket);
    });
  });
  serve(instance);
  t.is(await say(echoClient(t, `127.0.0.1:${port}`, web), 'x'), 'a: x');
  t.is(header, `${signature}\x20\0\0\0`);
});

test('a gRPC client cannot forge X-Forwarded fields', async (t) => {
  const { url, serve } = await startPort(t, { httpForwarded: true });
  const server = createHttp2Server();
  serve(await listening(t, server));
  const session = connectHttp2(url).on('error', () => {});
  t.teardown(() => session.destroy());
  const forged = { 'x-forwarded-for': '10.1.1.1', 'x-forwarded-host': 'evil.example', 'x-forwarded-proto': 'https' };
  const call = { ':method': 'POST', ':authority': web, 'content-type': 'application/grpc' };
  session.request({ ...call, ...forged }).on('error', () => {});
  const [stream, headers] = await nextEvent(server, 'stream');
  stream.on('error', () => {});
  t.like(headers, { 'x-forwarded-for': '10.1.1.1, 127.0.0.1', 'x-forwarded-host': web, 'x-forwarded-proto': 'http' });
});

withOpenssl('with TLS, the port serves HTTPS and WebSockets, and says so to instances', async (t) => {
  const { cert, key } = await (await certificates(t)).issue('server');
  const { port, url, serve } = await startPort(t, {
    httpTls: true,
    httpForwarded: true,
    certFile: cert,
    keyFile: key,
  });
  t.is(url, `https://127.0.0.1:${port}`);
  serve(await httpInstance(t, ({ headers }, response) => response.end(headers['x-forwarded-proto'])));
  const headers = { host: web };
  const tls = { rejectUnauthorized: false };
  const sent = request({ host: '127.0.0.1', port, headers, agent: false, ...tls }).end();
  const [response] = (await nextEvent(sent, 'response')) as [IncomingMessage];
  t.is(String((await nextEvent(response, 'data'))[0]), 'https');

  const server = new WebSocketServer({ noServer: true });
  let accepted: Socket | undefined;
  const upgrading = createServer();
  upgrading.on('upgrade', (upgrade, socket, head) => {
    accepted = socket as Socket;
    server.handleUpgrade(upgrade, socket, head, (peer) => peer.send(String(upgrade.headers['x-forwarded-proto'])));
  });
  serve(await listening(t, upgrading));
  const client = new WebSocket(`wss://127.0.0.1:${port}/`, { headers, ...tls });
  t.is(String((await nextEvent(client, 'message'))[0]), 'https');
  // A reset cannot be passed on through TLS; the connection still ends.
  accepted!.resetAndDestroy();
  t.is((await nextEvent(client, 'close'))[0], 1006);
});

// The least that a Node.js program can do in the place of a role. Its figures are the limit that
// tuning can approach with Node's sockets.
//
//   limit-server.ts relay PORT INSTANCE-PORT [INSTANCE-HOST]
//                                              passes bytes on, without looking at them
//   limit-server.ts http PORT BYTES            node:http with one fixed response, at the end of the turn
//   limit-server.ts dns PORT                   returns each query as its response, in batches

import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { loadDatagramBatches } from '../../dns/listen/datagram-batches.ts';
import { UdpListener } from '../../dns/listen/udp-listener.ts';
import { createStats } from '../../dns/stats.ts';

const host = '127.0.0.1';
const [mode, port, argument] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];
const ready = (): void => console.log('ready');

function relay(): void {
  createServer({ noDelay: true }, (client) => {
    // The buffer is read into again only when the client's socket has taken all of it.
    const buffer = Buffer.allocUnsafeSlow(256 * 1024);
    const callback = (bytes: number): boolean => {
      client.write(buffer.subarray(0, bytes), () => instance.resume());
      return client.writableLength === 0;
    };
    const instance = connect({
      host: process.argv[5] ?? host,
      port: argument,
      noDelay: true,
      onread: { buffer, callback },
    });
    client.on('data', (chunk) => instance.write(chunk));
    client.on('error', () => {}).on('close', () => instance.destroy());
    instance.on('error', () => {}).on('close', () => client.destroy());
  }).listen(port, host, ready);
}

function http(): void {
  const body = 'x'.repeat(argument);
  const headers = ['Content-Type', 'application/json', 'Content-Length', String(body.length)];
  createHttpServer({ keepAliveTimeout: 0 }, (request, response) => {
    const answer = (): void => void setImmediate(() => response.writeHead(200, headers).end(body));
    if (request.method === 'GET') answer();
    else request.resume().on('end', answer);
  }).listen(port, host, ready);
}

async function dns(): Promise<void> {
  const respond = (packet: Buffer): Buffer => {
    packet[2]! |= 0x80;
    return packet;
  };
  const batches = await loadDatagramBatches();
  await new UdpListener({ host, responder: { respond }, stats: createStats(), batches }).open(port);
  ready();
}

if (mode === 'relay') relay();
else if (mode === 'http') http();
else await dns();

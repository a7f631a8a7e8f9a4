// A program that a test can stop and kill: `node instance-program.ts grpc|websocket PORT`. It
// answers each message with its port and the message.

import { WebSocketServer } from 'ws';
import { nextEvent } from '../harness/next-event.ts';
import { startEcho } from './http/echo-service.ts';

const [kind, port] = process.argv.slice(2) as ['grpc' | 'websocket', string];

if (kind === 'grpc') await startEcho({ teardown: () => {} }, port, Number(port));
else {
  const server = new WebSocketServer({ host: '127.0.0.1', port: Number(port) });
  server.on('connection', (socket) => socket.on('message', (data) => socket.send(`${port}: ${data}`)));
  await nextEvent(server, 'listening');
}
process.stdout.write('listening\n');

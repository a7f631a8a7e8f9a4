import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'ava';
import { silentLogger } from '../../../../common/log.ts';
import { limitConnections } from '../../../../common/port/listener/http-connections.ts';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import { eventually } from '../../../harness/eventually.ts';
import { rawConnection } from '../gateway/gateway-server.ts';

test('Node’s HTTP server keeps long polls and upgraded connections, and closes connections without a request', async (t) => {
  const polls: ServerResponse[] = [];
  const server = createServer((request, response) => {
    if (request.url === '/poll') polls.push(response);
    else if (request.method === 'GET') response.end('done');
  });
  const options = { connectionsMax: 10, option: '--http-addr', clock: realClock, log: silentLogger };
  const connections = limitConnections(server, options);
  let upgrades = 0;
  server.on('upgrade', (_, socket) => {
    connections.upgraded(socket);
    upgrades++;
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const say = async (text: string) => {
    const connection = await rawConnection(t, port);
    connection.send(text);
    return connection;
  };

  const poll = await say('GET /poll HTTP/1.1\r\nHost: x\r\n\r\n');
  // A second request after the first does not make the connection idle, whatever its result.
  const pipelined = await say(
    'GET /poll HTTP/1.1\r\nHost: x\r\n\r\nPOST /x HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n',
  );
  const upgraded = await say('GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n');
  await eventually('all three to be served', () => polls.length === 2 && upgrades === 1);
  for (let count = 0; count < 20; count++) {
    await say('');
    await say('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n');
  }
  const newcomer = await say('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('its answer', () => newcomer.received().endsWith('done'));
  t.false(poll.closed() || pipelined.closed() || upgraded.closed());
  for (const response of polls) response.end('news');
  await eventually('the poll to be answered', () => poll.received().endsWith('news'));
});

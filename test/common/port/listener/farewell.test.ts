// A request that arrives just after a port has begun to close, on a connection that was idle.

import type { IncomingMessage, ServerResponse } from 'node:http';
import test, { type ExecutionContext } from 'ava';
import { listenHttp } from '../../../../agent/listen.ts';
import { silentLogger } from '../../../../common/log.ts';
import { listen } from '../../../../common/port/serve/client-port.ts';
import { HttpSide } from '../../../../common/port/serve/http-side.ts';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import { eventually } from '../../../harness/eventually.ts';
import { rawConnection } from '../gateway/gateway-server.ts';

const environment = { clock: realClock, log: silentLogger };
const place = { host: '127.0.0.1', port: 0 };
const answer = (_: IncomingMessage, response: ServerResponse): void => void response.end('yes');

async function checkLastRequest(t: ExecutionContext, port: number, close: () => Promise<unknown>): Promise<void> {
  const [used, fresh, idle] = [
    await rawConnection(t, port),
    await rawConnection(t, port),
    await rawConnection(t, port),
  ];
  const request = 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n';
  for (const connection of [used, idle]) {
    connection.send(request);
    await eventually('the first answer', () => connection.received().endsWith('yes'));
  }
  const starts = new Map([used, fresh].map((connection) => [connection, connection.received().length]));
  const closed = close();
  // Both are sent in this turn, because the port waits only for a moment.
  for (const connection of starts.keys()) connection.send(request);
  for (const [connection, before] of starts) {
    await eventually('the last answer', () => /^HTTP\/1.1 200 [\s\S]*yes$/.test(connection.received().slice(before)));
    t.regex(connection.received().slice(before), /^Connection: close\r$/m);
  }
  await closed;
}

test('the agent answers it, and says that the connection closes', async (t) => {
  const listener = await listenHttp(place, '--http-addr', environment);
  listener.handle(answer);
  await checkLastRequest(t, listener.address.port, () => listener.close());
});

test('a client port answers it, and says that the connection closes', async (t) => {
  const http = new HttpSide({ handle: answer, upgrade: () => {}, close: () => {} }, realClock, silentLogger);
  const http2 = { accept: () => undefined, close: () => Promise.resolve() };
  const port = await listen({ ...place, ...environment, http, http2, option: '--listen-client-urls' });
  await checkLastRequest(t, port.address.port, async () => {
    http.dismiss();
    await port.close({ farewell: true });
    await http.close(1_000);
  });
});

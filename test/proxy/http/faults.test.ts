// Many exchanges at once on shared connections, while clients and instances fail at random. A
// response is an error or belongs to its request, and in the end nothing is left open.

import { Agent, request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { eventually } from '../../harness/eventually.ts';
import { httpInstance, startPort, web } from './port.ts';

const faults = ['none', 'none', 'none', 'close', 'reset', 'garbage', 'half', 'early', 'refuse', 'late', 'excess'];
const sizes = [0, 10, 20_000, 300_000];

test('faults of clients and instances cost only their own exchange', async (t) => {
  const { port, url, serve, balancer, lines } = await startPort(t, { httpHedgeAfter: 25 });
  const deliveries = new Map<string, number>();
  const instance = (): Promise<number> =>
    httpInstance(t, (incoming, response) => {
      const { url: path = '', socket } = incoming;
      const [, , fault, size] = path.split('/');
      deliveries.set(path, (deliveries.get(path) ?? 0) + 1);
      const body = path.padEnd(Number(size));
      if (fault === 'close') socket.destroy();
      else if (fault === 'reset') socket.resetAndDestroy();
      else if (fault === 'garbage') socket.end('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n');
      else if (fault === 'half') response.write('half', () => socket.destroy());
      else if (fault === 'early') response.end(body);
      else if (fault === 'refuse') response.writeHead(413, { connection: 'close' }).end();
      else if (fault === 'excess')
        socket.end(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}HTTP/1.1 200 OK\r\n\r\n`);
      else
        incoming
          .resume()
          .on('end', () => (fault === 'late' ? setTimeout(() => response.end(body), 60) : response.end(body)));
    });
  serve(1, await instance(), await instance(), await instance());
  const agent = new Agent({ keepAlive: true });
  const session = connectHttp2(url).on('error', () => {});
  t.teardown(() => {
    agent.destroy();
    session.destroy();
  });

  /** Each resolves with the body of a complete response with status 200. */
  const clients: ((method: string, path: string, body: string) => Promise<string | undefined>)[] = [
    (method, path, body) =>
      new Promise((resolve) => {
        const headers = { host: web, 'content-length': body.length };
        const sent = request({ agent, host: '127.0.0.1', port, method, path, headers }, async (response) => {
          const chunks = await response.toArray().catch(() => undefined);
          resolve(response.statusCode === 200 ? chunks?.join('') : undefined);
        });
        sent.on('error', () => resolve(undefined)).end(body);
      }),
    async (method, path, body) => {
      const stream = session.request({ ':authority': web, ':method': method, ':path': path }, { endStream: false });
      let isGood = false;
      stream.on('response', (head) => {
        isGood = head[':status'] === 200;
      });
      const chunks = await stream
        .end(body)
        .toArray()
        .catch(() => undefined);
      return isGood && !stream.rstCode ? chunks?.join('') : undefined;
    },
    ...['destroy', 'resetAndDestroy'].map((leave) => async (method: string, path: string, body: string) => {
      const socket = connect(port, '127.0.0.1').on('error', () => {});
      const head = `${method} ${path} HTTP/1.1\r\nHost: ${web}\r\nContent-Length: ${body.length}\r\n\r\n`;
      await new Promise((resolve) => socket.write(head + body.slice(0, 30_000), resolve));
      socket[leave as 'destroy']();
      return undefined;
    }),
  ];
  const random = seededRandom(1);
  const oneOf = <Item>(items: readonly Item[]): Item => items[random.below(items.length)]!;
  const exchanges = Array.from({ length: 600 }, (_, id) => {
    const method = oneOf(['GET', 'PUT', 'POST']);
    return {
      method,
      path: `/${method}${id}/${oneOf(faults)}/${oneOf(sizes)}`,
      size: oneOf(sizes),
      client: oneOf(clients),
    };
  });
  let answered = 0;
  const work = async (): Promise<void> => {
    for (let next = exchanges.pop(); next !== undefined; next = exchanges.pop()) {
      const { method, path, size, client } = next;
      const body = await client(method, path, 'x'.repeat(size));
      if (body !== undefined) t.is(body.trimEnd(), path);
      answered += Number(body !== undefined);
    }
  };
  await Promise.all(Array.from({ length: 16 }, work));
  agent.destroy();
  await eventually('nothing is open', () => [...balancer.services()][0]!.open === 0);
  t.true(answered > 50, `${answered}`);
  t.deepEqual(
    [...deliveries].filter(([path, count]) => count > (path.startsWith('/POST') ? 1 : 2)),
    [],
  );
  t.is(new Set(lines.map(({ path }) => path)).size, lines.length);
});

test('the HTTP port passes on no response with an invalid header line', async (t) => {
  const { url, serve } = await startPort(t);
  serve(await httpInstance(t, ({ socket }) => socket.end('HTTP/1.1 200 OK\r\nCache Control: no\r\n\r\n')));
  const { statusCode } = await new Promise((resolve) => request(url, { headers: { host: web } }, resolve).end());
  t.is(statusCode, 502);
});

// Who gets a place under `max-connections`, on real sockets.

import { connect, type Socket } from 'node:net';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { ask, httpInstance, startPort, web } from '../http/port.ts';
import { openClient, Routed, startServer } from '../routes/routed.ts';

/** Clients that connect now, and finish when the result is called. Each delivers `before` and `after`. */
function slowSenders(port: number, before: string, after: string): () => void {
  const open = (text: string): Socket => {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    socket.write(text);
    return socket;
  };
  const [late, partial, early, halfClosing] = [open(''), open(before), open(before + after), open(before)];
  return () => {
    late.write(before + after, () => late.destroy());
    partial.write(after, () => partial.destroy());
    early.write('', () => early.destroy());
    halfClosing.resume().end(after);
  };
}

/** Lasts longer than a client would wait that is taken for one that notices a refusal. */
const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 700));

for (const limit of ['rule', 'route']) {
  test(`slow senders at the limit of a ${limit} are queued, however they close`, async (t) => {
    const got: string[] = [];
    const server = await startServer(t, (socket) => {
      const at = got.push('') - 1;
      socket.on('data', (it) => (got[at] += it)).on('end', () => socket.end());
    });
    const routed = await Routed.start(t, [server], limit === 'route' ? 'max-connections=1' : '');
    if (limit === 'rule') routed.registry.setRules({ web: { maxConnections: 1 } });
    const first = await openClient(t, routed.port);
    first.write('first');
    await eventually('the first client', () => got[0] === 'first');
    const finish = slowSenders(routed.port, 'li', 'ne');
    await pause();
    finish();
    t.deepEqual(got, ['first']);
    first.end();
    await eventually(
      () => `the lines, not ${got}`,
      () => got.join() === 'first,line,line,line,line',
    );
  });
}

test('slow senders of a POST are queued, however they close, and a GET is refused', async (t) => {
  const got: string[] = [];
  let release: (() => void) | undefined;
  const proxy = await startPort(t);
  proxy.serve(
    await httpInstance(t, (request, response) => {
      if (request.method === 'GET') release = () => response.end();
      else request.on('data', (it) => got.push(`${it}`)).on('end', () => response.end());
    }),
  );
  proxy.registry.setRules({ web: { maxConnections: 1 } });
  const first = ask(proxy.port);
  await eventually('the first request', () => release !== undefined);
  const finish = slowSenders(proxy.port, `POST / HTTP/1.1\r\nHost: ${web}\r\nContent-Length: 4\r\n\r\n`, 'line');
  await pause();
  finish();
  t.like(await ask(proxy.port), { status: 503 });
  release!();
  await first;
  await eventually(
    () => `the bodies, not ${got}`,
    () => got.join('') === 'line'.repeat(4),
  );
});

test('a hedge gives its place to a new client', async (t) => {
  const open = new Set();
  const hold = (request, response) => {
    if (request.url === '/quick') response.end(`${open.size} held`);
    else open.add(response.on('close', () => open.delete(response)));
  };
  const proxy = await startPort(t, { httpHedgeAfter: 20 });
  proxy.serve(await httpInstance(t, hold), await httpInstance(t, hold));
  proxy.registry.setRules({ web: { maxConnections: 2 } });
  const slow = ask(proxy.port, { path: '/slow' });
  await eventually('the hedge', () => open.size === 2);
  t.like(await ask(proxy.port, { path: '/quick', method: 'POST' }), { status: 200 });
  await eventually('the end of the hedge', () => open.size === 1);
  for (const response of open) response.end('first');
  t.like(await slow, { status: 200, body: 'first' });
});

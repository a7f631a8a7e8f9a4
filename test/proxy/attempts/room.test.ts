// Who gets a place under `max-connections`, on real sockets.

import { connect } from 'node:net';
import test from 'ava';
import { loadKernelTcp } from '../../../common/port/listener/kernel-tcp.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { testUnless } from '../../harness/tools.ts';
import { ask, httpInstance, startPort } from '../http/port.ts';
import { openClient, Routed, startServer } from '../routes/routed.ts';

const onLinux = testUnless(process.platform === 'linux' ? undefined : 'only on Linux');

for (const limit of ['rule', 'route']) {
  onLinux(
    `a client that sends and closes at the limit of a ${limit} is queued, and one that waits is reset`,
    async (t) => {
      await loadKernelTcp();
      const got = [];
      const server = await startServer(t, (socket) =>
        socket.on('data', (it) => got.push(`${it}`)).on('end', () => socket.end()),
      );
      const routed = await Routed.start(t, [server], limit === 'route' ? 'max-connections=1' : '');
      if (limit === 'rule') routed.registry.setRules({ web: { maxConnections: 1 } });
      const first = await openClient(t, routed.port);
      first.write('first');
      await eventually('the first client', () => got.length === 1);
      const closing = connect(routed.port, '127.0.0.1').on('error', () => {});
      await new Promise((resolve) => closing.write('line', resolve));
      closing.destroy();
      const waiting = await openClient(t, routed.port);
      waiting.resume().write('question');
      t.like((await nextEvent(waiting, 'error'))[0], { code: 'ECONNRESET' });
      first.end();
      await eventually('the line', () => got.length === 2);
      t.deepEqual(got, ['first', 'line']);
    },
  );
}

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

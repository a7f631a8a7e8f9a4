import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import test from 'ava';
import { createKoa } from '../../../../common/port/gateway/create-koa.ts';
import { eventually } from '../../../harness/eventually.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';

test('a request that fails is logged, but not a client that leaves during a stream', async (t) => {
  const log = new RecordingLogger();
  const app = createKoa(log);
  let closed = 0;
  app.use((context) => {
    if (context.path === '/broken') throw new Error('out of order');
    context.respond = false;
    context.res.once('close', () => closed++);
    context.res.write('begun');
  });
  const server = createServer(app.callback()).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await nextEvent(server, 'listening');
  const { port } = server.address() as AddressInfo;

  const socket = connect(port, '127.0.0.1').on('error', () => {});
  socket.write('GET /stream HTTP/1.1\r\nHost: x\r\n\r\n');
  await nextEvent(socket, 'data');
  socket.resetAndDestroy();
  await eventually('the server notices', () => closed === 1);

  await fetch(`http://127.0.0.1:${port}/broken`);
  t.deepEqual(
    log.lines.map(({ fields }) => fields),
    [{ error: 'out of order' }],
  );
});

import type { AddressInfo } from 'node:net';
import test from 'ava';
import { addMonitorRoute } from '../../../agent/monitoring/monitor-route.ts';
import { silentLogger } from '../../../common/log.ts';
import { LogFeed } from '../../../common/log-feed.ts';
import { createKoa } from '../../../common/port/gateway/create-koa.ts';
import { Routes } from '../../../common/port/routes/routes.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';

test('a reader that falls behind loses lines, is told how many, and costs nothing once it has left', async (t) => {
  const [feed, routes] = [new LogFeed(), new Routes({ read: (_, proceed) => proceed() })];
  const monitor = addMonitorRoute(routes, feed, 'a');
  const server = createKoa(silentLogger).use(routes.middleware()).listen(0, '127.0.0.1');
  t.teardown(() => void server.close().closeAllConnections());
  await nextEvent(server, 'listening');
  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/agent/monitor?logjson`);
  let [text, added] = ['', 0];
  const add = (message: string) => feed.add({ time: '', level: 'info', message, fields: { count: ++added } });

  while (added < 2000) add('x\n'.repeat(5000));
  feed.add({ time: '', level: 'debug', message: 'not wanted', fields: {} });
  const read = (async () => {
    for await (const chunk of response.body!) text += Buffer.from(chunk);
  })();
  await eventually('the notice', () => {
    add('later');
    return text.includes('too slow');
  });
  monitor.close();
  await read;

  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  t.is(
    lines.reduce((sum, { lost = 1 }) => sum + lost, 0),
    added,
  );
  await eventually('the end of the feed', () => !feed.wants('error'));
});

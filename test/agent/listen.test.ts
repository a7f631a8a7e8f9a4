import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { listenHttp } from '../../agent/listen.ts';
import { LongPolls } from '../../agent/requests/long-polls.ts';
import { waiterOf } from '../../agent/requests/request-holder.ts';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { eventually } from '../harness/eventually.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

test('requests that come before the agent knows its services are answered when it does', async (t) => {
  const listener = await listenHttp({ host: '127.0.0.1', port: 0 }, '--http-addr', {
    clock: realClock,
    log: silentLogger,
  });
  t.teardown(() => listener.close());
  const early = fetch(`http://127.0.0.1:${listener.address.port}/early`);
  // A second connection is accepted after the first one.
  await fetch(`http://127.0.0.1:${listener.address.port}/given-up`, { signal: AbortSignal.timeout(200) }).catch(
    () => {},
  );
  listener.handle((request, response) => void response.end(request.url));
  const response = await early;
  t.is(await response.text(), '/early');
  // A client that asks every five seconds must not find its connection closed.
  t.is(response.headers.get('keep-alive'), 'timeout=330');
});

test('a wait ends as soon as its client closes, and one that only ends its side gets an answer', async (t) => {
  const clock = new SimulatedClock();
  const polls = new LongPolls(clock, seededRandom(1));
  const listener = await listenHttp({ host: '127.0.0.1', port: 0 }, '--http-addr', { clock, log: silentLogger });
  t.teardown(() => clock.outcome(listener.close()));
  listener.handle(async (req, res) => {
    const waiter = waiterOf({ req, res, path: req.url, state: {} } as never);
    await polls.wait({
      ...waiter,
      key: 'a',
      waitMs: 60_000,
      isKnown: () => true,
      signal: new AbortController().signal,
    });
    res.end('current');
  });
  const [gone, reading] = [connect(listener.address.port, '127.0.0.1'), connect(listener.address.port, '127.0.0.1')];
  for (const socket of [gone, reading]) socket.write('GET /v1/kv/a HTTP/1.1\r\nHost: a\r\n\r\n');
  await eventually('both wait', () => polls.limit.used === 2);

  gone.destroy();
  await eventually('one waits', () => polls.limit.used === 1);
  t.regex(await text(reading.end()), /current$/);
  t.is(polls.limit.used, 0);
});

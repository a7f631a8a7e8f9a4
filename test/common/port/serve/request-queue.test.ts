// Plain HTTP requests that arrive in one packet: only a few start in each turn, and none if the
// client has disconnected.

import test from 'ava';
import { RequestQueue, startsPerTurnMax } from '../../../../common/port/serve/request-queue.ts';
import { SharedTurns } from '../../../../common/runtime/tasks/shared-turns.ts';
import { clientPreface } from '../../../../common/wire/http2/frame.ts';
import { eventually } from '../../../harness/eventually.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { END_HEADERS, END_STREAM, headers, settings } from '../../wire/http2/hand-peer.ts';
import { rawConnection, startServer } from '../gateway/gateway-server.ts';

function queue(answersMax?: number) {
  const clock = new SimulatedClock();
  const options = {
    clock,
    turns: new SharedTurns(clock),
    ...(answersMax === undefined ? {} : { unansweredMax: answersMax }),
  };
  return { clock, requests: new RequestQueue(options) };
}

test('a few requests are started in each turn, in order', async (t) => {
  const { clock, requests } = queue();
  const started: number[] = [];
  for (let i = 0; i < 3 * startsPerTurnMax; i++) requests.add({ isGone: false, start: () => started.push(i) });
  t.is(started.length, startsPerTurnMax);
  await clock.turn();
  t.true(started.length <= 2 * startsPerTurnMax);
  await clock.settle();
  t.deepEqual(started, [...started.keys()]);
  t.is(started.length, 3 * startsPerTurnMax);
});

test('requests of a disconnected client are not started', async (t) => {
  const { clock, requests } = queue();
  const client = { isGone: false };
  let started = 0;
  for (let i = 0; i < 1000; i++) {
    requests.add({
      get isGone() {
        return client.isGone;
      },
      start: () => started++,
    });
  }
  client.isGone = true;
  await clock.settle();
  t.is(started, startsPerTurnMax);
  t.is(requests.length, 0);
});

test('the number of started and unanswered requests is limited', async (t) => {
  const { clock, requests } = queue(2);
  let started = 0;
  for (let i = 0; i < 5; i++) requests.add({ isGone: false, start: () => started++ });
  await clock.settle();
  t.is(started, 2);
  requests.answered();
  await clock.settle();
  t.is(started, 3);
});

const count = 2_000;

test('a burst on one HTTP/2 connection that is closed at once is dropped, not served', async (t) => {
  let served = 0;
  const server = await startServer(t, {
    routes: (router) =>
      router.get('/count', 'public', (context) => {
        served++;
        context.body = 'x';
      }),
  });
  const connection = await rawConnection(t, server.port);
  const fields = [
    [':method', 'GET'],
    [':scheme', 'http'],
    [':path', '/count'],
    [':authority', 'x'],
  ] as [string, string][];
  const burst = Array.from({ length: count }, (_, i) => headers(2 * i + 1, fields, END_STREAM | END_HEADERS));
  connection.send(Buffer.concat([clientPreface, settings(), ...burst]));
  connection.socket.destroySoon();
  await eventually('the end of the connection', () => server.served.connections === 0);
  t.is((await fetch(`${server.url}/count`)).status, 200);
  t.true(served < count / 4, `${served} requests were served to nobody`);
});

test('pipelined requests of a disconnected client are dropped; those of a waiting one are all answered', async (t) => {
  let served = 0;
  const server = await startServer(t, {
    routes: (router) =>
      router.get('/count', 'public', (context) => {
        served++;
        context.body = 'x';
      }),
  });
  const request = 'GET /count HTTP/1.1\r\nHost: x\r\n\r\n';
  const connection = await rawConnection(t, server.port);
  connection.send(request.repeat(count));
  await eventually('all answers', () => connection.received().split('HTTP/1.1 200 OK').length === count + 1);
  t.is(served, count);
  served = 0;
  const gone = await rawConnection(t, server.port);
  gone.send(request.repeat(count));
  gone.socket.destroySoon();
  await eventually('the end of the connection', () => server.served.connections === 1);
  t.true(served < count / 4, `${served} requests were served to nobody`);
});

test('no request is started after a waiting call, and the rest when it is answered', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const body = '{"key":"d2FpdA=="}';
  connection.send(`POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`.repeat(100));
  await eventually('the first call', () => server.service.waiting === 1);
  t.is((await fetch(`${server.url}/version`)).status, 200);
  t.is(server.service.waiting, 1);
  const answered = (): number => connection.received().split('HTTP/1.1 200 OK').length - 1;
  await eventually('all answers', () => {
    server.service.release();
    return answered() === 100;
  });
  t.pass();
});

test('a pipelined read sees the write before it, also after a response that Node makes itself', async (t) => {
  let value = 0;
  const server = await startServer(t, {
    routes(router) {
      router.put('/value', 'public', async (context) => {
        await (await fetch(`${server.url}/version`)).text();
        value++;
        context.body = 'written';
      });
      router.get('/value', 'public', (context) => {
        context.body = `value=${value};`;
      });
    },
  });
  const pair = 'PUT /value HTTP/1.1\r\nHost: x\r\n\r\nGET /value HTTP/1.1\r\nHost: x\r\n\r\n';
  const unmet = 'GET /value HTTP/1.1\r\nHost: x\r\nExpect: nothing\r\n\r\n';
  for (const requests of [pair + pair + pair, unmet + pair + unmet + pair + pair]) {
    value = 0;
    const connection = await rawConnection(t, server.port);
    const values = () => connection.received().match(/value=\d;/g) ?? [];
    connection.send(requests);
    await eventually('three reads', () => values().length === 3);
    t.deepEqual(values(), ['value=1;', 'value=2;', 'value=3;']);
  }
});

import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { ask, exchangeBytes, httpInstance, rawInstance, startPort, web } from './port.ts';

test('a request reaches an instance without the fields of the connection', async (t) => {
  const { port, serve } = await startPort(t, { httpForwarded: true });
  serve(
    await httpInstance(t, (request, response) => {
      response.setHeader('set-cookie', ['a=1', 'b=2']);
      request.setEncoding('utf8').on('data', (body) => response.end(JSON.stringify([request.headers, body])));
    }),
  );
  const headers = {
    connection: 'keep-alive, x-hop',
    'x-hop': '1',
    'x-end': '2',
    'proxy-authorization': 'Basic secret',
    'x-forwarded-for': '10.1.1.1',
    'x-forwarded-host': 'evil.example',
  };
  const answer = await ask(port, { method: 'POST', headers, body: 'hello' });
  const [received, body] = JSON.parse(answer.body) as [Record<string, string>, string];
  t.is(body, 'hello');
  t.is(received.host, web);
  t.is(received['x-end'], '2');
  t.is(received['x-forwarded-for'], '10.1.1.1, 127.0.0.1');
  t.is(received['x-forwarded-host'], web);
  t.regex(received.via!, /^1\.1 rollcall-/);
  for (const name of ['x-hop', 'proxy-authorization']) t.is(received[name], undefined);
  t.deepEqual(answer.headers['set-cookie'], ['a=1', 'b=2']);
});

test('chunks and trailers pass in both directions', async (t) => {
  const { port, serve } = await startPort(t);
  serve(
    await httpInstance(t, async (request, response) => {
      response.setHeader('trailer', 'x-sum');
      for await (const chunk of request) response.write(chunk);
      response.addTrailers({ 'x-sum': request.trailers['x-sent'] ?? 'none' });
      response.end();
    }),
  );
  const bytes =
    `POST / HTTP/1.1\r\nHost: ${web}\r\nTransfer-Encoding: chunked\r\nTrailer: x-sent\r\nConnection: close\r\n\r\n` +
    '3\r\nabc\r\n2\r\nde\r\n0\r\nx-sent: 5\r\n\r\n';
  const answer = await exchangeBytes(port, bytes);
  t.regex(answer, /^HTTP\/1\.1 200 OK\r\n/);
  t.regex(answer, /0\r\nx-sum: 5\r\n\r\n$/i);
});

test('a body with a coding that the instance would not know of is refused', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await httpInstance(t, (_, response) => response.end('hello')));
  const head = `POST / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\nTransfer-Encoding:`;
  t.regex(await exchangeBytes(port, `${head} gzip, chunked\r\n\r\n0\r\n\r\n`), /^HTTP\/1\.1 501 /);
  t.regex(await exchangeBytes(port, `${head} Chunked\r\n\r\n0\r\n\r\n`), /^HTTP\/1\.1 200 /);
});

test('an instance gets all of many header fields', async (t) => {
  const { port, serve } = await startPort(t);
  const instance = await rawInstance(t, (socket) => {
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
      if (text.endsWith('\r\n\r\n')) socket.end(`HTTP/1.1 200 OK\r\n\r\n${/authorization: (.*)/i.exec(text)?.[1]}`);
    });
  });
  serve(instance);
  const many = Array.from({ length: 990 }, (_, index) => `x-${index}: 1\r\n`).join('');
  const request = `GET / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n${many}${many}Authorization: me\r\n\r\n`;
  t.regex(await exchangeBytes(port, request), /\r\nme\r\n/);
});

test('HEAD, 204 and 304 have no body, and the connection goes on', async (t) => {
  const { port, serve } = await startPort(t);
  serve(
    await httpInstance(t, ({ url }, response) => {
      response.statusCode = Number(url!.slice(1));
      if (response.statusCode === 200) response.setHeader('content-length', 5);
      response.end(response.statusCode === 200 ? 'hello' : undefined);
    }),
  );
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.teardown(() => agent.destroy());
  const head = await ask(port, { agent, method: 'HEAD', path: '/200' });
  t.deepEqual([head.status, head.headers['content-length'], head.body], [200, '5', '']);
  for (const status of [204, 304]) t.is((await ask(port, { agent, path: `/${status}` })).status, status);
  t.is((await ask(port, { agent, path: '/200' })).body, 'hello');
});

test('only requests that are safe to repeat go to another instance after they were sent', async (t) => {
  const { port, serve } = await startPort(t);
  const received: string[] = [];
  const broken = await rawInstance(t, (socket) =>
    socket.on('data', (chunk) => {
      received.push(chunk.toString().split(' ', 1)[0]!);
      socket.destroy();
    }),
  );
  const good = await httpInstance(t, (request, response) => {
    request.setEncoding('utf8');
    let text = '';
    request.on('data', (chunk) => {
      text += chunk;
    });
    request.on('end', () => response.end(`good ${text}`));
  });
  serve({ port: broken, priority: 1 }, { port: good, priority: 2 });
  t.like(await ask(port, { method: 'PUT', body: 'kept' }), { status: 200, body: 'good kept' });
  // The broken one is avoided now; a new registration is not.
  serve({ port: broken, priority: 1, address: 'localhost' }, { port: good, priority: 2 });
  const answer = await ask(port, { method: 'POST', body: 'once' });
  t.is(answer.status, 502);
  t.regex(answer.body, /may have processed the request/);
  t.is(answer.headers['proxy-status'], 'rollcall; error=connection_terminated');
  t.deepEqual(received, ['PUT', 'POST']);
});

test('every request finds the one instance that can be reached', async (t) => {
  const { port, serve } = await startPort(t);
  const closed = await rawInstance(t, (socket) => socket.destroy());
  const good = await httpInstance(t, (request, response) => request.resume().on('end', () => response.end('good')));
  serve(1, 2, closed, good);
  const answers = await Promise.all(Array.from({ length: 20 }, () => ask(port)));
  t.deepEqual([...new Set(answers.map(({ body }) => body))], ['good']);
  serve(1, 2);
  t.like(await ask(port, { method: 'POST', body: 'x' }), { status: 502 });
  serve({ port: good, status: 'critical' });
  t.like(await ask(port), { status: 503, body: 'rollcall: no instance of web is passing its checks\n' });
});

test('after a timeout, only a safe request goes to another instance', async (t) => {
  const clock = new SimulatedClock();
  const { port, serve } = await startPort(t, { httpResponseTimeout: 100 }, clock);
  const received: string[] = [];
  const other = await httpInstance(t, ({ method }) => received.push(method!));
  for (const method of ['PUT', 'DELETE', 'POST', 'GET']) {
    let hasArrived = false;
    const silent = await rawInstance(t, (socket) =>
      socket.on('data', () => {
        hasArrived = true;
      }),
    );
    serve({ port: silent, priority: 1 }, { port: other, priority: 2 });
    const answer = ask(port, { method });
    await eventually('the request at the silent instance', () => hasArrived);
    clock.advance(1_000);
    if (method === 'GET') {
      await eventually('the GET at the other instance', () => received.length > 0);
      clock.advance(1_000);
    }
    t.is((await answer).status, 504);
  }
  t.deepEqual(received, ['GET']);
});

test('a request that breaks its instance reaches two at most, also on connections that were used before', async (t) => {
  const { port, serve } = await startPort(t);
  let deliveries = 0;
  const instance = (): Promise<number> =>
    httpInstance(t, ({ url, socket }, response) => {
      deliveries += Number(url === '/crash');
      if (url === '/crash') socket.destroy();
      else response.end();
    });
  serve(...(await Promise.all([1, 2, 3, 4, 5].map(instance))));
  for (const expected of [2, 4]) {
    t.is((await ask(port, { path: '/crash' })).status, 502);
    t.is(deliveries, expected);
    for (let count = 0; count < 10; count++) t.is((await ask(port)).status, 200);
  }
});

test('a canary gets its share while the other instance is busy', async (t) => {
  const { port, serve } = await startPort(t);
  const busy: (() => void)[] = [];
  let canary = 0;
  const stable = await httpInstance(t, (_request, response) => busy.push(() => response.end()));
  serve(
    { port: stable, weight: 9 },
    { port: await httpInstance(t, (_, response) => response.end(`${++canary}`)), weight: 1 },
  );
  const answers = Array.from({ length: 50 }, () => ask(port));
  await eventually('all requests', () => busy.length + canary === 50);
  for (const answer of busy) answer();
  await Promise.all(answers);
  t.is(canary, 5);
});

test('an instance that answers with errors is avoided', async (t) => {
  const { port, serve } = await startPort(t, {}, new SimulatedClock());
  const answering = (status: number) => httpInstance(t, (_request, response) => response.writeHead(status).end());
  serve(await answering(500), await answering(404));
  let errors = 0;
  for (let count = 0; count < 40; count++) errors += Number((await ask(port)).status === 500);
  t.is(errors, 5);
});

test('a request for OPTIONS counts its proxies', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await httpInstance(t, ({ headers }, response) => response.end(headers['max-forwards'])));
  t.is((await ask(port, { method: 'OPTIONS', headers: { 'max-forwards': '1' } })).body, '0');
  t.is((await ask(port, { headers: { 'max-forwards': '0' } })).body, '0');
  const { status, headers } = await ask(port, { method: 'OPTIONS', headers: { 'max-forwards': '0' } });
  t.deepEqual([status, headers['proxy-status']], [200, 'rollcall; error=proxy_internal_response']);
});

test('a slow instance still answers, although another one has the request, too', async (t) => {
  const { port, serve, balancer } = await startPort(t, { httpHedgeAfter: 250 });
  let answer = (): void => {};
  const slow = await httpInstance(t, (_request, response) => {
    answer = () => response.end('slow');
  });
  let isCancelled = false;
  const slower = await httpInstance(t, (request) => {
    request.socket.once('close', () => {
      isCancelled = true;
    });
    answer();
  });
  serve({ port: slow, priority: 1 }, { port: slower, priority: 2 });
  t.like(await ask(port), { status: 200, body: 'slow' });
  await eventually('the other request is cancelled', () => isCancelled);
  t.is([...balancer.services()][0]!.open, 0);
});

for (const [status, rules, body] of [
  [500, {}, 'slow'],
  [404, { balance: 'source' }, 'slow'],
  [404, {}, 'failed'],
]) {
  test(`status ${status} of a hedge ${body === 'slow' ? 'loses' : 'wins'} with the rules ${JSON.stringify(rules)}`, async (t) => {
    const { port, registry, serve, balancer } = await startPort(t, { httpHedgeAfter: 250 });
    let answer = (): void => {};
    const slow = await httpInstance(t, (_request, response) => {
      answer = () => response.end('slow');
    });
    const failing = await httpInstance(t, (request, response) => {
      request.socket.once('close', () => answer());
      response.writeHead(status).end('failed');
    });
    serve({ port: slow, priority: 1 }, { port: failing, priority: 2 });
    registry.setRules({ web: rules });
    t.like(await ask(port), { body });
    t.is([...balancer.services()][0]!.open, 0);
  });
}

test('both sides learn that the other has gone', async (t) => {
  const { port, serve } = await startPort(t);
  let hasClosed = false;
  const streaming = await httpInstance(t, (_request, response) => {
    response.write('first');
    response.once('close', () => {
      hasClosed = true;
    });
  });
  const dying = await rawInstance(t, (socket) =>
    socket.on('data', () => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf')),
  );
  serve(streaming);
  const client = connect(port, '127.0.0.1');
  client.write(`GET / HTTP/1.1\r\nHost: ${web}\r\n\r\n`);
  // The first part arrives although the response goes on.
  await nextEvent(client, 'data');
  client.destroy();
  await eventually('the instance sees the end', () => hasClosed);
  serve(dying);
  await t.throwsAsync(ask(port), { message: /aborted/ });
});

test('the client sends the body only when the instance wants it', async (t) => {
  const { port, serve } = await startPort(t);
  let isAsked = false;
  const instance = await rawInstance(t, (socket) =>
    socket.on('data', (chunk) => {
      const text = chunk.toString();
      if (/\r\nExpect: 100-continue\r\n/.test(text)) {
        isAsked = true;
        socket.write(
          text.startsWith('PUT /no')
            ? 'HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n'
            : 'HTTP/1.1 100 Continue\r\n\r\n',
        );
      } else socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${chunk.length}\r\n\r\n${text}`);
    }),
  );
  serve(instance);
  const sent = request({
    port,
    host: '127.0.0.1',
    method: 'PUT',
    headers: { host: web, expect: '100-continue', 'content-length': 4 },
  });
  sent.flushHeaders();
  await nextEvent(sent, 'continue');
  t.true(isAsked);
  sent.end('body');
  const [response] = (await nextEvent(sent, 'response')) as [IncomingMessage];
  t.is(response.statusCode, 200);
  response.resume();
  // Without the body, the connection is of no use any more.
  const refused = await exchangeBytes(
    port,
    `PUT /no HTTP/1.1\r\nHost: ${web}\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n`,
  );
  t.regex(refused, /^HTTP\/1\.1 413 Too Large\r\n[\s\S]*Connection: close\r\n/);
  const unknown = `PUT / HTTP/1.1\r\nHost: x.service.rollcall.internal\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n`;
  t.regex(await exchangeBytes(port, unknown), /^HTTP\/1\.1 503 [\s\S]*Connection: close\r\n/);
});

test('the time for a response begins when the instance has the whole request', async (t) => {
  const clock = new SimulatedClock();
  const { port, serve, balancer } = await startPort(t, { httpResponseTimeout: 2_000, httpIdleTimeout: 10_000 }, clock);
  let received = 0;
  const instance = await httpInstance(t, (request, response) => {
    request.on('data', (chunk: Buffer) => {
      received += chunk.length;
    });
    request.on('end', () => response.end(`${received}`));
  });
  serve(instance);
  const gets = (bytes: number): Promise<true> =>
    eventually('the instance to get the byte', () => {
      clock.advance(0);
      return received === bytes;
    });
  const upload = (): ClientRequest => {
    received = 0;
    return request({ port, host: '127.0.0.1', method: 'POST', headers: { host: web, 'content-length': 5 } });
  };
  const slow = upload();
  // The instance responds to the fifth byte, before the client ends its request.
  const answered = nextEvent(slow, 'response') as Promise<[IncomingMessage]>;
  for (let sent = 1; sent <= 5; sent++) {
    slow.write('x');
    await gets(sent);
    if (sent < 5) clock.advance(9_000);
  }
  slow.end();
  const [response] = await answered;
  t.is(response.statusCode, 200);
  response.resume();
  // A client that stops sending is no failure of the instance.
  const silent = upload();
  silent.write('x');
  await gets(1);
  const timedOut = nextEvent(silent, 'response') as Promise<[IncomingMessage]>;
  clock.advance(11_000);
  const [refusal] = await timedOut;
  t.is(refusal.statusCode, 408);
  t.is(refusal.headers.connection, 'close');
  t.deepEqual(
    Array.from(balancer.services(), ({ failed }) => failed),
    [0],
  );
});

test('long responses at the same time keep their own bytes', async (t) => {
  const { port, serve } = await startPort(t);
  const bodyOf = (url: string): string => url.repeat(100_000);
  serve(await httpInstance(t, ({ url }, response) => response.end(bodyOf(url!))));
  const urls = Array.from({ length: 10 }, (_, index) => `/${index}`);
  const answers = await Promise.all(urls.map((path) => ask(port, { path })));
  t.deepEqual(
    answers.map(({ body }, index) => body === bodyOf(urls[index]!)),
    urls.map(() => true),
  );
});

test('a slow reader slows the instance down instead of filling memory', async (t) => {
  const { port, serve } = await startPort(t);
  let written = 0;
  let isBlocked = false;
  const chunk = Buffer.alloc(1024 * 1024);
  const total = 200;
  const instance = await httpInstance(t, (_request, response) => {
    const write = (): void => {
      while (written < total) {
        written++;
        if (!response.write(chunk)) {
          isBlocked = true;
          response.once('drain', write);
          return;
        }
      }
      response.end();
    };
    write();
  });
  serve(instance);
  const client = connect(port, '127.0.0.1');
  client.pause();
  client.write(`GET / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
  let before = -1;
  await eventually('the instance has to wait', async () => {
    const isSame = isBlocked && written === before;
    before = written;
    await new Promise((resolve) => setImmediate(resolve));
    return isSame;
  });
  t.true(written < total / 2, `${written} MiB were written`);
  let bytes = 0;
  client.on('data', (data) => {
    bytes += data.length;
  });
  client.resume();
  await nextEvent(client, 'end');
  t.true(bytes > total * chunk.length);
});

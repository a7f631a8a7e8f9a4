import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { type HttpTarget, httpCheckStatus, httpProbe } from '../../../agent/checks/http-probe.ts';
import { type ProbeProgress, type ProbeResult, probeResult } from '../../../agent/checks/probe.ts';
import { tcpProbe } from '../../../agent/checks/tcp-probe.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { loopbackLookup } from '../../harness/no-network.ts';

async function httpServer(t: ExecutionContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function probe(
  url: string,
  target: Partial<HttpTarget> = {},
  signal = new AbortController().signal,
): Promise<ProbeResult> {
  const plain = { method: 'GET', headers: {}, body: '', tlsSkipVerify: false, followRedirects: true };
  return httpProbe({ url, ...plain, ...target }, loopbackLookup)(signal);
}

test('2xx is passing, 429 is warning, everything else is critical', (t) => {
  const codes = { 199: 'critical', 200: 'passing', 204: 'passing', 299: 'passing', 300: 'critical', 404: 'critical' };
  for (const [code, status] of Object.entries({ ...codes, 429: 'warning', 500: 'critical', 503: 'critical' })) {
    t.is(httpCheckStatus(Number(code)), status as never, code);
  }
});

test('an HTTP probe reports what the service says about a failure, but no page for browsers', async (t) => {
  const url = await httpServer(t, (_, response) => response.writeHead(503, 'Service Unavailable').end('no database'));
  t.deepEqual(await probe(`${url}/healthz`), {
    status: 'critical',
    summary: '503 Service Unavailable: no database',
    output: `HTTP GET ${url}/healthz: 503 Service Unavailable Output: no database`,
  });
  const answers = [
    ['text/html', '<h1>Oops</h1>', 503, '503 Service Unavailable'],
    ['application/problem+json', '{"title":"no database"}', 503, '503 Service Unavailable: no database'],
    ['text/plain', 'up for 5 s', 200, '200 OK'],
    ['image/png', 'PNG', 404, '404 Not Found'],
  ] as const;
  for (const [type, body, code, summary] of answers) {
    const other = await httpServer(t, (_, response) => response.writeHead(code, { 'content-type': type }).end(body));
    t.is((await probe(other)).summary, summary);
  }
});

test('an HTTP probe sends method, headers and body', async (t) => {
  let seen = '';
  const url = await httpServer(t, async (request, response) => {
    for await (const chunk of request) seen += chunk;
    seen += ` ${request.method} ${request.headers['x-token']} ${request.headers.host}`;
    response.end();
  });
  const headers = { 'X-Token': ['secret'], Host: ['web.example'] };
  await probe(url, { method: 'POST', headers, body: '{"ping":1}' });
  t.is(seen, '{"ping":1} POST secret web.example');
});

test('a header beyond Latin-1 is sent as UTF-8, and stays one line', async (t) => {
  let seen = '';
  const url = await httpServer(t, (request, response) => {
    seen = Buffer.from(String(request.headers['x-text']), 'latin1').toString();
    response.end();
  });
  const text = '€\u010d\u010aOther: x';
  await probe(url, { headers: { 'X-Text': [text] } });
  t.is(seen, text);
});

test('the body of a GET has a length, so the server does not take it for another request', async (t) => {
  const requests: string[] = [];
  const url = await httpServer(t, async (request, response) => {
    let body = '';
    for await (const chunk of request) body += chunk;
    requests.push(`${request.method} ${body}`);
    response.end();
  });
  t.is((await probe(url, { body: 'GET / HTTP/1.1\r\n\r\n' })).status, 'passing');
  t.deepEqual(requests, ['GET GET / HTTP/1.1\r\n\r\n']);
});

test('an HTTP probe shows hostile output in a form that cannot control a terminal', async (t) => {
  const url = await httpServer(t, (_, response) => response.end(Buffer.from('\x1b[2J\x07\0\xff', 'latin1')));
  t.is((await probe(url)).output, `HTTP GET ${url}/: 200 OK Output: \\u001b[2J\\u0007\\u0000\ufffd`);
});

test('the output of an HTTP probe is cut at 4 KiB, and an endless body does not hold it up', async (t) => {
  const url = await httpServer(t, (_, response) => {
    const pump = (): void => {
      while (response.write('x'.repeat(1000)));
    };
    response.on('drain', pump);
    pump();
  });
  const result = await probe(url);
  t.is(result.status, 'passing');
  t.is(Buffer.byteLength(result.output), 4096);
});

test('numbers and ids in the body do not change the summary; after a success, it is told anew', async (t) => {
  let requests = 0;
  let code = 503;
  const url = await httpServer(t, (_, response) => {
    requests++;
    const body = { status: code, message: `request r-${requests}: no database for ${requests * 17} ms` };
    response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
  const plain = { method: 'GET', headers: {}, body: '', tlsSkipVerify: false, followRedirects: true };
  const check = httpProbe({ url, ...plain }, loopbackLookup);
  const summary = async (): Promise<string> => (await check(new AbortController().signal)).summary;
  t.is(await summary(), '503 Service Unavailable: request r-1: no database for 17 ms');
  const later = '503 Service Unavailable: request …: no database for … ms';
  t.deepEqual([await summary(), await summary(), await summary()], [later, later, later]);
  code = 200;
  t.is(await summary(), '200 OK');
  code = 503;
  t.is(await summary(), '503 Service Unavailable: request r-6: no database for 102 ms');
});

test('a response without an end counts by its code when the time is up, as does one that breaks off', async (t) => {
  const url = await httpServer(t, (request, response) => {
    response.writeHead(200, request.url === '/events' ? {} : { 'content-length': '100' }).write('first');
    if (request.url !== '/events') setTimeout(() => response.destroy(), 10);
  });
  t.like(await probe(`${url}/broken`), { status: 'passing', summary: '200 OK' });
  const plain = { method: 'GET', headers: {}, body: '', tlsSkipVerify: false, followRedirects: true };
  const progress: ProbeProgress = {};
  const time = new AbortController();
  const answer = httpProbe({ url: `${url}/events`, ...plain }, loopbackLookup)(time.signal, progress);
  const late = await eventually('the first part', () => {
    const result = progress.atTimeout?.(probeResult('critical', 'no answer'));
    return result?.output.endsWith('first') ? result : undefined;
  });
  t.like(late, { status: 'passing', summary: '200 OK' });
  time.abort();
  await answer;
});

test('a redirect repeats the request or becomes a GET, and no other origin gets its headers or its body', async (t) => {
  let seen = '';
  const serve = async (request, response) => {
    const { headers, method } = request;
    const { pathname, searchParams } = new URL(request.url!, 'http://any');
    seen = [method, Buffer.concat(await request.toArray()), headers.authorization, headers['x-a']].join('|');
    response.writeHead(Number(pathname.slice(1)), { location: searchParams.get('to') ?? '' }).end();
  };
  const url = await httpServer(t, serve);
  const check = { method: 'POST', body: 'ping', headers: { Authorization: ['secret'], 'X-A': ['1'], 'x-a': ['2'] } };
  for (const [path, expected] of [
    ['/307?to=/200', 'POST|ping|secret|1, 2'],
    ['/303?to=/200', 'GET||secret|1, 2'],
    ['/302?to=/308?to=/200', 'GET||secret|1, 2'],
    [`/308?to=${url.replace('127.0.0.1', 'localhost')}/307?to=${url}/200`, 'POST|||'],
    [`/307?to=${await httpServer(t, serve)}/200`, 'POST|||'],
  ]) {
    t.deepEqual([(await probe(url + path, check)).status, seen], ['passing', expected], path);
  }
  t.is((await probe(`${url}/307?to=/200`, { ...check, followRedirects: false })).summary, '307 Temporary Redirect');
  t.is((await probe(`${url}/302`, check)).summary, '302 Found');
});

test('a redirect in a circle ends as critical', async (t) => {
  let requests = 0;
  const url = await httpServer(t, (_, response) => {
    requests++;
    response.writeHead(302, { location: '/' }).end();
  });
  const result = await probe(url);
  t.is(result.status, 'critical');
  t.is(result.summary, `HTTP GET ${url}/: more than 10 redirects`);
  t.is(requests, 11);
});

test('a refused connection and a name that does not resolve say so, with address and without credentials', async (t) => {
  const port = await freePort();
  const refused = await probe(`http://user:password@127.0.0.1:${port}/x`);
  t.is(refused.status, 'critical');
  t.is(refused.summary, `HTTP GET http://127.0.0.1:${port}/x: connect ECONNREFUSED 127.0.0.1:${port}`);
  const unknown = await probe('http://nowhere.invalid/');
  t.is(unknown.status, 'critical');
  t.regex(unknown.summary, /^HTTP GET http:\/\/nowhere\.invalid\/: getaddrinfo E\w+ nowhere\.invalid$/);
});

test('an aborted HTTP probe settles at once', async (t) => {
  const url = await httpServer(t, () => {});
  const controller = new AbortController();
  const result = probe(url, {}, controller.signal);
  controller.abort();
  t.is((await result).status, 'critical');
});

test('an answer that is not HTTP is critical', async (t) => {
  const server = createTcpServer((socket) => {
    socket.on('error', () => {});
    socket.end('SSH-2.0-OpenSSH_9.2\r\n');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  const result = await probe(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  t.is(result.status, 'critical');
  t.regex(result.summary, /Parse Error/);
});

test('a TCP probe passes when the connection is accepted, and names the address when it is not', async (t) => {
  const server = createTcpServer((socket) => socket.on('error', () => {}).resume());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const { signal } = new AbortController();
  t.deepEqual(await tcpProbe({ host: '127.0.0.1', port }, loopbackLookup)(signal), {
    status: 'passing',
    summary: `TCP connect 127.0.0.1:${port}: Success`,
    output: `TCP connect 127.0.0.1:${port}: Success`,
  });
  t.is((await tcpProbe({ host: 'localhost', port }, loopbackLookup)(signal)).status, 'passing');
  const closed = await freePort();
  const refused = await tcpProbe({ host: '127.0.0.1', port: closed }, loopbackLookup)(signal);
  t.is(refused.summary, `TCP connect 127.0.0.1:${closed}: ECONNREFUSED`);
});

test('an aborted TCP probe settles at once', async (t) => {
  const controller = new AbortController();
  const probe = tcpProbe({ host: 'silent.example', port: 9 }, () => {});
  const result = probe(controller.signal);
  controller.abort();
  t.is((await result).status, 'critical');
  t.is((await probe(AbortSignal.abort())).status, 'critical');
});

test('no secret of a check is in its result, whatever the server repeats', async (t) => {
  const secrets = ['pass-word', 'open sesame', '9f8e7d6c5b4a', 'bearer-value', 'cookie-value', 'body-value'];
  const origin = await httpServer(t, async (request, response) => {
    let body = '';
    for await (const chunk of request) body += chunk;
    const { url = '', headers } = request;
    if (url.startsWith('/circle')) response.writeHead(302, { location: url }).end();
    else if (url.startsWith('/reset')) response.destroy();
    else response.writeHead(403, `no ${headers['x-key']}`).end([secrets, url, body, headers.authorization].join(' '));
  });
  const headers = { 'X-Key': ['Bearer bearer-value'], Cookie: ['id=cookie-value; theme=dark'] };
  for (const path of ['circle', 'reset', 'echo']) {
    const url = `${origin.replace('//', '//ann:pass-word@')}/${path}/9f8e7d6c5b4a?token=open%20sesame`;
    const { summary, output } = await probe(url, { headers, body: '{"key":"body-value"}' });
    t.regex(output, /\/\*\*\*\?token=\*\*\*/);
    for (const secret of [...secrets, 'sesame', btoa('ann:pass-word')])
      t.false(`${summary} ${output}`.includes(secret), output);
  }
});

test('the user and password of a URL are sent as Basic authentication', async (t) => {
  const url = await httpServer(t, ({ headers }, response) => {
    response.writeHead(headers.authorization === `Basic ${btoa('ann:p@ss')}` ? 200 : 401).end();
  });
  t.is((await probe(url.replace('//', '//ann:p%40ss@'))).status, 'passing');
});

test('the answer of a script, with bare line feeds and no length, is passing', async (t) => {
  const server = createTcpServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end('HTTP/1.1 200 OK\n\nup\n'),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  t.like(await probe(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`), { summary: '200 OK' });
});

test('a server can finish a long response in parts, also that of a redirect', async (t) => {
  const finished: string[] = [];
  const url = await httpServer(t, async (request, response) => {
    response.writeHead(request.url === '/' ? 302 : 200, { location: '/page' });
    for (let part = 0; part < 20; part++) {
      response.write('x'.repeat(5_000));
      await new Promise(setImmediate);
    }
    if (!response.destroyed) finished.push(request.url!);
    response.end();
  });
  t.is((await probe(url)).status, 'passing');
  t.deepEqual(finished.sort(), ['/', '/page']);
});

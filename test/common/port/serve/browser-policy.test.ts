import { request } from 'node:http';
import { connect, type OutgoingHttpHeaders } from 'node:http2';
import test, { type ExecutionContext } from 'ava';
import { BrowserPolicy, type BrowserRules } from '../../../../common/port/routes/browser-policy.ts';
import { startServer, type TestServer } from '../gateway/gateway-server.ts';

type Headers = Readonly<Record<string, string>>;

/**
 * The status of the rejection, or 0 if the request is served. `localAddress` is the address that
 * received the request.
 */
function verdict(rules: BrowserRules, headers: Headers, { method = 'POST', localAddress = '127.0.0.1' } = {}): number {
  const asked = { method, headers, socket: { localAddress } };
  return new BrowserPolicy(rules).refusal(asked as never)?.httpStatus ?? 0;
}

const host = '127.0.0.1:2379';

test('clients other than browsers send no origin, and are served', (t) => {
  t.is(verdict({}, { host }), 0);
  t.is(verdict({}, {}), 0, 'HTTP/1.0 has no Host');
});

test('a page of another origin is refused, one that the server itself could have sent is not', (t) => {
  const refused = [
    'https://evil.example',
    'null',
    'http://127.0.0.1:8080',
    'http://127.0.0.1',
    'http://localhost:2379',
    'chrome-extension://abc',
    'http://127.0.0.1:2379.evil.example',
  ];
  for (const origin of refused) t.is(verdict({}, { host, origin }), 403, origin);
  t.is(verdict({}, { host, origin: 'http://127.0.0.1:2379' }), 0);
  const named = { localAddress: '10.0.0.1' };
  t.is(
    verdict({}, { host: 'etcd.example', origin: 'https://etcd.example' }, named),
    0,
    'with a TLS terminator in front',
  );
  t.is(verdict({}, { host: 'Etcd.example:443', origin: 'https://etcd.example' }, named), 0);
  t.is(verdict({}, { host: 'etcd.example:80', origin: 'https://etcd.example' }, named), 403);
});

test('--cors allows origins, and * allows all of them', (t) => {
  const some = { corsOrigins: ['https://UI.example/'] };
  const site = { 'sec-fetch-site': 'cross-site' };
  t.is(verdict(some, { host, origin: 'https://ui.example', ...site }), 0);
  t.is(verdict(some, { host, origin: 'https://ui.example:8443', ...site }), 403);
  t.is(verdict(some, { host, ...site }), 403, 'nobody knows which page');
  for (const headers of [{ origin: 'null' }, site]) t.is(verdict({ corsOrigins: ['*'] }, { host, ...headers }), 0);
});

test('requests without an Origin are judged by Sec-Fetch-Site: images and scripts no, followed links yes', (t) => {
  const get = { method: 'GET' };
  for (const site of ['cross-site', 'same-site']) {
    t.is(
      verdict({}, { host, 'sec-fetch-site': site, 'sec-fetch-mode': 'no-cors', 'sec-fetch-dest': 'image' }, get),
      403,
    );
    t.is(verdict({}, { host, 'sec-fetch-site': site }, get), 403);
    const link = { host, 'sec-fetch-site': site, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
    t.is(verdict({}, link, get), 0);
    t.is(verdict({}, link), 403, 'a form');
    t.is(verdict({}, { ...link, 'sec-fetch-dest': 'iframe' }, get), 403);
  }
  for (const site of ['same-origin', 'none']) t.is(verdict({}, { host, 'sec-fetch-site': site }, get), 0);
});

test('on loopback only addresses, localhost and listed names are served', (t) => {
  for (const good of ['127.0.0.1', '10.0.0.1:80', '[::1]:2379', '[::1]', 'localhost:2379', 'LOCALHOST', 'localhost.']) {
    t.is(verdict({}, { host: good }), 0, good);
  }
  const bad = ['evil.example:2379', 'evil.example', '127.0.0.1.nip.example', 'localhost.evil.example', 'a b', '[evil]'];
  for (const name of bad) {
    t.is(verdict({}, { host: name }), 421, name);
    t.is(verdict({}, { host: name }, { localAddress: '::ffff:127.0.0.1' }), 421, `${name}, port open to IPv4 and IPv6`);
    t.is(verdict({ hostWhitelist: ['*'] }, { host: name }), 0, name);
  }
  const listed = { hostWhitelist: ['Etcd.example'] };
  t.is(verdict(listed, { host: 'etcd.example:2379' }), 0);
  t.is(verdict(listed, { host: 'evil.example:2379' }), 421);
});

test('monitors may use any name for probes and metrics, unless names are listed', (t) => {
  const status = (line: string, headers: Headers = {}, rules = {}) => {
    const [method, url] = line.split(' ');
    const request = { method, url, headers: { host: 'core1:2379', ...headers }, socket: { localAddress: '127.0.1.1' } };
    return new BrowserPolicy(rules).refusal(request as never)?.httpStatus ?? 200;
  };
  for (const line of ['GET /health', 'HEAD /livez', 'GET /readyz?verbose', 'GET /readyz/non_learner', 'GET /metrics']) {
    t.is(status(line), 200, line);
    t.is(status(line, {}, { hostWhitelist: ['core2'] }), 421, line);
  }
  for (const line of ['POST /health', 'GET /health/../v2/keys', 'GET /livez/%2e%2e', 'GET /v2/keys?/health']) {
    t.is(status(line), 421, line);
  }
  t.is(status('GET /metrics', { 'user-agent': 'Mozilla/5.0' }), 421);
  t.is(status('GET /metrics', { 'accept-language': 'en' }), 421);
});

test('elsewhere any name is served, unless names are listed', (t) => {
  const elsewhere = { localAddress: '10.0.0.1' };
  t.is(verdict({}, { host: 'core1:2379' }, elsewhere), 0);
  t.is(verdict({ hostWhitelist: ['core2'] }, { host: 'core1:2379' }, elsewhere), 421);
});

test('the names that the server advertises are served without being listed', (t) => {
  const own = { ownHosts: ['node1.example'] };
  // Debian resolves a machine's own name to 127.0.1.1.
  t.is(verdict(own, { host: 'node1.example:2379' }, { localAddress: '127.0.1.1' }), 0);
  t.is(verdict(own, { host: 'evil.example:2379' }), 421);
  t.is(verdict(own, { host: 'balancer:2379' }, { localAddress: '10.0.0.1' }), 0);
});

test('a valid header does not validate the next one', (t) => {
  const policy = new BrowserPolicy({});
  const ask = (name: string) => policy.refusal({ headers: { host: name }, socket: { localAddress: '::1' } } as never);
  t.deepEqual(
    ['localhost', 'localhost', 'evil.example', 'localhost'].map((name) => ask(name)?.httpStatus),
    [undefined, undefined, 421, undefined],
  );
});

/** The status of a response over HTTP/1.1; 101 for a WebSocket. */
function statusOver1(port: number, method: string, path: string, headers: Headers): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, method, path, headers, agent: false });
    asked.on('response', (response) => resolve(response.resume().statusCode));
    asked.on('upgrade', (response, socket) => {
      socket.destroy();
      resolve(response.statusCode);
    });
    asked.on('error', reject);
    asked.end();
  });
}

/** The HTTP/2 and gRPC status. */
function statusOver2(t: ExecutionContext, port: number, headers: OutgoingHttpHeaders): Promise<readonly unknown[]> {
  const client = connect(`http://127.0.0.1:${port}`);
  t.teardown(() => client.destroy());
  return new Promise((resolve, reject) => {
    const stream = client.request(headers);
    stream.on('response', (fields) => resolve([fields[':status'], fields['grpc-status']]));
    stream.on('error', reject);
    stream.end();
  });
}

const upgrade = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
};

async function everyRoute(t: ExecutionContext, server: TestServer, headers: Headers, refusal: number): Promise<void> {
  const metricsPort = server.served.metricsAddresses[0]!.port;
  const routes: [port: number, method: string, path: string][] = [
    [server.port, 'POST', '/v3/kv/put'],
    [server.port, 'POST', '/v3/watch'],
    [server.port, 'OPTIONS', '/v3/kv/put'],
    [server.port, 'GET', '/health'],
    [server.port, 'GET', '/metrics'],
    [server.port, 'GET', '/no/such/path'],
    [server.port, 'GET', '/of/the/role'],
    [metricsPort, 'GET', '/metrics'],
    [metricsPort, 'GET', '/health'],
  ];
  for (const [port, method, path] of routes) {
    // Monitors may ask for it by any name.
    if (path === '/health' && refusal === 421) continue;
    t.is(await statusOver1(port, method, path, headers), refusal, `${method} ${path}`);
    const { host: authority = `127.0.0.1:${port}`, ...rest } = headers;
    const [status] = await statusOver2(t, port, { ':method': method, ':path': path, ':authority': authority, ...rest });
    t.is(status, refusal, `${method} ${path} over HTTP/2`);
  }
  t.is(await statusOver1(server.port, 'GET', '/v3/watch', { ...headers, ...upgrade }), refusal, 'WebSocket');
}

async function startWithRoutes(t: ExecutionContext): Promise<TestServer> {
  return await startServer(t, {
    listenMetrics: [{ host: '127.0.0.1', port: 0 }],
    routes: (router) => {
      router.get('/of/the/role', 'public', (context) => {
        context.body = '';
      });
    },
  });
}

test('foreign pages are refused on every route, over every protocol', async (t) => {
  const server = await startWithRoutes(t);
  await everyRoute(t, server, { origin: 'https://evil.example' }, 403);
  await everyRoute(t, server, { 'sec-fetch-site': 'cross-site' }, 403);
  t.deepEqual(server.service.seen, [], 'no call has reached the service');
});

test('rebound names are refused on every route, over every protocol', async (t) => {
  const server = await startWithRoutes(t);
  await everyRoute(t, server, { host: 'evil.example:2379', 'user-agent': 'Mozilla/5.0' }, 421);
  t.deepEqual(server.service.seen, []);
});

test('a gRPC call may name any authority, but no foreign origin', async (t) => {
  const { port } = await startServer(t);
  const call = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Maintenance/NoSuchCall',
    'content-type': 'application/grpc',
  };
  const authorities = ['etcd.sock', '#initially=[127.0.0.1:1;127.0.0.1:2]', 'backend', '127.0.0.1:2379,127.0.0.1:2380'];
  for (const authority of authorities) {
    t.deepEqual(await statusOver2(t, port, { ...call, ':authority': authority }), [200, '12'], authority);
  }
  t.deepEqual(await statusOver2(t, port, { ...call, origin: 'https://evil.example' }), [200, '7']);
  t.deepEqual(await statusOver2(t, port, { ...call, 'sec-fetch-site': 'cross-site' }), [200, '7']);
});

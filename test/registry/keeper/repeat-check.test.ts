// The checks that an agent publishes, repeated by the keeper against real servers.

import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { instanceRecord } from '../../../agent/state/desired-records.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { failsCheck } from '../../../registry/keeper/repeat-check.ts';
import type { HoldCheck } from '../../../registry/records/instances/hold-terms.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { parseInstance } from '../../../registry/records/layouts/key-layout.ts';
import { freePort } from '../../harness/free-ports.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** The instance that readers get for a definition file. */
function stored(text: string, address = '127.0.0.1'): Instance {
  const [definition] = parseDefinitions('web.yaml', text, { node: 'a' }).services;
  const { key, record } = instanceRecord({ definition: definition!, address, checks: [], node: 'a', since: 1 });
  return (parseInstance(key, record.value) as { instance: Instance }).instance;
}

function published(check: string, port = 8080, address?: string): HoldCheck | undefined {
  return stored(`{ service: web, port: ${port}, checks: [{ ${check} }] }`, address).holdChecks?.[0];
}

async function listening(t: ExecutionContext, server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('only checks that ask the instance itself, and have no secrets, are published', (t) => {
  const at = (check: string) => published(check, 8080, '10.0.0.5');
  t.like(at('http: /v1/healthz, fall: 3'), { port: 8080, path: '/v1/healthz', fall: 3, isLocal: undefined });
  t.like(at('http: "https://10.0.0.5:9000/", tls_server_name: web'), { port: 9000, serverName: 'web' });
  t.like(at('http: "http://localhost:8080/"'), { isLocal: true, headers: { host: 'localhost:8080' } });
  t.like(at('grpc: ":8080/orders"'), { kind: 'grpc', service: 'orders' });
  const kept = [
    'http: "/health?token=a"',
    'http: /health/9f8e7d6c5b4a',
    'http: "http://ann:a@10.0.0.5:8080/"',
    'http: /, headers: { X-Key: a }',
    'http: /, body: a',
    'http: /, method: POST',
    'http: /, timeout: 20s',
    'http: "http://localhost:9000/"',
    'http: "http://10.0.0.6:8080/"',
  ];
  for (const check of kept) t.is(at(check), undefined, check);
});

test('a definition opts out of holds in our format and in that of Consul', (t) => {
  t.true(stored('{ service: db, drop_expired: true }').dropExpired);
  t.true(stored('{ service: { name: db, drop_expired: true } }').dropExpired);
  t.is(stored('{ service: db }').dropExpired, undefined);
});

test('a stored check that would make another request than one GET is ignored', (t) => {
  const check = published('http: /');
  for (const wrong of [{ path: '/ HTTP/1.1\r\n' }, { method: 'DELETE' }, { headers: { host: 'a\r\n' } }, { port: 0 }]) {
    const value = JSON.stringify({ address: '10.0.0.5', holdChecks: [{ ...check, ...wrong }, null] });
    t.like(parseInstance('/rollcall/services/web/a', value), { instance: { holdChecks: undefined } });
  }
});

test('an error status fails the check, unless it may be meant for the keeper alone', async (t) => {
  const server = createServer(({ url = '', headers }, response) =>
    response.writeHead(headers.host === 'web.example' ? Number(url.slice(1)) : 500).end(),
  );
  const port = await listening(t, server);
  const failing = async (origin: string): Promise<number[]> => {
    const codes = [200, 302, 401, 403, 404, 429, 503];
    const checks = codes.map((code) => published(`http: "${origin}/${code}", headers: { Host: web.example }`, port)!);
    const fails = await Promise.all(checks.map((check) => failsCheck('127.0.0.1', check, new SimulatedClock())));
    return codes.filter((_, index) => fails[index]);
  };
  t.deepEqual(await failing(''), [404, 503]);
  t.deepEqual(await failing(`http://localhost:${port}`), [503]);
});

test('another protocol on the port fails the check, and a port that cannot be reached does not', async (t) => {
  const ssh = createTcpServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end('SSH-2.0\r\n'),
  );
  t.true(await failsCheck('127.0.0.1', published('http: /', await listening(t, ssh))!, new SimulatedClock()));
  const closed = await freePort();
  t.false(await failsCheck('127.0.0.1', published('http: /', closed)!, realClock));
  t.false(await failsCheck('127.0.0.1', published(`grpc: ":${closed}"`, closed)!, realClock));
});

// The rules of a service at the HTTP port, on real sockets.

import type { ServerResponse } from 'node:http';
import { connect, createServer } from 'node:http2';
import test from 'ava';
import { traceIdOf } from '../../../proxy/http/header-fields.ts';
import { ServiceConnections } from '../../../proxy/reports/service-connections.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { splitOf } from '../routes/registry.ts';
import { ask, httpInstance, listening, rawInstance, startPort, web } from './port.ts';

const traceId = '0123456789abcdef'.repeat(2);
const traceparent = `00-${traceId}-00000000000000a1-01`;
const byHeader = { web: { tagHeader: 'X-Version', ...splitOf({ canary: 0 }) } };

test('a header reaches a hidden tag, and any other value is balanced as usual', async (t) => {
  const { port, registry, serve } = await startPort(t);
  const start = async (tag: string) => ({
    tags: [tag],
    port: await httpInstance(t, ({ headers }, response) => response.end(`${tag} ${headers['x-version']}`)),
  });
  const dead = { tags: ['canary', 'dead'], port: await freePort() };
  serve(await start('stable'), await start('canary'), dead, { ...(await start('ill')), status: 'critical' });
  registry.setRules(byHeader);
  const asked = async (value: string, host = web) => (await ask(port, { headers: { host, 'X-VERSION': value } })).body;

  t.is(await asked('Canary'), 'canary Canary');
  for (const value of ['', 'other', 'canary!', 'ill', 'dead', 'x'.repeat(5_000)])
    t.is(await asked(value), `stable ${value}`);
  t.is(await asked('canary', `stable.${web}`), 'stable canary');
});

test('a gRPC call follows the header, and its trace id is logged', async (t) => {
  const { lines, registry, serve, url } = await startPort(t);
  const server = createServer().on('stream', (stream) => stream.respond({ 'grpc-status': '0' }, { endStream: true }));
  serve({ tags: ['canary'], port: await listening(t, server) });
  registry.setRules(byHeader);
  const session = connect(url).on('error', () => {});
  t.teardown(() => session.destroy());
  const call = async (headers: object) => {
    const head = { ':method': 'POST', ':authority': web, 'content-type': 'application/grpc', ...headers };
    return (
      await nextEvent(
        session
          .request(head)
          .on('error', () => {})
          .end(),
        'response',
      )
    )[0];
  };

  t.like(await call({ 'x-version': 'canary', traceparent }), { 'grpc-status': '0' });
  t.regex((await call({}))['grpc-message'], /the split hides every instance of web/);
  t.like(lines[0], { traceId });
});

test('the access log has the trace id of a valid traceparent only', async (t) => {
  const { lines, port } = await startPort(t);
  await ask(port, { headers: { Traceparent: traceparent } });
  t.like(lines[0], { traceId });
  t.is(traceIdOf(`01${traceparent.slice(2)}-later`), traceId);
  const invalid = [`${traceparent}-x`, `ff${traceparent.slice(2)}`, traceparent.replace(traceId, '0'.repeat(32)), '"'];
  for (const value of invalid) t.is(traceIdOf(value), undefined, value);
});

test('max-connections counts the requests that were open before it, by any name', async (t) => {
  const { balancer, port, registry, serve } = await startPort(t);
  const held: ServerResponse[] = [];
  serve(await httpInstance(t, ({ url }, response) => (url === '/hold' ? held.push(response) : response.end())));
  const first = ask(port, { path: '/hold', headers: { host: 'a.web.instance.rollcall.internal' } });
  await eventually('the first request', () => held.length === 1);
  registry.setRules({ '*': { maxConnections: 1 } });

  t.like(await ask(port), { status: 503, headers: { 'proxy-status': 'rollcall; error=connection_limit_reached' } });
  const limit = new ServiceConnections(balancer);
  t.deepEqual([limit.used, limit.max, limit.largestHolder()], [1, 1, 'service web']);
  held[0]!.end();
  t.like([await first, await ask(port)], [{ status: 200 }, { status: 200 }]);
});

test('after a change of proxy-protocol, no request takes a connection of the other kind', async (t) => {
  const { port, registry, serve } = await startPort(t);
  const instance = await rawInstance(t, (socket) => {
    let kind: string | undefined;
    socket.on('data', (chunk) => {
      kind ??= chunk.includes('QUIT') ? 'v2' : 'off';
      if (chunk.includes('GET')) socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${kind.length}\r\n\r\n${kind}`);
    });
  });
  serve(instance);
  for (const proxyProtocol of ['off', 'v2', 'off']) {
    registry.setRules({ web: { proxyProtocol } });
    t.is((await ask(port)).body, proxyProtocol);
  }
});

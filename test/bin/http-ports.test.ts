// No HTTP port refuses a valid request, however it arrives. Each port first answers each request alone. A bare server
// of Node.js repeats those answers, and both then get the same generated conversations.

import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { joinPaths } from '../../access/trust/join-routes.ts';
import { certificates } from '../harness/certificates.ts';
import { eventually } from '../harness/eventually.ts';
import fc from '../harness/fast-check.ts';
import { freePorts } from '../harness/free-ports.ts';
import { type Answer, converse, type Place, type Request, sequences, whole } from '../harness/http-sequences.ts';
import { foundCluster } from '../harness/joined-cluster.ts';
import { nextEvent } from '../harness/next-event.ts';
import { memoryDirectory, startRollcall } from '../harness/rollcall.ts';

const large = 'x'.repeat(300_000);
const get = (path: string): Request => ({ method: 'GET', path });
const post = (path: string, body: object): Request => ({ method: 'POST', path, body: JSON.stringify(body) });
const store = post('/v3/kv/put', { key: btoa('large'), value: btoa(large) });
const etcd = [
  post('/v3/kv/range', { key: btoa('large') }),
  post('/v3/kv/put', { key: btoa('other'), value: btoa(large.slice(200_000)) }),
  get('/version'),
];
const operations = [get('/metrics'), get('/health'), post('/absent', {})];
const dashboard = [get('/ui/page.js'), get('/ui/'), post('/ui/absent', {})];
const peer = [get('/version'), get('/members'), post('/version', { large }), post('/version', {})];
const consul = [get('/v1/kv/large?raw'), { method: 'PUT', path: '/v1/kv/other', body: 'y'.repeat(70_000) }];
const proxied = [get('/large'), post('/echo', { large }), post('/echo', {})].map((request) => ({
  ...request,
  host: 'web.service.rollcall.internal',
}));

async function bareServer(t: ExecutionContext, listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  t.teardown(() => void server.close().closeAllConnections());
  await nextEvent(server, 'listening');
  return (server.address() as { port: number }).port;
}

/** Metrics and revisions change between answers. */
function gist({ status, body }: Answer): string {
  const steady = body.startsWith('#') ? body.slice(0, 6) : body.replace(/\d+/g, '0');
  return `${status} ${steady.length} ${steady.slice(0, 100)} ${steady.slice(-20)}`;
}

async function agreesWithBareServer(t: ExecutionContext, name: string, place: Place, requests: readonly Request[]) {
  const alone = new Map<string, Answer>();
  for (const [index, request] of requests.entries()) {
    const answer = await eventually(`${name} to answer ${request.path}`, async () => {
      const [answer] = await converse(place, [whole(request)]);
      return answer !== undefined && answer.status < (index === 0 ? 300 : 500) && answer;
    });
    alone.set(`${request.method} ${request.path} ${request.body ?? ''}`, answer);
  }
  const port = await bareServer(t, async (request, response) => {
    const { status, body } = alone.get(`${request.method} ${request.url} ${await text(request)}`)!;
    response.writeHead(status).end(body, 'latin1');
  });
  for (const steps of await fc.sample(sequences(requests), { numRuns: 8 })) {
    const [ours, bare] = [await converse(place, steps), await converse({ port }, steps)];
    t.is(bare.length, steps.length);
    t.deepEqual(ours.map(gist), bare.map(gist), name);
  }
  // More than a connection may have waiting, behind answers that are not read.
  const burst = [0, 0, ...Array(150).fill(-1), 0].map((index) => ({
    ...whole(requests.at(index)!),
    isPipelined: true,
  }));
  t.deepEqual((await converse(place, burst)).map(gist), (await converse({ port }, burst)).map(gist), name);
}

for (const scheme of ['http', 'https']) {
  test.serial(`each ${scheme} port of a core node and a host answers like a bare server`, async (t) => {
    t.timeout(180_000);
    const authority = await certificates(t);
    const { cert, key } = await authority.issue('server');
    const tls = scheme === 'https' ? { ca: readFileSync(authority.cert) } : undefined;
    const tlsFlags = (...prefixes: string[]): string[] =>
      tls ? prefixes.flatMap((it) => [`--${it}cert-file=${cert}`, `--${it}key-file=${key}`]) : [];
    const [client, member, metrics, page, agent, dnsMetrics, etcdProxy, httpProxy] = await freePorts(8);
    const url = (port: number): string => `${scheme}://127.0.0.1:${port}`;
    await startRollcall(t, [
      ...['server', `--data-dir=${memoryDirectory(t)}`, ...tlsFlags('', 'peer-')],
      ...[`--listen-client-urls=${url(client)}`, `--advertise-client-urls=${url(client)}`],
      ...[`--listen-peer-urls=${url(member)}`, `--initial-advertise-peer-urls=${url(member)}`],
      ...[`--listen-metrics-urls=${url(metrics)}`, `--listen-dashboard-urls=${url(page)}`],
    ]);
    await startRollcall(t, [
      ...['host', `--data-dir=${memoryDirectory(t)}`, `--endpoints=${url(client)}`, '--advertise=127.0.0.1'],
      ...[`--http-addr=127.0.0.1:${agent}`, '--dns-listen=127.0.0.1:0', `--dns-listen-metrics-urls=${url(dnsMetrics)}`],
      ...[`--proxy-listen-addr=127.0.0.1:${etcdProxy}`, `--proxy-http-listen=127.0.0.1:${httpProxy}`],
      ...tlsFlags('', 'dns-', 'proxy-'),
      ...(tls ? [`--cacert=${authority.cert}`, '--proxy-http-tls'] : []),
    ]);
    const Port = await bareServer(t, async (request, response) => response.end((await text(request)) || large));
    const registration = {
      method: 'PUT',
      path: '/v1/agent/service/register',
      body: JSON.stringify({ Name: 'web', Port }),
    };
    await converse({ port: client, tls }, [whole(store)]);
    await converse(
      { port: agent, tls },
      [registration, { method: 'PUT', path: '/v1/kv/large', body: large }].map(whole),
    );

    const ports: Record<string, [number, readonly Request[]]> = {
      'the client port': [client, [...etcd, ...dashboard]],
      'the peer port': [member, peer],
      'the metrics port': [metrics, operations],
      'the dashboard port': [page, dashboard],
      "the agent's API": [agent, [...consul, ...dashboard]],
      'the metrics port of DNS': [dnsMetrics, operations],
      'the etcd proxy': [etcdProxy, etcd],
      "the proxy's HTTP port": [httpProxy, proxied],
    };
    for (const [name, [port, requests]] of Object.entries(ports)) {
      await agreesWithBareServer(t, name, { port, tls }, requests);
    }
    if (tls === undefined) return;
    await agreesWithBareServer(t, 'with ALPN', { port: client, tls: { ...tls, ALPNProtocols: ['http/1.1'] } }, etcd);
  });
}

test.serial('a secured core node answers like a bare server, with and without a client certificate', async (t) => {
  const [core] = await foundCluster(t, 1);
  const port = Number(core.endpoint.split(':')[1]);
  const ca = core.file('tls/ca.pem');
  const root = { port, tls: { ca, cert: core.file('tls/root-cert.pem'), key: core.file('tls/root-key.pem') } };
  await converse(root, [whole(store)]);
  await agreesWithBareServer(t, 'as root', root, etcd);
  const joining = [...dashboard, post(joinPaths.login, {})];
  await agreesWithBareServer(t, 'without a certificate', { port, tls: { ca } }, joining);
});

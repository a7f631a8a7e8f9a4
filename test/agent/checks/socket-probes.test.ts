// Probes of UDP, gRPC, HTTP/2 and TLS targets, over real sockets.

import { createSocket } from 'node:dgram';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server, createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from 'node:net';
import grpc from '@grpc/grpc-js';
import test, { type ExecutionContext } from 'ava';
import { grpcProbe } from '../../../agent/checks/grpc-probe.ts';
import { h2PingProbe } from '../../../agent/checks/h2-ping-probe.ts';
import { httpProbe } from '../../../agent/checks/http-probe.ts';
import { type Probe, type ProbeProgress, probeResult } from '../../../agent/checks/probe.ts';
import { quietProbe } from '../../../agent/checks/quiet-probe.ts';
import { tcpProbe } from '../../../agent/checks/tcp-probe.ts';
import { udpProbe } from '../../../agent/checks/udp-probe.ts';
import { healthMethods } from '../../../common/port/operations/grpc-health.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { Codec } from '../../../common/wire/protobuf/codec.ts';
import { issueCertificate } from '../../../common/x509/issue-certificate.ts';
import { failsCheck } from '../../../registry/keeper/repeat-check.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { loopbackLookup } from '../../harness/no-network.ts';

const host = '127.0.0.1';
const { certificate: cert, key } = issueCertificate({
  ...{ names: ['web.example'], usages: ['server'] },
  ...{ fromMs: Date.now() - 3_600_000, toMs: Date.now() + 3_600_000 },
});

async function listening(t: ExecutionContext, server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

const run = (probe: Probe, signal = new AbortController().signal) => probe(signal);

test('a UDP probe passes on an answer and on silence, and fails if nobody listens', async (t) => {
  const server = createSocket('udp4');
  let silent = false;
  server.on('message', (_, { port, address }) => {
    if (!silent) server.send('hello', port, address);
  });
  await new Promise<void>((resolve) => server.bind(0, host, resolve));
  const { port } = server.address();
  t.deepEqual(await run(udpProbe({ host, port }, realClock, loopbackLookup)), {
    ...{ status: 'passing', summary: `UDP ${host}:${port}: Success`, output: `UDP ${host}:${port}: Success` },
  });
  silent = true;
  t.is((await run(udpProbe({ host, port }, realClock, loopbackLookup))).summary, `UDP ${host}:${port}: no error`);
  const progress: ProbeProgress = {};
  await udpProbe({ host, port }, realClock, loopbackLookup)(new AbortController().signal, progress);
  t.is(progress.atTimeout?.(probeResult('critical', 'no answer')).status, 'passing', 'with a short timeout');
  await new Promise<void>((resolve) => server.close(resolve));
  const refused = await run(udpProbe({ host, port }, realClock, loopbackLookup));
  t.is(refused.status, 'critical');
  t.regex(refused.summary, /ECONNREFUSED/);
  t.is((await run(udpProbe({ host: 'nowhere.invalid', port }, realClock, loopbackLookup))).status, 'critical');
});

/** grpc-js as the server: every service has its status, unknown ones are refused. */
async function healthServer(t: ExecutionContext, statuses: Readonly<Record<string, number>>): Promise<number> {
  const encode = (codec: Codec<unknown>) => (message: unknown) => {
    const bytes = Buffer.alloc(codec.size(message));
    codec.write(message, bytes, 0);
    return bytes;
  };
  const decode = (codec: Codec<unknown>) => (bytes: Buffer) => codec.read(bytes, 0, bytes.length);
  const { path, request, response } = healthMethods.check;
  const check = {
    ...{ path, requestStream: false, responseStream: false },
    ...{ requestSerialize: encode(request), requestDeserialize: decode(request) },
    ...{ responseSerialize: encode(response), responseDeserialize: decode(response) },
  };
  const server = new grpc.Server();
  server.addService({ check }, {
    check(call: { request: { service: string } }, answer: grpc.sendUnaryData<unknown>) {
      const status = statuses[call.request.service];
      if (status === undefined) answer({ code: grpc.status.NOT_FOUND, details: 'unknown service' });
      else answer(null, { status });
    },
  } as never);
  t.teardown(() => server.forceShutdown());
  return new Promise((resolve, reject) => {
    server.bindAsync(`${host}:0`, grpc.ServerCredentials.createInsecure(), (error, port) =>
      error === null ? resolve(port) : reject(error),
    );
  });
}

test('a gRPC probe asks for the server or for one of its services', async (t) => {
  const port = await healthServer(t, { '': 1, orders: 2 });
  const ask = async (service: string) => {
    const { status, summary } = await run(grpcProbe({ host, port, service }, realClock, loopbackLookup));
    return `${status} ${summary}`;
  };
  t.is(await ask(''), `passing gRPC check ${host}:${port}: success`);
  t.is(await ask('orders'), `critical gRPC check ${host}:${port}/orders: NOT_SERVING`);
  t.is(await ask('nope'), `critical gRPC check ${host}:${port}/nope: unknown service`);
});

test('the keeper repeats a gRPC check of a held instance', async (t) => {
  const port = await healthServer(t, { '': 1, orders: 2 });
  // On a busy machine, the answer may take longer than the keeper waits.
  const patient = { ...realClock, after: (ms: number, task: () => void) => realClock.after(60 * ms, task) };
  t.false(await failsCheck(host, { kind: 'grpc', port, fall: 1, service: '' }, patient));
  t.true(await failsCheck(host, { kind: 'grpc', port, fall: 1, service: 'orders' }, patient));
});

test('an H2PING probe needs a server that speaks HTTP/2 and a valid certificate', async (t) => {
  const port = await listening(t, createSecureServer({ cert, key }));
  const ping = async (serverName: string, skipVerify: boolean) =>
    (await run(h2PingProbe({ host, port, tls: { serverName, skipVerify } }, loopbackLookup))).summary;
  t.is(await ping('', true), `HTTP/2 PING ${host}:${port}: Success`);
  t.regex(await ping('web.example', false), /self.signed/);
  const plain = await listening(t, createHttp2Server());
  t.is((await run(h2PingProbe({ host, port: plain }, loopbackLookup))).status, 'passing');
  const ssh = createTcpServer((socket) => void socket.on('error', () => {}).end('SSH-2.0-OpenSSH_9.2\r\n'));
  t.is((await run(h2PingProbe({ host, port: await listening(t, ssh) }, loopbackLookup))).status, 'critical');
});

test('probes over TLS ask for the server name of the check', async (t) => {
  const names: unknown[] = [];
  const SNICallback = (name: string, done: (error: Error | null) => void) => {
    names.push(name);
    done(null);
  };
  const server = createHttpsServer({ cert, key, SNICallback }, (_, response) => response.end());
  const port = await listening(t, server);
  const tls = { serverName: 'web.example', skipVerify: true };
  t.is((await run(tcpProbe({ host, port, tls }, loopbackLookup))).status, 'passing');
  t.is((await run(tcpProbe({ host, port, tls: { ...tls, skipVerify: false } }, loopbackLookup))).status, 'critical');
  const http = { method: 'GET', headers: { Host: ['other.example'] }, body: '', followRedirects: true };
  const url = `https://${host}:${port}/`;
  t.is(
    (await run(httpProbe({ ...http, url, tlsSkipVerify: true, tlsServerName: 'api.example' }, loopbackLookup))).summary,
    '200 OK',
  );
  t.is((await run(httpProbe({ ...http, url, tlsSkipVerify: true }, loopbackLookup))).summary, '200 OK');
  t.regex((await run(httpProbe({ ...http, url, tlsSkipVerify: false }, loopbackLookup))).summary, /self.signed/);
  const upgrading = createHttpServer((_, response) => response.writeHead(301, { location: url }).end());
  const plain = { ...http, url: `http://${host}:${await listening(t, upgrading)}/`, tlsSkipVerify: true };
  t.is((await run(httpProbe({ ...plain, tlsServerName: 'new.example' }, loopbackLookup))).summary, '200 OK');
  t.deepEqual(names, ['web.example', 'web.example', 'api.example', 'new.example']);
});

test('every probe settles when it is aborted, whatever the target does', async (t) => {
  const silent = createTcpServer((socket) => void socket.on('error', () => {}).resume());
  const port = await listening(t, silent);
  const tls = { serverName: '', skipVerify: true };
  const probes = {
    ...{ tls: tcpProbe({ host, port, tls }, loopbackLookup), h2ping: h2PingProbe({ host, port, tls }, loopbackLookup) },
    ...{
      h2c: h2PingProbe({ host, port }, loopbackLookup),
      grpc: grpcProbe({ host, port, service: '' }, realClock, loopbackLookup),
    },
    udp: udpProbe({ host, port }, realClock, loopbackLookup),
  };
  for (const [name, probe] of Object.entries(probes)) {
    const controller = new AbortController();
    const result = run(probe, controller.signal);
    controller.abort();
    t.is((await result).status, 'critical', name);
    t.is((await run(probe, AbortSignal.abort())).status, 'critical', `${name}, aborted before`);
  }
});

(process.platform === 'linux' ? test : test.skip)('the server gets no connection of a quiet probe', async (t) => {
  const server = createTcpServer((socket) => socket.destroy());
  const port = await listening(t, server);
  const first = nextEvent(server, 'connection');
  let connections = 0;
  server.on('connection', () => connections++);
  const probe = quietProbe({ host, port }, realClock, loopbackLookup);
  for (let count = 0; count < 20; count++) t.is((await run(probe)).summary, `TCP connect ${host}:${port}: Success`);
  t.is((await run(quietProbe({ host: 'localhost', port }, realClock, loopbackLookup))).status, 'passing');
  // The server accepts in order, so it has seen everything that came before this connection.
  await Promise.all([first, nextEvent(connect(port, host).resume(), 'close')]);
  t.is(connections, 1);
  const refusing = quietProbe({ host, port, refusalAt: () => 'not allowed' }, realClock, loopbackLookup);
  t.like(await run(refusing), { status: 'critical', summary: `TCP connect ${host}:${port}: not allowed` });
  await new Promise((resolve) => server.close(resolve));
  t.deepEqual(await run(probe), await run(tcpProbe({ host, port }, loopbackLookup)), 'a closed port reads the same');
});

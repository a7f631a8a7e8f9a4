// The name that a call carries from its client's certificate, over gRPC and JSON.

import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import type { TLSSocket } from 'node:tls';
import type { ExecutionContext } from 'ava';
import { networkClient } from '../../../common/client/network-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { readClientTls } from '../../../common/tls/client-tls.ts';
import type { Call } from '../../../common/wire/api/call.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { type CertificateFiles, certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { withOpenssl } from '../../harness/tools.ts';
import { fakeService } from '../port/gateway/fake-service.ts';
import { listenerTls, secured, startTlsServer } from './tls-port.ts';

interface NamedPort {
  readonly port: number;
  readonly ca: string;
  readonly client: CertificateFiles;
  /** The names of all calls so far. */
  readonly names: (string | undefined)[];
}

async function namedPort(t: ExecutionContext, asksForCertificates: boolean): Promise<NamedPort> {
  const ca = await certificates(t);
  const service = fakeService();
  const names: (string | undefined)[] = [];
  const range = service.range.bind(service);
  service.range = (message, call: Call) => {
    names.push(call.certificateName);
    return range(message, call);
  };
  const trust = asksForCertificates ? { trustedCaFile: ca.cert } : {};
  const { port } = await startTlsServer(t, listenerTls(await ca.issue('server'), trust), silentLogger, { service });
  return { port, ca: ca.cert, client: await ca.issue('alice'), names };
}

async function callByGrpc({ port, ca, client }: NamedPort): Promise<void> {
  const tls = readClientTls({ cacert: ca, cert: client.cert, key: client.key, insecureSkipTlsVerify: false });
  const endpoints = `https://127.0.0.1:${port}`;
  const grpc = networkClient({ endpoints, tls, clock: realClock, random: systemRandom, log: silentLogger });
  await grpc.range(RangeRequest.create({ key: Buffer.from('a') }), outgoingCall({ timeoutMs: 10_000, peer: '' }));
  await grpc.close();
}

function callByJson({ port, ca, client }: NamedPort): Promise<void> {
  const files = { ca: readFileSync(ca), cert: readFileSync(client.cert), key: readFileSync(client.key) };
  return new Promise((resolve, reject) => {
    const call = request({ host: '127.0.0.1', port, path: '/v3/kv/range', method: 'POST', agent: false, ...files });
    call.on('response', (response) => response.resume().on('end', resolve)).on('error', reject);
    call.end('{"key":"YQ=="}');
  });
}

withOpenssl('a call has the name in its client’s certificate, over gRPC and JSON', async (t) => {
  const port = await namedPort(t, true);
  await callByGrpc(port);
  await callByJson(port);
  t.deepEqual(port.names, ['alice', 'alice']);
});

withOpenssl('a certificate that the server did not ask for names nobody', async (t) => {
  const port = await namedPort(t, false);
  await callByGrpc(port);
  await callByJson(port);
  t.deepEqual(port.names, [undefined, undefined]);
});

withOpenssl('a resumed session keeps the name', async (t) => {
  const { port, ca, client, names } = await namedPort(t, true);
  const files = { ca: readFileSync(ca), cert: readFileSync(client.cert), key: readFileSync(client.key) };
  const body = '{"key":"YQ=="}';
  const ask = (socket: TLSSocket): void => {
    socket.write(`POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  };
  const first = await secured(t, port, files);
  let session: Buffer | undefined;
  first.on('session', (ticket) => {
    session = ticket;
  });
  ask(first);
  await eventually('a session ticket', () => session !== undefined && names.length === 1);
  const second = await secured(t, port, { ...files, session });
  t.true(second.isSessionReused());
  ask(second);
  await eventually('its call', () => names.length === 2);
  t.deepEqual(names, ['alice', 'alice']);
});

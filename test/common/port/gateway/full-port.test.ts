// A port whose connections are all taken, none of them with a request, still serves new clients.
// Tests each way to keep a connection open without a request, combined with each kind of long call
// that must survive.

import { connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import test from 'ava';
import { WebSocket } from 'ws';
import { methods } from '../../../../common/wire/api/generated/service.ts';
import { clientPreface, encodeFrame, encodeSettings, FrameType } from '../../../../common/wire/http2/frame.ts';
import { makeField } from '../../../../common/wire/http2/header-field.ts';
import { encodeStateless } from '../../../../common/wire/http2/hpack-encoder.ts';
import { certificates } from '../../../harness/certificates.ts';
import { eventually } from '../../../harness/eventually.ts';
import { withOpenssl } from '../../../harness/tools.ts';
import { listenerTls, startTlsServer } from '../../tls/tls-port.ts';
import { base64, rawConnection, startServer } from './gateway-server.ts';

/** One address may use half of them. */
const connectionsMax = 12;

const hello = Buffer.concat([clientPreface, encodeSettings([])]);
const callHead = encodeStateless([
  makeField(':method', 'POST'),
  makeField(':scheme', 'http'),
  makeField(':path', methods.range.path),
  makeField(':authority', 'x'),
  makeField('content-type', 'application/grpc'),
]);
const endHeaders = 4;

const idlers: readonly [what: string, bytes: string | Buffer][] = [
  ['say nothing', ''],
  ['stop in the HTTP/2 preface', 'PRI * HTTP/2'],
  ['drip headers', 'POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nX-a: '],
  ['drip a body', 'POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n{'],
  ['shake hands over HTTP/2 and say nothing more', hello],
  ['stop in a header block', Buffer.concat([hello, encodeFrame(FrameType.HEADERS, 0, 1, callHead)])],
  [
    'begin a call and never send its request',
    Buffer.concat([hello, encodeFrame(FrameType.HEADERS, endHeaders, 1, callHead)]),
  ],
];

for (const [what, bytes] of idlers) {
  test(`connections that ${what} are closed to make room`, async (t) => {
    const server = await startServer(t, { connectionsMax });
    const idle = await Promise.all(Array.from({ length: connectionsMax }, () => rawConnection(t, server.port)));
    for (const { send } of idle) if (bytes.length > 0) send(bytes);
    for (let count = 0; count < connectionsMax; count++) {
      const response = await fetch(`${server.url}/health`, { headers: { connection: 'close' } });
      t.is(response.status, 200);
      await response.text();
    }
    t.true(server.served.connections <= connectionsMax);
  });
}

test('watches of every kind survive a flood of silent connections', async (t) => {
  const server = await startServer(t, { connectionsMax });
  const watch = `{"create_request":{"key":"${base64('k')}"}}`;
  const overHttp = await rawConnection(t, server.port);
  overHttp.send(`POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: ${watch.length}\r\n\r\n${watch}`);
  const webSocket = new WebSocket(`ws://127.0.0.1:${server.port}/v3/watch`);
  t.teardown(() => webSocket.close());
  webSocket.on('open', () => webSocket.send(watch));
  const grpc = connect(server.url);
  grpc.on('error', () => {});
  t.teardown(() => grpc.destroy());
  grpc.request({ ':method': 'POST', ':path': methods.watch.path, 'content-type': 'application/grpc' });
  await eventually('three streams', () => server.service.streams === 3);
  for (let count = 0; count < 3 * connectionsMax; count++) await rawConnection(t, server.port);
  t.is((await fetch(`${server.url}/health`)).status, 200);
  t.is(server.service.streams, 3);
  t.false(overHttp.closed() || grpc.destroyed);
});

withOpenssl('half TLS handshakes make room, and an established connection stays', async (t) => {
  const ca = await certificates(t);
  const server = await startTlsServer(t, listenerTls(await ca.issue('server')), undefined, { connectionsMax });
  const client = (): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const session = connect(`https://127.0.0.1:${server.port}`, { rejectUnauthorized: false });
      t.teardown(() => session.destroy());
      session.on('error', reject);
      const request = session.request({ ':path': '/health' });
      request.on('response', (headers) => resolve(headers[':status']));
      request.resume();
    });
  for (let count = 0; count < 3; count++) {
    for (let each = 0; each < connectionsMax; each++) {
      const half = connectTcp(server.port, '127.0.0.1');
      half.on('error', () => {});
      t.teardown(() => half.destroy());
      half.write(Buffer.from('1603010200010001fc0303', 'hex'));
    }
    t.is(await client(), 200);
  }
});

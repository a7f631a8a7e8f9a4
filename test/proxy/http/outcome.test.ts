// One failure, seen by a client of each protocol.

import { connect as connectHttp2 } from 'node:http2';
import test from 'ava';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { exchangeBytes, startPort, web } from './port.ts';

const traceId = 'a'.repeat(32);
const traceparent = `00-${traceId}-${'b'.repeat(16)}-01`;
const path = '/a.B/C?token=secret';

async function overHttp2(t, url, host, fields) {
  const session = connectHttp2(url);
  t.teardown(() => session.destroy());
  const stream = session.request({ ':method': 'POST', ':authority': host, ':path': path, traceparent, ...fields });
  const [headers] = await nextEvent(stream.end(), 'response');
  return decodeURIComponent(headers['grpc-message'] ?? '') + (await stream.toArray()).join('');
}

for (const [host, status, grpcStatus, text] of [
  [web, 502, '14', /rollcall: cannot reach any instance of web: .*ECONNREFUSED/],
  ['db.service.rollcall.internal', 503, '14', /rollcall: there is no service db/],
  ['example.com', 403, '7', /rollcall: example.com is not the name of a service/],
]) {
  test(`all protocols get the same refusal ${status}, and the same line in the log`, async (t) => {
    const { lines, port, serve, url } = await startPort(t);
    serve(...(await freePorts(1)));
    const fields = `Host: ${host}\r\ntraceparent: ${traceparent}\r\nConnection: close\r\n\r\n`;
    const answers = [
      await exchangeBytes(port, `POST ${path} HTTP/1.1\r\n${fields}`),
      await exchangeBytes(port, `CONNECT ${host}:80 HTTP/1.1\r\n${fields}`),
      await overHttp2(t, url, host, {}),
      await overHttp2(t, url, host, { 'content-type': 'application/grpc', te: 'trailers' }),
    ];
    for (const answer of answers) t.regex(answer, text);
    t.deepEqual(
      lines.map((line) => [line.status, line.traceId]),
      [status, status, status, grpcStatus].map((each) => [each, traceId]),
    );
    t.is(new Set(lines.map(({ problem }) => problem)).size, 1);
    t.notRegex(JSON.stringify(lines), /secret/);
  });
}

// An HTTP server with TLS, and one that accepts both.

import { readFileSync } from 'node:fs';
import { createServer, get as getPlain } from 'node:http';
import { get as getSecure, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import type { ExecutionContext } from 'ava';
import { silentLogger } from '../../../../common/log.ts';
import { bind } from '../../../../common/port/listener/bind.ts';
import { httpPort } from '../../../../common/port/listener/http-port.ts';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import { readServerTls } from '../../../../common/tls/server-tls.ts';
import { certificates } from '../../../harness/certificates.ts';
import { eventually } from '../../../harness/eventually.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { withOpenssl } from '../../../harness/tools.ts';
import { listenerTls } from '../../tls/tls-port.ts';

async function start(t: ExecutionContext, alsoPlain: boolean) {
  const ca = await certificates(t);
  const tls = readServerTls(listenerTls(await ca.issue('server')));
  const http = createServer((request, response) => response.end(request.url));
  const port = httpPort(http, { tls, alsoPlain, clock: realClock, log: silentLogger });
  const address = await bind(port.listener, { host: '127.0.0.1', port: 0 });
  const close = async (): Promise<void> => {
    const closed = port.close();
    http.closeAllConnections();
    await closed;
  };
  return { port: address.port, ca: readFileSync(ca.cert), close };
}

function answer(get: typeof getPlain | typeof getSecure, options: RequestOptions): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = get({ host: '127.0.0.1', path: '/x', agent: false, ...options }, (response) => {
      response.once('data', (chunk) => resolve(String(chunk)));
    });
    request.on('error', reject);
  });
}

withOpenssl(
  'an HTTP server gets its connections through TLS, and closes although a handshake is unfinished',
  async (t) => {
    const { port, ca, close } = await start(t, false);
    t.is(await answer(getSecure, { port, ca }), '/x');
    await t.throwsAsync(answer(getPlain, { port }));
    const silent = connect(port, '127.0.0.1');
    silent.on('error', () => {});
    silent.resume();
    await nextEvent(silent, 'connect');
    await close();
    await eventually('the end of the silent connection', () => silent.closed);
    t.pass();
  },
);

withOpenssl('while clients change over, one port takes connections with and without TLS', async (t) => {
  const { port, ca, close } = await start(t, true);
  t.is(await answer(getSecure, { port, ca }), '/x');
  t.is(await answer(getPlain, { port }), '/x');
  const silent = connect(port, '127.0.0.1');
  silent.resume();
  await nextEvent(silent, 'connect');
  await close();
  await eventually('the end of the silent connection', () => silent.closed);
  t.pass();
});

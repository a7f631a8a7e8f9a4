import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import test, { type ExecutionContext } from 'ava';
import { proxyFor, throughProxy } from '../../../common/http/http-proxy.ts';
import { fetchText } from '../../../common/http/send-request.ts';
import { pemTls } from '../../../common/tls/client-tls.ts';
import { certificates } from '../../harness/certificates.ts';
import { forwardProxy } from '../../harness/forward-proxy.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { withOpenssl } from '../../harness/tools.ts';

const limits = { timeoutMs: 1_000, bytesMax: 1_000 };
const chosen = (url: string, env: Record<string, string>) => proxyFor(new URL(url), env)?.origin;

async function listen(t: ExecutionContext, server: ReturnType<typeof createServer>): Promise<number> {
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  return server.address().port;
}

test('the scheme chooses the variable, and lower case comes first', (t) => {
  const env = { HTTP_PROXY: 'http://a:1', HTTPS_PROXY: 'b:2' };
  t.is(chosen('http://chat.example', env), 'http://a:1');
  t.is(chosen('https://chat.example', env), 'http://b:2');
  t.is(chosen('https://chat.example', { ...env, https_proxy: 'https://c:3/' }), 'https://c:3');
  t.is(chosen('https://chat.example', { ...env, https_proxy: '' }), 'http://b:2');
  t.is(chosen('https://chat.example', { http_proxy: 'a:1' }), undefined);
  t.is(chosen('https://chat.example', { ...env, no_proxy: 'other.example', NO_PROXY: '*' }), 'http://b:2');
});

test('loopback, and what NO_PROXY names, is reached directly', (t) => {
  const cases = [
    [
      '',
      'localhost a.localhost localhost. 127.0.0.1 127.9.9.9:81 [::1] [::ffff:127.0.0.1]',
      'localhost.example a.example.',
    ],
    ['*', 'a.example 10.0.0.1 [fd00::1]', ''],
    ['A.example', 'a.example b.a.example:81 a.example.', 'ba.example example a.example.org'],
    ['.a.example, *.b.example,', 'a.example c.a.example c.b.example', 'c.example'],
    ['a.example:443 b.example:81', 'a.example b.example:81', 'a.example:81 b.example'],
    ['10.0.0.0/8,192.0.2.1,192.0.2.2:81', '10.1.2.3 192.0.2.1:81 192.0.2.2:81', '11.0.0.1 192.0.2.2 192.0.2.11'],
    ['fd00::/16,fe00::1:443,[fe00::2]:81', '[fd00::1] [fe00::1:443] [fe00::2]:81', '[fd01::1] [fe00::1] [fe00::2]'],
    ['0.1,2.1', '', '10.0.0.1 192.0.2.1'],
  ] as const;
  for (const [NO_PROXY, direct, others] of cases) {
    const hosts = `${direct} ${others}`.trim().split(' ');
    const isDirect = (host: string) => chosen(`https://${host}`, { HTTPS_PROXY: 'p:1', NO_PROXY }) === undefined;
    t.is(hosts.filter(isDirect).join(' '), direct, NO_PROXY);
  }
});

test('an invalid variable is an error that quotes nothing of it', (t) => {
  for (const HTTPS_PROXY of [
    'socks5://ann:secret@p:1',
    'http://ann:12/secret@p:1',
    'ann:sec#ret@p',
    'http://ann:1#2@p',
  ])
    t.throws(() => chosen('https://chat.example', { HTTPS_PROXY }), {
      message: 'HTTPS_PROXY is invalid: expected a URL such as http://proxy.example:3128',
    });
});

const echo: RequestListener = ({ headers, url }, response) =>
  response.end([headers.host, url, headers.authorization, headers['proxy-authorization'] && 'both'].join(' ').trim());

test('a plain request names its whole URL to the proxy, without credentials', async (t) => {
  const [{ asked, url: proxy }, port] = [await forwardProxy(t), await listen(t, createServer(echo))];
  const request = { ...limits, url: new URL(`http://bob:b@chat.example:${port}/a?b#c`), clock: new SimulatedClock() };
  const { text } = await fetchText({ ...limits, ...(await throughProxy(new URL(proxy), request)) });
  t.true(text.startsWith(`chat.example:${port} /a?b`));
  t.deepEqual(asked, [`GET http://chat.example:${port}/a?b`]);
});

withOpenssl('a tunnel hides the request from the proxy, and verifies the server', async (t) => {
  const authority = await certificates(t);
  const { cert, key } = await authority.issue('chat', { names: 'DNS:chat.example' });
  const port = await listen(t, createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, echo));
  const [{ asked, url }, tls] = [await forwardProxy(t), pemTls({ ca: readFileSync(authority.cert, 'utf8') })];
  const send = async (host: string, proxy = url) => {
    const request = { ...limits, tls, clock: new SimulatedClock(), headers: { authorization: 'own' } };
    const sent = await throughProxy(new URL(proxy), { ...request, url: new URL(`https://${host}:${port}/token`) });
    return (await fetchText({ ...limits, ...sent })).text;
  };

  t.is(await send('chat.example'), `chat.example:${port} /token own`);
  t.deepEqual(asked, [`CONNECT chat.example:${port}`]);
  for (const host of ['other.example', '127.0.0.1']) await t.throwsAsync(send(host), { message: /altnames/ });
  await t.throwsAsync(send('chat.example', url.replace('ann', 'eve')), {
    message: `the proxy ${new URL(url).host} refused a connection to chat.example:${port}: 407`,
  });
});

test('a silent proxy is named at the deadline, and its connection is closed', async (t) => {
  const [server, clock] = [createServer(), new SimulatedClock()];
  const proxy = new URL(`http://ann:secret@127.0.0.1:${await listen(t, server)}`);
  const arrived = new Promise((resolve) => server.once('connect', (_, socket) => resolve(socket.resume())));
  const sent = throughProxy(proxy, { ...limits, url: new URL('https://chat.example'), clock });
  const socket = await arrived;
  const ended = nextEvent(socket, 'end');
  clock.advance(1_000);
  await t.throwsAsync(sent, { message: `the proxy ${proxy.host} has failed: no answer within 1s` });
  await ended;
  socket.destroy();
});

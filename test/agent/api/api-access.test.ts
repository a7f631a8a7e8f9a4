import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import test from 'ava';
import { ApiAccess } from '../../../agent/requests/api-access.ts';
import { AccessTokens, readTokenLines } from '../../../common/port/serve/access-tokens.ts';

const writer = 'a-token-that-writes';
const reader = 'a-token-that-reads';
const tokens = { current: new AccessTokens(readTokenLines(`write ${writer}\nread ${reader}`)) };

interface Asked {
  readonly right?: 'read' | 'write';
  readonly headers?: IncomingHttpHeaders;
  readonly from?: string | undefined;
}

function ask(access: ApiAccess, { right = 'write', headers = {}, from }: Asked): string | undefined {
  return access.refusal(right, { headers, socket: { remoteAddress: from } } as unknown as IncomingMessage);
}

test('without tokens, only programs on the same host may use the API', (t) => {
  const access = new ApiAccess({ tokens: { current: undefined }, isOpenPort: true });
  for (const from of ['127.0.0.1', '127.8.0.1', '::1', '::ffff:127.0.0.1']) t.is(ask(access, { from }), undefined);
  for (const from of ['10.0.0.7', '::ffff:10.0.0.7', 'fe80::1', undefined]) {
    t.regex(ask(access, { from }) ?? '', /^Permission denied: .*rollcall token create/, from);
    t.regex(ask(access, { from, right: 'read', headers: { 'x-consul-token': writer } }) ?? '', /^Permission denied/);
  }
  const local = new ApiAccess({ tokens: { current: undefined }, isOpenPort: false });
  t.is(ask(local, { from: undefined }), undefined, 'a Unix socket, or a client that has already gone');
});

test('a client of a reverse proxy on this host is not local', (t) => {
  const forwarded = (place: string) => [
    { 'x-forwarded-for': place },
    { 'x-forwarded-for': `127.0.0.1, ${place}` },
    { 'x-real-ip': place },
    { forwarded: `for=127.0.0.1, proto=https;For="${place}"` },
  ];
  for (const isOpenPort of [true, false]) {
    const access = new ApiAccess({ tokens: { current: undefined }, isOpenPort });
    for (const headers of ['10.0.0.7', '[2001:db8::7]:4711', 'unknown'].flatMap(forwarded))
      t.regex(ask(access, { from: '127.0.0.1', headers }) ?? '', /^Permission denied: .*reverse proxy/);
    for (const headers of ['127.0.0.1', '127.0.0.1:4711', '::1', '[::1]:4711'].flatMap(forwarded))
      t.is(ask(access, { from: '127.0.0.1', headers }), undefined);
  }
  const access = new ApiAccess({ tokens: { current: undefined }, isOpenPort: false });
  const refusal = (url: string, socket = {}) =>
    access.refusal('read', { url, socket, headers: forwarded('10.0.0.7')[0] } as IncomingMessage);
  t.is(refusal('/v1/query/web/execute?near=_ip'), undefined, 'the header is an argument here');
  t.truthy(refusal('/v1/kv/secret?near=_ip'));
  t.is(refusal('/v1/kv/secret', { authorized: true }), undefined, 'the proxy has a certificate');
  const headers = { ...forwarded('10.0.0.7')[0], 'x-consul-token': writer };
  t.is(ask(new ApiAccess({ tokens, isOpenPort: false }), { from: '127.0.0.1', headers }), undefined);
});

test('with tokens, every request needs one, from this host as well', (t) => {
  const access = new ApiAccess({ tokens, isOpenPort: false });
  const from = '127.0.0.1';
  t.regex(ask(access, { from }) ?? '', /^Permission denied: the request has no token/);
  t.regex(ask(access, { from, headers: { 'x-consul-token': `${writer}x` } }) ?? '', /^ACL not found/);
  t.is(ask(access, { from, headers: { 'x-consul-token': writer } }), undefined);
  t.is(ask(access, { from, headers: { authorization: `bearer  ${writer}` } }), undefined);
  t.regex(ask(access, { from, headers: { authorization: `Basic ${writer}` } }) ?? '', /^Permission denied/);
  t.is(ask(access, { from, headers: { 'x-consul-token': '', authorization: `Bearer ${writer}` } }), undefined);
});

test('a token that may only read cannot change anything', (t) => {
  const access = new ApiAccess({ tokens, isOpenPort: true });
  const headers = { 'x-consul-token': reader };
  t.is(ask(access, { right: 'read', headers }), undefined);
  t.is(ask(access, { right: 'write', headers }), 'Permission denied: this token may only read');
});

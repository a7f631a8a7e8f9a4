import test from 'ava';
import { parseEndpoints } from '../../../../common/client/endpoints/endpoint-address.ts';
import { UsageError } from '../../../../common/runtime/role.ts';

test('endpoints are read with or without scheme, in one string or in several', (t) => {
  const urls = parseEndpoints(['http://10.0.0.1:2379, 10.0.0.2:2379', 'http://[::1]:2379/']).map(({ url }) => url);
  t.deepEqual(urls, ['http://10.0.0.1:2379', 'http://10.0.0.2:2379', 'http://[::1]:2379']);
});

test('the same endpoint given twice counts once', (t) => {
  t.is(parseEndpoints('http://127.0.0.1:2379,127.0.0.1:2379').length, 1);
});

test('an IPv6 endpoint has brackets in the authority, but not in the host', (t) => {
  const [address] = parseEndpoints('http://[fe80::1]:2379');
  t.is(address!.host, 'fe80::1');
  t.is(address!.authority, '[fe80::1]:2379');
});

test('https and http are distinguished, and the caller decides about endpoints without a scheme', (t) => {
  const [bare, plain, secure] = parseEndpoints('a:1,http://a:1,HTTPS://a:1', 'https').map(({ url }) => url);
  t.deepEqual([bare, plain, secure], ['https://a:1', 'http://a:1', undefined]);
  t.deepEqual(parseEndpoints('https://a:1')[0]!.scheme, 'https');
});

test('a Unix socket is an endpoint whose host is called localhost', (t) => {
  const [plain, secure] = parseEndpoints('unix:etcd.sock,unixs:///run/etcd.sock');
  t.like(plain, { scheme: 'http', path: 'etcd.sock', url: 'unix://etcd.sock', authority: 'localhost' });
  t.like(secure, { scheme: 'https', path: '/run/etcd.sock', url: 'unixs:///run/etcd.sock' });
});

const bad: readonly (readonly [string, RegExp])[] = [
  ['', /the list is empty/],
  [' , ', /the list is empty/],
  ['unix://', /expected the path of a socket/],
  ['ftp://h:1', /the scheme "ftp" is not supported/],
  ['http://127.0.0.1', /expected host:port/],
  ['http://127.0.0.1:0', /expected host:port/],
  ['http://127.0.0.1:70000', /expected host:port/],
  ['http://:2379', /expected host:port/],
  ['http://h:2379/v3', /a path is not allowed/],
  ['::1:2379', /expected host:port/],
];
for (const [text, message] of bad) {
  test(`an invalid endpoint list is a usage error that says what is wrong: "${text}"`, (t) => {
    t.throws(() => parseEndpoints(text), { instanceOf: UsageError, message });
  });
}

test('more endpoints than any cluster has are refused', (t) => {
  const list = Array.from({ length: 65 }, (_, index) => `h${index}:2379`);
  t.throws(() => parseEndpoints(list), { instanceOf: UsageError, message: /65 entries/ });
});

test('the password of an endpoint that is refused is not quoted', (t) => {
  for (const text of ['http://app:hunter2@db:2379', 'app:hunter2@db:2379', 'http://app:hun/ter2@db:2379']) {
    t.notRegex(t.throws(() => parseEndpoints(text)).message, /hun|ter2/);
  }
});

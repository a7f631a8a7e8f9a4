import test from 'ava';
import { parseEndpoints } from '../../../../common/client/endpoints/endpoint-address.ts';
import { memberEndpoints } from '../../../../common/client/endpoints/member-endpoints.ts';

/** The URLs that a client with these endpoints learns from members that advertise these lists. */
function learned(configured: string, ...members: readonly (readonly string[])[]): readonly string[] {
  const list = members.map((clientUrls) => ({ clientUrls: [...clientUrls] }));
  return memberEndpoints(list, parseEndpoints(configured)).map(({ url }) => url);
}

test('every member gives its client URLs, the first of each before further ones', (t) => {
  const urls = learned(
    'http://10.0.0.1:2379',
    ['http://10.0.0.1:2379', 'http://192.168.0.1:2379'],
    ['http://core-2:2379'],
  );
  t.deepEqual(urls, ['http://10.0.0.1:2379', 'http://core-2:2379', 'http://192.168.0.1:2379']);
});

test('a member that has not started yet gives none', (t) => {
  t.deepEqual(learned('http://10.0.0.1:2379', [], ['http://10.0.0.2:2379']), ['http://10.0.0.2:2379']);
});

test('addresses that do not work from another host are omitted', (t) => {
  const useless = [
    'http://localhost:2379',
    'http://127.0.0.1:2379',
    'http://[::1]:2379',
    'http://0.0.0.0:2379',
    'http://[::]:2379',
    'unix:///run/etcd.sock',
    'unix://localhost:1',
    'http://10.0.0.2:2379/path',
    'nonsense',
    '',
  ];
  t.deepEqual(learned('http://10.0.0.1:2379', ...useless.map((url) => [url])), []);
});

test('a client that reaches the cluster on its own host takes loopback addresses as well', (t) => {
  t.deepEqual(learned('http://localhost:2379', ['http://127.0.0.1:2381'], ['http://0.0.0.0:2382']), [
    'http://127.0.0.1:2381',
  ]);
});

test('a client that uses only TLS never gets a plaintext endpoint', (t) => {
  const members = [['http://10.0.0.1:2379'], ['https://10.0.0.2:2379']];
  t.deepEqual(learned('https://10.0.0.2:2379', ...members), ['https://10.0.0.2:2379']);
  t.is(learned('https://10.0.0.2:2379,http://10.0.0.1:2379', ...members).length, 2);
});

test('a member list longer than any cluster has gives sixteen endpoints', (t) => {
  const members = Array.from({ length: 1_000 }, (_, i) => [`http://10.0.0.1:${i + 1}`]);
  t.is(learned('http://10.0.0.1:2379', ...members).length, 16);
});

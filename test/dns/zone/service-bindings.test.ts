import test from 'ava';
import { TestZone } from '../harness/zone-view.ts';

const hex = (text: string) => Buffer.from(text).toString('hex');

function bindingsOf(fields: object, type: string, hosts = {}) {
  const registry = { '/rollcall/services/web/w': { address: '10.0.0.5', port: 8443, ...fields } };
  return new TestZone({ registry, hosts }).ask('web.service', type).answer.map((line) => line.split(`${type} `)[1]);
}

test('a record has the port, the protocols and the addresses of an instance', (t) => {
  const target = 'w.web.instance.rollcall.internal.';
  t.deepEqual(bindingsOf({ protocol: 'https' }, 'HTTPS'), [`2 ${target} 1=08${hex('http/1.1')} 3=20fb 4=0a000005`]);
  t.deepEqual(bindingsOf({ protocol: 'grpc' }, 'SVCB'), [`2 ${target} 1=02${hex('h2')} 3=20fb 4=0a000005`]);
  t.deepEqual(bindingsOf({ priority: 7 }, 'SVCB'), [`8 ${target} 3=20fb 4=0a000005`]);
  t.deepEqual(bindingsOf({ address: 'fd00::5' }, 'SVCB'), [`2 ${target} 3=20fb 6=fd00${'0'.repeat(27)}5`]);
});

test('the metadata alpn overrides the protocol, and says if HTTP/1.1 is missing', (t) => {
  const parameters = (alpn: string) => bindingsOf({ meta: { alpn } }, 'HTTPS')[0]?.split(' ').slice(2, -2);
  t.deepEqual(parameters('h2,http/1.1'), [`1=02${hex('h2')}08${hex('http/1.1')}`]);
  t.deepEqual(parameters(' h2, h2,,'), [`1=02${hex('h2')}`, '2=']);
  t.deepEqual(parameters('x'.repeat(256)), []);
});

test('an instance without TLS has no HTTPS record, and one without a port has neither', (t) => {
  t.deepEqual(bindingsOf({ protocol: 'http' }, 'HTTPS'), []);
  t.is(bindingsOf({ protocol: 'http' }, 'SVCB').length, 1);
  t.deepEqual(bindingsOf({ port: 0, protocol: 'https' }, 'SVCB'), []);
});

test('a host name with dots is the target, with its addresses as hints', (t) => {
  const hosts = { 'db.example.com': ['192.0.2.1', 'fd00::1', '192.0.2.2'] };
  const [record] = bindingsOf({ address: 'db.example.com' }, 'SVCB', hosts);
  t.is(record, `2 db.example.com. 3=20fb 4=c0000201c0000202 6=fd00${'0'.repeat(27)}1`);
});

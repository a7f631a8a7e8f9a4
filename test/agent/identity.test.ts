import { hostname } from 'node:os';
import test from 'ava';
import { resolveIdentity } from '../../agent/identity.ts';
import { UsageError } from '../../common/runtime/role.ts';

test('what is given is taken, IPv6 without brackets and host names included', (t) => {
  for (const address of ['10.0.0.5', '::1', 'web.example', 'localhost']) {
    t.deepEqual(resolveIdentity({ node: 'host-a', address }, '--advertise'), { node: 'host-a', address });
  }
});

test('the default name is the first host label; the default address is found later', (t) => {
  const { node, address } = resolveIdentity({ node: '', address: '' }, '--advertise');
  t.is(address, undefined);
  t.true(hostname().toLowerCase().startsWith(node.split('-')[0]!), `${hostname()} ${node}`);
});

for (const [given, message] of [
  [{ node: 'a~b', address: '' }, /^--node: name "a~b" cannot be a DNS label .*; use "a-b" instead$/],
  [{ node: 'a.b/c', address: '' }, /^--node: name "a\.b\/c" must be DNS labels joined by dots: a part "b\/c" cannot/],
  [{ node: 'a.b.', address: '' }, /^--node: name "a\.b\." must be DNS labels joined by dots: a part is empty$/],
  [{ node: `${'a.'.repeat(115)}a`, address: '' }, /is longer than 230 characters$/],
  [{ node: '', address: '300.1.1.1' }, /^--address: "300\.1\.1\.1" is neither an IP address nor a host name$/],
  [{ node: '', address: '::' }, /^--address: "::" means all interfaces, so no client can connect to it$/],
] as const) {
  test(`refused: ${JSON.stringify(given)}`, (t) => {
    t.throws(() => resolveIdentity(given, '--address'), { instanceOf: UsageError, message });
  });
}

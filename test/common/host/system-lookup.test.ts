import { lookup } from 'node:dns';
import { connect, createServer } from 'node:net';
import test from 'ava';
import { systemAddresses, systemLookup } from '../../../common/host/system-lookup.ts';
import { bind } from '../../../common/port/listener/bind.ts';

test('localhost leads to this host, as an address to listen on and to connect to', async (t) => {
  t.regex((await systemAddresses('localhost'))[0]!.address, /^(127\.0\.0\.1|::1)$/);
  const server = createServer((socket) => socket.end('hello'));
  const { port } = await bind(server, { host: 'localhost', port: 0 });
  const socket = connect({ host: 'localhost', port, lookup: systemLookup });
  let heard = '';
  for await (const chunk of socket) heard += String(chunk);
  t.is(heard, 'hello');
  await new Promise((resolve) => server.close(resolve));
});

test('other names have the answer of the system', async (t) => {
  const expected = await new Promise((resolve) => {
    lookup('no-such-host.invalid', (error) => resolve(error?.code));
  });
  await t.throwsAsync(systemAddresses('no-such-host.invalid'), { code: String(expected) });
});

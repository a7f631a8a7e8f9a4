import test from 'ava';
import { listenerProblems } from '../../agent/publish/listener-watch.ts';

function problems(address: string, ...bound: readonly string[]): string[] {
  const sockets = bound.map((it) => ({ address: it, port: 5432, isUdp: false, user: 0 }));
  const others = [
    { address: '0.0.0.0', port: 5432, isUdp: true, user: 0 },
    { address: '0.0.0.0', port: 80, isUdp: false, user: 0 },
  ];
  return listenerProblems([{ id: 'db', address, port: 5432, isUdp: false }], [...sockets, ...others]);
}

test('an instance is named if none of its sockets takes the registered address', (t) => {
  t.deepEqual(problems('10.8.0.4', '127.0.0.1', '10.0.0.4'), [
    'db listens only on 127.0.0.1:5432 and 10.0.0.4:5432, but clients connect to 10.8.0.4:5432',
  ]);
  t.deepEqual(problems('fd08::4', '0.0.0.0'), [
    'db listens only on 0.0.0.0:5432, but clients connect to [fd08::4]:5432',
  ]);
});

test('a socket at the address or at all addresses is fine, and so is a port without a socket', (t) => {
  for (const bound of ['10.8.0.4', '0.0.0.0', '::', '::ffff:10.8.0.4'])
    t.deepEqual(problems('10.8.0.4', '127.0.0.1', bound), [], bound);
  t.deepEqual(problems('10.8.0.4'), []);
});

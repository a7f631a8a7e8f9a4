import test from 'ava';
import { PortOwners } from '../../../network/intentions/port-owners.ts';

const ofRoot = (port, socket) => ({ address: '0.0.0.0', port, user: 0, isUdp: false, socket });

function arrange(user) {
  const asked = [];
  const owners = new PortOwners(async ({ port }) => {
    asked.push(port);
    return user;
  });
  let known = [];
  const look = async (listeners, doubted = []) => {
    known = owners.complete(listeners, known, new Set(doubted));
    await new Promise(setImmediate);
    return known.map(({ server }) => server);
  };
  return { asked, look };
}

test('a socket of root gets one connection, if its port is low or a user was refused there', async (t) => {
  const { asked, look } = arrange(undefined);
  const listeners = [ofRoot(80, 1), ofRoot(3306, 2), { ...ofRoot(443), user: 33 }];
  for (const _ of [1, 2]) await look(listeners);
  t.deepEqual(asked, [80]);
  for (const _ of [1, 2]) await look(listeners, [3306]);
  t.deepEqual(asked, [80, 3306]);
});

test('the user who served a port passes through a restart of the server', async (t) => {
  const { asked, look } = arrange(33);
  await look([ofRoot(8080, 1)], [8080]);
  t.deepEqual(await look([ofRoot(8080, 1)]), [33]);
  t.deepEqual(await look([ofRoot(8080, 2)]), [33]);
  t.deepEqual(asked, [8080, 8080]);
});

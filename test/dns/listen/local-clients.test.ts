import test from 'ava';
import { LocalClients } from '../../../dns/listen/local-clients.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('a client is local by a loopback address or one of the machine, however it is written', async (t) => {
  const clock = new SimulatedClock();
  let addresses = ['127.0.0.1', '192.0.2.1', 'fe80::1', 'fd00::1'];
  const clients = new LocalClients(clock, () => addresses);
  const local = ['127.0.0.1', '127.9.9.9', '::1', '::ffff:127.0.0.1', '::ffff:192.0.2.1', '192.0.2.1', 'fe80::1%eth0'];
  for (const address of local) t.true(clients.has(address), address);
  for (const address of ['192.0.2.2', '::ffff:192.0.2.2', 'fd00::2', '']) t.false(clients.has(address), address);
  addresses = ['192.0.2.2'];
  await clock.runFor(6_000);
  t.true(clients.has('192.0.2.2'));
  t.false(clients.has('192.0.2.1'));
});

import test from 'ava';
import { loadOptions } from '../../../common/config/load-options.ts';
import { parseNetwork } from '../../../common/host/network.ts';
import { options, readSettings } from '../../../dns/options.ts';
import { isInNetworks } from '../../../dns/recursion/client-networks.ts';

const isIn = (client: string, ...networks: readonly string[]) =>
  isInNetworks(
    client,
    networks.map((text) => parseNetwork(text)!),
  );

test('a network has all addresses that begin with the same bits', (t) => {
  t.true(isIn('172.31.255.255', '172.16.0.0/12'));
  t.false(isIn('172.32.0.0', '172.16.0.0/12'));
  t.true(isIn('192.0.2.1', '192.0.2.1'));
  t.false(isIn('192.0.2.2', '10.0.0.0/8', '192.0.2.1'));
  t.true(isIn('192.0.2.3', '192.0.2.2/31'));
  t.false(isIn('192.0.2.4', '192.0.2.2/31'));
  t.true(isIn('8.8.8.8', '0.0.0.0/0'));
  t.false(isIn('fd00::1', '0.0.0.0/0'));
  t.true(isIn('::ffff:10.1.2.3', '10.0.0.0/8'));
  t.true(isIn('fe80::1%eth0', 'fe80::/10'));
  t.false(isIn('', '0.0.0.0/0', '::/0'));
});

test('anything else is not a network', (t) => {
  for (const text of ['10.0.0.0/33', '10.0.0.0/', '10.0.0.0/8/8', '10.0.0', 'lan', 'fd00::/129', '10.0.0.0/-1']) {
    t.is(parseNetwork(text), undefined, text);
  }
});

test('by default, clients in private networks may use the recursors, and no others', (t) => {
  const { recursorClients } = readSettings(loadOptions(options, { argv: [], env: {}, prefixes: ['X_'] }).values);
  for (const client of ['127.0.0.1', '10.1.2.3', '172.16.1.198', '192.168.0.1', '100.64.0.1', '::1', 'fd12::1']) {
    t.true(isInNetworks(client, recursorClients), client);
  }
  for (const client of ['8.8.8.8', '172.15.0.1', '100.128.0.1', '2001:db8::1', '::2']) {
    t.false(isInNetworks(client, recursorClients), client);
  }
});

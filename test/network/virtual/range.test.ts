import test from 'ava';
import { parseRange, type VirtualRange } from '../../../network/virtual/range.ts';

test('a range keeps its first and last address for the proxy, and knows every spelling of the others', (t) => {
  const range = parseRange('198.18.0.0/16') as VirtualRange;
  t.like(range, { testAddress: '198.18.0.0', gateway: '198.18.255.255' });
  const addresses = [
    '198.18.3.4',
    '::ffff:198.18.3.4',
    '::ffff:c612:304',
    '198.19.0.0',
    '198.17.255.255',
    '::1',
    'db',
    '',
  ];
  t.deepEqual(
    addresses.map((address) => range.has(address)),
    [true, true, true, false, false, false, false, false],
  );
  t.is(String(parseRange('240.0.0.0/8')), '240.0.0.0/8');
});

test('a range that cannot work is refused with the cause', (t) => {
  for (const [text, cause] of Object.entries({
    '127.77.0.0/16': /loopback/,
    '0.1.0.0/16': /this machine/,
    '169.0.0.0/8': /link-local/,
    '239.1.0.0/16': /multicast/,
    '255.255.0.0/16': /broadcast/,
    '0.0.0.0/0': /from \/8 to \/30/,
    '10.0.0.0/31': /from \/8 to \/30/,
    '198.18.0.1/16': /did you mean 198.18.0.0\/16/,
    '198.18.0.0': /not an IPv4 range/,
    '198.18.0.0/33': /not an IPv4 range/,
    'fd00::/64': /not an IPv4 range/,
  })) {
    t.regex(String(parseRange(text)), cause);
  }
});

import test from 'ava';
import { loadOptions } from '../../common/config/load-options.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { ownNameServerAddresses } from '../../dns/name-server.ts';
import { options, readSettings, refuseOwnAddress } from '../../dns/options.ts';

function settings(...argv: readonly string[]) {
  return readSettings(loadOptions(options, { argv, env: {}, prefixes: ['X_'] }).values);
}

test('the defaults are those that people rely on', (t) => {
  const { listen, zone, layouts, bootstrap } = settings();
  t.deepEqual(listen, [{ host: '127.0.0.1', port: 8600 }]);
  t.like(zone, {
    domain: 'rollcall.internal',
    ttlSeconds: 5,
    negativeTtlSeconds: 1,
  });
  t.deepEqual(
    layouts.map(({ name, prefix }) => [name, prefix]),
    [['rollcall', '/rollcall/']],
  );
  t.deepEqual(bootstrap, []);
});

test('several addresses, both families, every interface', (t) => {
  const { listen } = settings('--listen', '127.0.0.1:53,[::1]:53,:5353,localhost:54');
  t.deepEqual(listen, [
    { host: '127.0.0.1', port: 53 },
    { host: '::1', port: 53 },
    { host: '', port: 5353 },
    { host: '127.0.0.1', port: 54 },
  ]);
  t.deepEqual(settings('--advertise', '192.0.2.1').zone.nameServerAddresses, ['192.0.2.1']);
});

test('recursors have the port of DNS unless they name another one', (t) => {
  t.deepEqual(settings('--recursor', '10.0.0.2,fd00::2,10.0.0.3:5353', '--recursor', '[fd00::3]:54').recursors, [
    { host: '10.0.0.2', port: 53 },
    { host: 'fd00::2', port: 53 },
    { host: '10.0.0.3', port: 5353 },
    { host: 'fd00::3', port: 54 },
  ]);
});

test('a recursor that is this process is refused, whatever its address is called', (t) => {
  const check = (listen: string, recursor: string) =>
    refuseOwnAddress(settings('--listen', listen, '--recursor', recursor), ['127.0.0.1', '::1', '10.0.0.5', 'fd00::5']);
  for (const [listen, recursor] of [
    ['127.0.0.1:53', '127.0.0.1'],
    [':53', '10.0.0.5'],
    ['[::]:53', 'fd00:0::5'],
    ['0.0.0.0:53', '127.0.0.53'],
    ['[::1]:5353,127.0.0.1:53', '[::1]:5353'],
  ] as const) {
    t.throws(() => check(listen, recursor), { instanceOf: UsageError, message: /is our own address/ }, recursor);
  }
  t.notThrows(() => check('127.0.0.1:8600', '127.0.0.1'));
  t.notThrows(() => check('127.0.0.1:53', '127.0.0.53'));
  t.notThrows(() => check(':53', '10.0.0.6'));
});

const wrong: readonly (readonly [readonly string[], RegExp])[] = [
  [['--listen', 'nowhere'], /^--listen: "nowhere" is not ADDR:PORT/],
  [['--listen', 'example.com:53'], /^--listen: "example\.com" is not an IP address$/],
  [['--listen', '127.0.0.1:99999'], /^--listen: "127\.0\.0\.1:99999" is not ADDR:PORT/],
  [['--domain', 'a..b'], /^--domain "a\.\.b": label is empty$/],
  [['--domain', ''], /^--domain is empty$/],
  [['--domain', '.'], /^--domain "\.": label is empty$/],
  [['--domain', 'under score'], /^--domain "under score": label "under score" cannot/],
  [['--domain', `${'a'.repeat(60)}.${'b'.repeat(60)}`], /^--domain .* is longer than 100 octets/],
  [['--ttl', '1500ms'], /^--ttl 1\.5s is not a whole number of seconds/],
  [['--negative-ttl', '1ms'], /^--negative-ttl 1ms is not a whole number of seconds/],
  [['--advertise', 'me'], /^--advertise: "me" is not an IP address$/],
  [['--prefix', '/'], /^--prefix "\/" and --skydns-prefix "\/skydns\/" overlap$/],
  [['--bootstrap', 'n1'], /^--bootstrap: "n1" is not NAME=http:\/\/HOST:PORT/],
  [['--bootstrap', 'n1=10.0.0.1:2380'], /^--bootstrap: "n1=10\.0\.0\.1:2380" is not NAME=http/],
  [['--bootstrap', '=http://10.0.0.1:2380'], /^--bootstrap: /],
  [['--bootstrap', 'n1=http://10.0.0.1:2380/path'], /^--bootstrap: /],
  [['--bootstrap-clients', 'ftp://x'], /^--bootstrap-clients: "ftp:\/\/x" is not http/],
  [['--udp-size', '100'], /udp-size/],
  [['--recursor', 'dns.example.com'], /^--recursor: "dns\.example\.com" is not an IP address, with or without a port$/],
  [['--recursor', '10.0.0.1:0'], /^--recursor: "10\.0\.0\.1:0" is not/],
  [['--recursor', '1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1,1.1.1.1'], /has 9 addresses/],
];

for (const [argv, message] of wrong) {
  test(`refuses ${argv.join(' ').slice(0, 60)} with a message that names the flag`, (t) => {
    const all = argv[0] === '--prefix' ? [...argv, '--skydns-prefix', '/skydns'] : argv;
    t.throws(() => settings(...all), { instanceOf: UsageError, message });
  });
}

test('the name server has the addresses at which resolvers reach it', (t) => {
  const network = {
    addresses: () => ['127.0.0.1', '10.0.0.5', 'fd00::5', 'fe80::5', '172.17.0.1'],
    guestAddresses: () => ['172.17.0.1'],
  };
  const of = (listen: string, host = '') =>
    ownNameServerAddresses(settings('--listen', listen).listen, network, host).join();
  t.is(of('127.0.0.1:8600,[::1]:8600'), '127.0.0.1,::1');
  t.is(of('0.0.0.0:53'), '10.0.0.5');
  t.is(of(':53', 'host.example'), '10.0.0.5,fd00::5');
  t.is(of(':53', '192.0.2.1'), '192.0.2.1');
  t.is(of('127.0.0.1:53,10.0.0.5:53,10.88.0.1:53'), '10.0.0.5');
  t.is(of('10.0.0.5:8600,172.17.0.1:53'), '172.17.0.1');
});

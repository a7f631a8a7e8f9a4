// `virtual setup` on a real kernel, and what the firewall does with and without its rules.

import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { dial, domain, range, resolve, rollcall, VirtualWorld } from './virtual-world.ts';

const test = testUnless(missingIsolation('setpriv')).serial;
const gateway = '198.18.255.255';
const state = 'nft list ruleset; ip -o link; ip -4 -o address; ip -4 route; ls /dev/shm';
const asNobody = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'];

test('a set-up can be repeated, printed and undone, and one that is refused changes nothing', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const setup = (...flags: string[]) => machine.run([...rollcall, 'virtual', 'setup', ...flags]);
  await machine.shell(`ip link add eth0 up type bridge; ip address add 10.1.2.3/24 dev eth0
    ip route add default via 10.1.2.1; ip route add 100.64.0.0/10 via 10.1.2.1 table 52; ip route add 128.0.0.0/1 via 10.1.2.1`);
  const untouched = await machine.shell(state);
  for (const [flags, message] of Object.entries({
    '--range=127.77.0.0/16': /loopback/,
    '--range=10.1.0.0/16': /overlaps 10.1.2.0\/24 on eth0/,
    '--range=100.100.0.0/16': /overlaps 100.64.0.0\/10 on eth0/,
    [`--range=${range} --interface=eth0`]: /eth0 has the default route/,
    [`--range=${range} --interface=a";b`]: /not the name of an interface/,
    [`--range=${range} --host-user=no-such-user`]: /no user "no-s\.\.\."/,
    '--interface=docker0': /needs --range/,
  })) {
    const { code, stderr } = await setup(...flags.split(' '));
    t.not(code, 0);
    t.regex(stderr, message);
  }
  const command = [...rollcall, 'virtual', 'setup', `--range=${range}`];
  t.regex(
    (await machine.run(['env', 'PATH=/nowhere', ...command])).stderr,
    /nft is not in PATH; install the package nftables/,
  );
  t.regex((await machine.run(['setpriv', '--bounding-set=-net_admin', ...command])).stderr, /run it as root/);
  t.regex(
    (await machine.run([...rollcall, 'host', '--virtual-range=10.1.0.0/16'])).stderr,
    /overlaps 10.1.2.0\/24 on eth0/,
  );
  const script = (await setup(`--range=${range}`, '--print')).stdout;
  t.is(await machine.shell(state), untouched);

  await machine.shell(script);
  const prepared = await machine.shell(state);
  t.regex(prepared, /dnat to 198.18.255.255:986/);
  t.like(await machine.run(command, { SUDO_USER: 'nobody' }), { code: 0 });
  t.is(await machine.shell(state), prepared);
  t.like(await setup('--range=198.19.0.0/24', '--interface=br-*'), {
    code: 0,
    stderr: 'Warning: there is no interface br-* yet\n',
  });
  t.notRegex(await machine.shell(state), /198\.18\./);
  for (const _ of [1, 2]) t.like(await setup('--undo'), { code: 0 });
  t.is(await machine.shell(state), untouched);
});

testUnless(missingIsolation('dnsmasq')).serial('a range that hides the name server is taken back', async (t) => {
  const machine = await IsolatedMachine.create(t, '198.19.0.53');
  const router = await machine.attach('eth0', '10.1.2');
  await machine.shell('ip route add default via 10.1.2.2');
  await router.shell('ip address add 198.19.0.53/32 dev lo');
  const server = router.start('dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --local=/#/'.split(' '));
  await eventually('the name server', () => server.output().includes('started'));
  const setup = (block: string) => machine.run([...rollcall, 'virtual', 'setup', `--range=${block}`]);
  for (const isFirst of [true, false]) {
    if (!isFirst) t.like(await setup(range), { code: 0, stderr: '' });
    const before = await machine.shell('nft list ruleset; ip -4 route; ip -brief -4 address');
    const { code, stderr } = await setup('198.19.0.0/16');
    t.is(code, 1);
    t.regex(stderr, /other domains.* get no answer.*the earlier settings are back/);
    t.is(await machine.shell('nft list ruleset; ip -4 route; ip -brief -4 address'), before);
  }
});

test("the bridge follows the machine's later links, and gives its name no address", async (t) => {
  const machine = await IsolatedMachine.create(t);
  const { stderr } = await machine.run([...rollcall, 'virtual', 'setup', '--range=10.200.0.0/16']);
  t.regex(stderr, /gets the private address 10\.200\.255\.255, so Consul's agent/);
  await machine.shell('ip link add bond0 up type bridge; ip address add 10.1.2.3/24 dev bond0');
  t.regex(await machine.shell('hostname -I'), /^10\.1\.2\.3 /);
  t.notRegex(await machine.shell('ip address show rollcall-v -deprecated'), /inet/);
});

test('without the rule, the host or a name, a connection fails, and no local program answers', async (t) => {
  const world = await VirtualWorld.create(t);
  const { machine } = world;
  const doctor = async () => (await world.rollcall('doctor')).stdout;
  await world.serve('db/a');
  await world.greeter('a local program', 5432);
  await world.host.start();
  await eventually('a refusal', () => world.host.process.output().includes('is not set up for virtual addresses'));
  t.deepEqual(await resolve(machine, 'db.virtual'), ['ESERVFAIL']);

  await world.setUp();
  const address = await world.addressOf('db.virtual');
  await eventually('the proxy', async () => (await dial(machine, address)) === 'db/a');
  t.regex(await doctor(), /^ok +virtual addresses: _proxy.virtual.rollcall.internal resolves/m);
  t.is(await dial(machine, '198.18.0.1'), 'ECONNRESET');
  t.is(await dial(machine, '198.18.255.255', 986), 'ECONNRESET');

  await machine.shell('nft flush ruleset');
  t.is(await dial(machine, address), 'EHOSTUNREACH');
  t.regex(await doctor(), /PROBLEM +virtual addresses: the nftables table rollcall is missing/);
  await world.setUp();
  await machine.shell('ip link add tun0 up type bridge; ip route add 198.18.0.0/15 dev tun0');
  t.regex(await doctor(), /198.18.0.0\/16 overlaps 198.18.0.0\/15 on tun0/);

  await machine.shell('ip link delete tun0');
  await world.rollcall('virtual', 'setup', '--undo');
  await eventually('no more addresses', async () => (await resolve(machine, 'db.virtual'))[0] === 'ESERVFAIL', 20_000);
  await world.setUp();
  t.is(await dial(machine, await world.addressOf('db.virtual')), 'db/a');
  t.is(await dial(machine, await world.addressOf('a.db.instance.virtual')), 'db/a');

  await world.host.stop();
  t.is(await dial(machine, address), 'ECONNREFUSED');
  t.regex(await doctor(), /nothing listens on 198.18.255.255:986/);
  await t.throwsAsync(world.greeter('an impostor', 986, asNobody), { message: /EACCES/ });

  const ofRoot = await world.greeter('a program of root', 986);
  t.is(await dial(machine, address), 'ECONNREFUSED');
  await world.host.start();
  t.deepEqual(await resolve(machine, 'db.virtual'), ['ESERVFAIL']);
  await ofRoot.end('SIGKILL');
  t.is(await dial(machine, await world.addressOf('db.virtual')), 'db/a');
});

test('a host without any privilege needs --host-user, and no other user can answer in its place', async (t) => {
  const world = await VirtualWorld.create(t, '--data-dir=', '--dns-listen=127.0.0.1:8600');
  const { machine, host } = world;
  await world.serve('db/a');
  await world.setUp();
  // It keeps root's files, which may be the only way to the program, but loses the capability.
  host.argv = [
    ...machine.prefix,
    'setpriv',
    '--bounding-set=-net_bind_service',
    ...host.argv.slice(machine.prefix.length),
  ];
  await t.throwsAsync(host.start(), { message: /port 986 needs CAP_NET_BIND_SERVICE; run .* --host-user/ });

  await world.setUp('--host-user=1234');
  const impostor = await world.greeter('an impostor', 19_860, asNobody, gateway);
  t.is(await dial(machine, '198.18.0.0', 80, 1_500), 'ETIMEDOUT');
  await impostor.end('SIGKILL');
  const admitted = await world.greeter('the host', 19_860, ['setpriv', '--reuid=1234'], gateway);
  t.is(await dial(machine, '198.18.0.0'), 'the host');
  await admitted.end('SIGKILL');
  await host.start();
  t.is(await dial(machine, '198.18.0.0'), 'rollcall\n');
});

test('admitted containers reach services beside NAT and a closed firewall; other machines get nothing', async (t) => {
  const world = await VirtualWorld.create(t, '--proxy-access-log=-');
  const { machine } = world;
  const [container, neighbor] = [await machine.attach('docker0', '172.17.0'), await machine.attach('eth0', '10.0.0')];
  await machine.shell(`echo 1 > /proc/sys/net/ipv4/ip_forward; nft -f - <<E
table ip nat {
  chain DOCKER { iifname "docker0" return; tcp dport { 986, 5432 } dnat to 172.17.0.2; }
  chain PREROUTING { type nat hook prerouting priority -100; fib daddr type local jump DOCKER; }
  chain OUTPUT { type nat hook output priority -100; ip daddr != 127.0.0.0/8 fib daddr type local jump DOCKER; }
  chain POSTROUTING { type nat hook postrouting priority 100; ip saddr 172.17.0.0/24 oifname != "docker0" masquerade; }
}
E`);
  await world.serve('db/a');
  await world.setUp();
  await world.host.start();
  const address = await world.addressOf('db.virtual');
  t.deepEqual(await resolve(container, 'db.virtual'), ['EREFUSED']);

  await world.setUp('--interface=docker0');
  await eventually('the answer for the container', async () => (await resolve(container, 'db.virtual'))[0] === address);
  t.is(await dial(container, `db.virtual.${domain}`), 'db/a');
  await world.host.process.waitFor('"client":"172.17.0.2:');
  t.is(await dial(machine, address), 'db/a');
  await world.host.process.waitFor('"client":"127.0.0.1:');
  await machine.shell('nft delete table ip nat');
  t.deepEqual(await resolve(neighbor, 'db.virtual', 'db.service'), ['EREFUSED', '127.0.0.1']);
  t.is(await dial(neighbor, address), 'ECONNREFUSED');
  t.is(await dial(neighbor, '198.18.255.255', 986), 'ECONNREFUSED');

  const closed = (hook: string) => `add chain inet filter ${hook} { type filter hook ${hook} priority 0; policy drop; };
    add rule inet filter ${hook} ct state established,related accept; add rule inet filter ${hook} ${hook[0]}ifname lo accept`;
  const doctor = async () => (await world.rollcall('doctor')).stdout;
  await machine.shell(`nft 'add table inet filter; ${closed('input')}'`);
  t.is(await dial(machine, address), 'db/a');
  t.regex(await doctor(), /containers behind docker0 may not reach the proxy: .*inet filter input/);
  await machine.shell(`nft '${closed('output')}'`);
  const report = await doctor();
  t.regex(report, /PROBLEM +virtual addresses: .* inet filter output drops by default/);
  for (const [, command] of report.matchAll(/run "(nft .*)"/g)) await machine.shell(command!);
  t.is(await dial(container, address), 'db/a');
  t.regex(await doctor(), /^ok +virtual addresses/m);

  await machine.shell(`nft 'flush chain inet filter input; ${closed('input')}
    add chain inet filter ufw-before-input; add rule inet filter input jump ufw-before-input'`);
  t.regex(await doctor(), /run "ufw allow in proto tcp to 198\.18\.255\.255 port \d+"/);
});

test('an open connection outlasts the absence of the rules', async (t) => {
  const world = await VirtualWorld.create(t);
  const ticks =
    "net.createServer((socket) => setInterval(() => socket.write('.'), 5)).listen(7000, () => console.log('ready'))";
  await world.machine.start([process.execPath, '-e', ticks]).waitFor('ready');
  await world.register('db/a', { port: 7000 });
  await world.setUp();
  await world.host.start();
  const client = world.machine.start([
    process.execPath,
    '-e',
    `net.connect(1, '${await world.addressOf('db.virtual')}').pipe(process.stdout)`,
  ]);
  await client.waitFor('.');
  await world.machine.shell('nft flush ruleset');
  await world.setUp();
  await t.notThrowsAsync(client.waitFor('.'.repeat(client.stdout.length + 200)));
});

test('a connection that began while the rules were missing fails, and does not hang', async (t) => {
  const world = await VirtualWorld.create(t);
  await world.setUp();
  // The kernel tracks the connection, and its first packet is lost.
  const gap =
    'add table ip gap; add chain ip gap out { type filter hook output priority 0; }; add rule ip gap out ct state new counter';
  await world.machine.shell(`ip link set rollcall-v arp off; nft 'flush ruleset; ${gap}'`);
  const dialed = dial(world.machine, '198.18.0.0');
  await eventually('the first packet', async () => (await world.machine.shell('ss -Ht state syn-sent')) !== '');
  await world.setUp();
  t.is(await dialed, 'ECONNREFUSED');
});

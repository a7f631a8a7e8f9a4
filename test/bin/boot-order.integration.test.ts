import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { Unit } from '../harness/unit.ts';

const test = testUnless(missingIsolation('curl', 'dig'));
const rollcall = [process.execPath, rollcallBin];

test('a host starts without its addresses, names them once, and serves each as soon as it is there', async (t) => {
  const machine = await IsolatedMachine.create(t);
  // Without a carrier, an IPv6 address stays tentative.
  await machine.shell('ip link add lan up type veth peer name switch; ip address add fd00::1/64 dev lan');
  const host = await Unit.create(t, [
    ...machine.prefix,
    ...rollcall,
    'host',
    '--dns-listen=127.0.0.1:53,10.88.0.1:53,[fd00::1]:53',
    '--http-addr=10.88.0.1:80',
    '--dns-listen-metrics-urls=http://10.88.0.1:81',
    '--proxy-http-listen=10.88.0.1:82',
    '--proxy-listen-addr=10.88.0.1:83',
    '--proxy-route=10.88.0.1:84=web',
  ]);
  await host.start();
  const warnings = () => host.process.stderr.split('\n').filter((line) => line.includes('no interface has'));
  const warning = await eventually('the warning', () => warnings()[0]);
  const flags = ['http-addr', 'dns-listen-metrics-urls', 'proxy-http-listen', 'proxy-listen-addr', 'proxy-route'];
  for (const [at, flag] of flags.entries()) t.true(warning.includes(`--${flag} 10.88.0.1:8${at}`), warning);
  t.true(warning.includes('--dns-listen 10.88.0.1:53, --dns-listen [fd00::1]:53'), warning);
  const ask = (server: string) => `for way in tcp notcp; do dig +$way +tries=1 +time=30 @${server} localhost; done`;
  for (let round = 0; round < 2; round++) {
    // The next process inherits the sockets while the bridge is gone.
    if (round === 1) await host.restart();
    await eventually('the warning about the bridge', () => warnings()[0]?.includes('10.88.0.1:53'));
    await machine.shell(`ip link add podman0 up type bridge; ip address add 10.88.0.1/16 dev podman0
      ${ask('10.88.0.1')}; for port in 80 81 82 83; do curl -sS 10.88.0.1:$port/metrics; done; ip link delete podman0`);
  }
  await machine.shell('ip link set switch up');
  await eventually('an answer over IPv6', () => machine.shell(ask('fd00::1')));
  t.is(warnings().length, 1);
  const second = await machine.run([...rollcall, 'dns', '--listen=10.88.0.1:53']);
  t.regex(second.stderr, /--listen 10.88.0.1:53: .* in use/);
});

test('a core node does not take the address of docker0, and exits so that its unit starts it again', async (t) => {
  const machine = await IsolatedMachine.create(t);
  await machine.attach('docker0', '172.17.0');
  const { code, stderr } = await machine.run([...rollcall, 'server', '--init', '--data-dir=/dev/shm/core']);
  t.regex(stderr, /--address: is required, because this host has none/);
  t.is(code, 1);
});

test('the name server of a responder on all addresses gets an address that comes later', async (t) => {
  const machine = await IsolatedMachine.create(t);
  machine.start([...rollcall, 'server', '--data-dir=/dev/shm/core']);
  machine.start([...rollcall, 'dns', '--listen=0.0.0.0:53']);
  const hasGlue = async (address: string) =>
    (await machine.shell('dig +noall +additional rollcall.internal NS')).includes(address);
  await eventually('loopback', () => hasGlue('127.0.0.1'));
  await machine.attach('lan', '10.5.0');
  await eventually('the new address', () => hasGlue('10.5.0.1'));
  t.is(await machine.shell('dig +short ns.rollcall.internal'), '10.5.0.1\n');
});

test('a core node whose address has not come yet says so, and exits so that its unit starts it again', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const server = [...rollcall, 'server', '--init', '--address=10.9.0.1', '--data-dir=/dev/shm/core'];
  await machine.shell('ip address add 10.9.0.1/32 dev lo');
  const first = machine.start(server);
  await first.waitFor('ready: clients');
  await first.end('SIGTERM');
  await machine.shell('ip address delete 10.9.0.1/32 dev lo');

  const { code, stderr } = await machine.run(server);
  t.is(code, 1);
  t.regex(stderr, /has 10\.9\.0\.1; wait for the network, or correct --address/);
});

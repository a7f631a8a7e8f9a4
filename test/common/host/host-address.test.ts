import { PassThrough } from 'node:stream';
import test from 'ava';
import { OpenSockets } from '../../../common/client/endpoints/open-sockets.ts';
import { followHostAddress } from '../../../common/client/host-address.ts';
import { parseSelector, selectAddress } from '../../../common/host/address-selector.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { ApiError, Status } from '../../../common/wire/api/status.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function world(failure?: Error) {
  const endpoint = 'http://10.0.0.9:2379';
  const clock = new SimulatedClock();
  const sockets = new OpenSockets();
  const lines: string[] = [];
  let own: readonly string[] = ['127.0.0.1', '10.0.0.5'];
  const route = { from: '10.' };
  const log = { ...silentLogger, error: (line: string) => void lines.push(line) };
  const host = followHostAddress({
    ...{ clock, sockets, log, random: seededRandom(1), flag: '--advertise' },
    client: {
      endpointStatus: () => [{ endpoint, state: 'ready', error: undefined }],
      async memberList() {
        if (failure !== undefined) throw failure;
        return { header: undefined, members: [] };
      },
    } as never,
    network: {
      addresses: () => own,
      lookup: async () => [],
      sourceTo: async () => own.find((address) => address.startsWith(route.from)),
    },
  });
  let changes = 0;
  host.onChange(() => changes++);
  return {
    ...{ clock, host, sockets, lines, route },
    changes: () => changes,
    moveTo: (...addresses: readonly string[]) => (own = ['127.0.0.1', ...addresses]),
    fail: (error: Error) => (failure = error),
  };
}

test('the address is followed; between two of them the old one stays, and its connections are closed', async (t) => {
  const { clock, host, sockets, moveTo, changes } = world();
  await clock.runFor(10);
  t.is(host.current, '10.0.0.5');
  const socket = Object.assign(new PassThrough(), { localAddress: '10.0.0.5' });
  const local = Object.assign(new PassThrough(), { localAddress: '127.0.0.2' });
  let reason = '';
  socket.on('error', (error) => (reason = error.message));
  sockets.add(socket);
  sockets.add(local);
  moveTo();
  await clock.runFor(2_000);
  t.is(host.current, '10.0.0.5');
  t.is(reason, 'this host no longer has the address 10.0.0.5');
  t.false(local.destroyed);
  moveTo('10.0.0.6');
  await clock.runFor(2_000);
  t.is(host.current, '10.0.0.6');
  t.is(changes(), 2);
  host.close();
  t.is(clock.pendingTimers, 0);
});

test('no address is chosen before the cluster responds, and a refusal counts as a response', async (t) => {
  const { clock, host, fail } = world(new ApiError(Status.UNAVAILABLE, 'no endpoint is available'));
  await clock.runFor(60_000);
  t.deepEqual([host.current, host.problem], [undefined, undefined]);
  fail(new ApiError(Status.UNIMPLEMENTED, 'unknown method'));
  await clock.runFor(60_000);
  t.is(host.current, '10.0.0.5');
});

test('a host without an address reports that once, with the flag that helps, and uses an address when it appears', async (t) => {
  const { clock, host, lines, moveTo } = world();
  moveTo();
  await clock.runFor(130_000);
  t.regex(host.problem ?? '', /none that other hosts can connect to/);
  t.deepEqual(lines, [
    'found no address of this host for its services: this host has none that other hosts can connect to; set one with --advertise',
  ]);
  moveTo('10.0.0.7');
  await clock.runFor(2_000);
  t.is(host.current, '10.0.0.7');
  t.is(host.problem, undefined);
});

test('a route that comes after its address is noticed', async (t) => {
  const { clock, host, moveTo, route } = world();
  moveTo('192.168.1.5', '192.168.2.5');
  await clock.runFor(20_000);
  t.regex(host.problem ?? '', /several candidates/);
  route.from = '192.168.2.';
  await clock.runFor(2_100);
  t.is(host.current, '192.168.2.5');
});

test('the spelling tells an interface or a network from an address or a host name', (t) => {
  const parse = (text: string) => parseSelector(text, { own: ['wg7'], interfaces: ['office', 'wg7'] });
  for (const text of ['', '10.0.0.4', 'fd00::4', 'db', 'web0', 'wg0.', 'wg0.example.com', 'wg7'])
    t.is(parse(text), undefined, text);
  for (const text of ['wg0', 'tailscale0', 'wt0', 'enp3s0']) t.deepEqual(parse(text), { kind: 'interface', text });
  t.deepEqual(parse('interface:db'), { kind: 'interface', text: 'db' });
  t.deepEqual(parse('office'), { kind: 'interface', text: 'office', isGuess: true });
  t.deepEqual(parse('100.64.0.1/10'), { kind: 'network', text: '100.64.0.0/10' });
  for (const text of ['10.0.0.0/33', '0.0.0.0/0', 'wg0/24', 'interface:', 'interface:wg*'])
    t.true('problem' in parse(text)!, text);
});

test('a selection prefers the current address and then IPv4, and never takes a link-local one', (t) => {
  const all = new Map(
    Object.entries({ eth0: ['10.0.0.5'], wg0: ['fe80::1', 'fd08::5', '10.8.0.5'], wg1: ['fe80::2'] }),
  );
  t.is(selectAddress({ kind: 'interface', text: 'wg0' }, all).address, '10.8.0.5');
  t.is(selectAddress({ kind: 'interface', text: 'wg0' }, all, 'fd08::5').address, '10.8.0.5');
  t.is(selectAddress({ kind: 'interface', text: 'wg1' }, all).address, undefined);
  t.is(selectAddress({ kind: 'network', text: 'fd08::/64' }, all).address, 'fd08::5');
  t.is(selectAddress({ kind: 'network', text: '10.8.0.0/24' }, all, '10.0.0.5').address, '10.8.0.5');
});

test('a host waits for the address of its interface, follows it, and never takes another one', async (t) => {
  const [clock, lines] = [new SimulatedClock(), [] as string[]];
  const all = new Map([['eth0', ['10.0.0.5']]]);
  const host = followHostAddress({
    ...{ clock, random: seededRandom(1), flag: '--advertise', client: {} as never },
    log: { ...silentLogger, warn: (line: string) => void lines.push(line) },
    selector: { kind: 'interface', text: 'wg0' },
    network: {
      addresses: () => [...all.values()].flat(),
      interfaces: () => all,
      lookup: async () => [],
      sourceTo: async () => '10.0.0.5',
    },
  });
  const after = async (...addresses: string[]) => {
    all.set('wg0', addresses);
    await clock.runFor(60_000);
    return [host.current, host.absence];
  };
  const waiting = '--advertise: waiting for an address on the interface wg0';
  t.deepEqual(await after(), [undefined, waiting]);
  t.deepEqual(await after('10.8.0.5'), ['10.8.0.5', undefined]);
  t.deepEqual(await after(), ['10.8.0.5', waiting]);
  t.deepEqual(await after('10.8.0.6'), ['10.8.0.6', undefined]);
  t.deepEqual(lines, [waiting, waiting]);
  host.close();
  t.is(clock.pendingTimers, 0);
});

import { PassThrough } from 'node:stream';
import test from 'ava';
import { OpenSockets } from '../../../common/client/endpoints/open-sockets.ts';
import { followHostAddress } from '../../../common/client/host-address.ts';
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

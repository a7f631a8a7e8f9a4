import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import test from 'ava';
import { peerNetwork } from '../../../../common/host/peer-network.ts';
import { silentLogger } from '../../../../common/log.ts';
import { ConnectionTable } from '../../../../common/port/listener/connection-table.ts';
import type { Activity } from '../../../../common/wire/occupant.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

class FakeSocket extends EventEmitter {
  activity: Activity = 'waiting';
  isClosed = false;
  readonly remoteAddress: string | undefined;

  constructor(remoteAddress: string | undefined) {
    super();
    this.remoteAddress = remoteAddress;
  }

  close(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.emit('close');
  }
}

function tableOf(connectionsMax: number) {
  const clock = new SimulatedClock();
  const lines: string[] = [];
  const log = { ...silentLogger, warn: (message: string) => lines.push(message) };
  const table = new ConnectionTable({ connectionsMax, option: '--listen', clock, log });
  let hosts = 0;
  /** Opens a connection, from a new host unless an address is given. */
  const arrive = (activity: Activity = 'waiting', address: string | undefined = `10.0.0.${++hosts}`): FakeSocket => {
    const socket = new FakeSocket(address);
    socket.activity = activity;
    if (table.admit(socket as unknown as Socket)) table.occupy(socket as unknown as Socket, socket);
    return socket;
  };
  return { table, arrive, lines, clock };
}

const open = (sockets: readonly FakeSocket[]): boolean[] => sockets.map(({ isClosed }) => !isClosed);

test('a new connection replaces the one that has been without a request for the longest time', (t) => {
  const { table, arrive } = tableOf(4);
  const before = [arrive('serving'), arrive('idle'), arrive('waiting'), arrive('waiting')];
  arrive();
  t.deepEqual(open(before), [true, true, false, true]);
  arrive();
  t.deepEqual(open(before), [true, true, false, false]);
  t.is(table.size, 4);
});

test('then one between requests; a connection with a request in progress is never closed', (t) => {
  const { table, arrive } = tableOf(3);
  const before = [arrive('serving'), arrive('idle'), arrive('serving')];
  const newcomer = arrive('serving');
  t.deepEqual(open([...before, newcomer]), [true, false, true, true]);
  const late = arrive('serving');
  t.true(late.isClosed, 'all are busy');
  t.deepEqual(open([...before, newcomer]), [true, false, true, true]);
  before[0]!.activity = 'idle';
  t.false(arrive('serving').isClosed, 'it was asked again');
  t.true(before[0]!.isClosed);
  before[2]!.destroy();
  t.is(table.size, 2);
});

test('one address may use half of a port; above that, only its own connections are closed', (t) => {
  const { arrive, table } = tableOf(8);
  const others = [arrive('waiting'), arrive('idle')];
  const greedy = Array.from({ length: 4 }, () => arrive('serving', '192.0.2.1'));
  t.true(arrive('serving', '192.0.2.1').isClosed);
  t.true(arrive('serving', '::ffff:192.0.2.1').isClosed, 'on a port for IPv4 and IPv6');
  greedy[1]!.activity = 'idle';
  t.false(arrive('serving', '192.0.2.1').isClosed);
  t.deepEqual(open(greedy), [true, false, true, true]);
  t.deepEqual(open(others), [true, true]);
  for (const socket of greedy) socket.destroy();
  t.false(arrive('serving', '192.0.2.1').isClosed, 'those that are gone do not count');
  t.is(table.size, 4);
});

test('the peers of a Unix socket have no addresses, and may have all of it', (t) => {
  const { clock } = tableOf(1);
  const table = new ConnectionTable({ connectionsMax: 4, option: '--listen', clock, log: silentLogger });
  const sockets = Array.from({ length: 5 }, () => new FakeSocket(undefined));
  t.deepEqual(
    sockets.map((socket) => {
      const admitted = table.admit(socket as unknown as Socket);
      table.occupy(socket as unknown as Socket, { activity: 'serving', close: () => socket.destroy() });
      return admitted;
    }),
    [true, true, true, true, false],
  );
});

test('an idle connection among thousands of busy ones is found without checking all of them each time', (t) => {
  const { arrive } = tableOf(3_000);
  let asked = 0;
  const busy = Array.from({ length: 2_999 }, () => {
    const socket = arrive('serving');
    Object.defineProperty(socket, 'activity', {
      get() {
        asked++;
        return 'serving';
      },
    });
    return socket;
  });
  const idle = arrive('idle');
  t.like([arrive('serving'), idle], [{ isClosed: false }, { isClosed: true }]);
  // Once while it counts as new, and once when it no longer does.
  t.true(asked <= 2 * busy.length, `${asked}`);
  asked = 0;
  for (let i = 0; i < 10; i++) t.true(arrive('serving').isClosed);
  t.true(asked <= 10_000, `${asked}`);
});

test('a few connections that have just arrived outlast idle ones, but a flood of silent ones does not', (t) => {
  const { arrive } = tableOf(640);
  const idle = Array.from({ length: 640 }, () => arrive('idle'));
  const burst = Array.from({ length: 10 }, () => arrive());
  t.false(open(burst).includes(false));
  for (let i = 0; i < 1_000; i++) arrive();
  t.is(idle.filter(({ isClosed }) => isClosed).length, 11);
});

test('the log reports closed connections, but not every time', (t) => {
  const { arrive, lines, clock } = tableOf(2);
  for (let i = 0; i < 100; i++) arrive();
  t.deepEqual(lines, Array(2).fill('a port has reached its limit of connections: closed an idle one for a new one'));
  clock.advance(10_000);
  for (let i = 0; i < 100; i++) arrive('serving');
  t.is(lines.length, 3);
});

test('IPv6 peers are counted by their /64 network', (t) => {
  const same = ['2001:db8:1:2::1', '2001:db8:1:2:3:4:5:6', '2001:db8:1:2:ffff::'].map(peerNetwork);
  t.deepEqual(new Set(same), new Set(['2001:db8:1:2']));
  t.is(peerNetwork('::1'), '0:0:0:0');
  t.is(peerNetwork('2001:db8::1'), '2001:db8:0:0');
  t.is(peerNetwork('fe80::1%eth0'), 'fe80:0:0:0');
  t.is(peerNetwork('::ffff:10.0.0.1'), '10.0.0.1');
  t.is(peerNetwork(undefined), undefined);
});

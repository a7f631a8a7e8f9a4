import { createSocket } from 'node:dgram';
import test, { type ExecutionContext } from 'ava';
import { type DatagramBatches, loadDatagramBatches } from '../../../dns/listen/datagram-batches.ts';
import { UdpListener } from '../../../dns/listen/udp-listener.ts';
import type { Allocate, Client } from '../../../dns/respond/responder.ts';
import { createStats } from '../../../dns/stats.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';

const batches = await loadDatagramBatches();

/** More than one batch, and less than the default buffer of a socket. */
const count = 150;

interface Case {
  readonly host: string;
  readonly clientHost: string;
  /** The client as node:dgram reports it. */
  readonly address: string;
}

const cases: readonly Case[] = [
  { host: '127.0.0.1', clientHost: '127.0.0.1', address: '127.0.0.1' },
  { host: '::1', clientHost: '::1', address: '::1' },
  { host: '::', clientHost: '127.0.0.1', address: '::ffff:127.0.0.1' },
];

/** Repeats the message: 0 at once, 1 later, 2 not at all, and 3 with 9 kB more. */
function respond(packet: Buffer): Buffer | Promise<Buffer> | undefined {
  if (packet[0] === 2) return undefined;
  const response = packet[0] === 3 ? Buffer.concat([packet, Buffer.alloc(9_000, packet[1])]) : Buffer.from(packet);
  return packet[0] === 1 ? Promise.resolve(response) : response;
}

async function exchangeMany(
  t: ExecutionContext,
  { host, clientHost, address }: Case,
  with_: DatagramBatches | undefined,
) {
  const asked: Client[] = [];
  const responder = {
    respond(packet: Buffer, client: Client, allocate: Allocate = Buffer.alloc) {
      asked.push(client);
      const response = respond(packet);
      return response instanceof Buffer ? allocate(response.length).fill(response) : response;
    },
  };
  const stats = createStats();
  const port = await freePort();
  const listener = new UdpListener({ host, responder, stats, batches: with_ });
  await listener.open(port);
  t.teardown(() => listener.stop());
  const client = createSocket(clientHost.includes(':') ? 'udp6' : 'udp4');
  t.teardown(() => client.close());
  const received: Buffer[] = [];
  client.on('message', (message) => received.push(message));
  const sent = Array.from({ length: count }, (_, index) =>
    Buffer.alloc(2 + (index % 7), index).fill(index % 40 === 0 ? 3 : index % 3, 0, 1),
  );
  for (const message of sent) client.send(message, port, clientHost);
  const expected = sent.map(respond).filter((response) => response !== undefined);
  await eventually('all responses', () => received.length === expected.length);
  const sorted = (messages: readonly Buffer[]) => messages.map((message) => message.toString('hex')).sort();
  t.deepEqual(sorted(received), sorted(await Promise.all(expected)));
  t.deepEqual(
    asked,
    sent.map(() => ({ transport: 'udp', address })),
  );
  t.is(stats.udpSendErrors, 0);
}

for (const each of cases) {
  const title = `${each.host} answers many datagrams from ${each.clientHost}, now, later or not at all`;
  test(`${title}, one by one`, (t) => exchangeMany(t, each, undefined));
  (batches === undefined ? test.skip : test)(`${title}, in batches`, (t) => exchangeMany(t, each, batches));
}

for (const [how, with_] of Object.entries({ 'one by one': undefined, 'in batches': batches })) {
  test(`a port in use is an error with its code, ${how}`, async (t) => {
    const port = await freePort();
    const open = () =>
      new UdpListener({
        host: '127.0.0.1',
        responder: { respond: () => undefined },
        stats: createStats(),
        batches: with_,
      });
    const first = open();
    await first.open(port);
    t.teardown(() => first.stop());
    const second = open();
    await t.throwsAsync(second.open(port), { code: 'EADDRINUSE' });
    await second.stop();
  });
}

const withBatches = batches === undefined ? test.skip : test;

withBatches('a stopping listener answers the queries that have arrived', async (t) => {
  const port = await freePort();
  const respond = (packet: Buffer): Buffer => Buffer.from(packet);
  const listener = new UdpListener({ host: '127.0.0.1', responder: { respond }, stats: createStats(), batches });
  await listener.open(port);
  const client = createSocket('udp4');
  t.teardown(() => client.close());
  await new Promise<void>((resolve) => client.connect(port, '127.0.0.1', resolve));
  let received = 0;
  client.on('message', () => received++);
  // A connected socket sends at once.
  for (let number = 0; number < 100; number++) client.send('query');
  await listener.stop();
  await eventually('all responses', () => received === 100);
  t.pass();
});

test('a stopping listener waits for the response of a recursor', async (t) => {
  let reply = (_: Buffer): void => {};
  const response = new Promise<Buffer>((resolve) => {
    reply = resolve;
  });
  let isAsked = false;
  const respond = (): Promise<Buffer> => {
    isAsked = true;
    return response;
  };
  const port = await freePort();
  const listener = new UdpListener({ host: '127.0.0.1', responder: { respond }, stats: createStats(), batches });
  await listener.open(port);
  const client = createSocket('udp4');
  t.teardown(() => client.close());
  const received = new Promise<Buffer>((resolve) => client.once('message', resolve));
  client.send('query', port, '127.0.0.1');
  await eventually('the query', () => isAsked);
  const stopped = listener.stop();
  reply(Buffer.from('late'));
  await stopped;
  t.is(String(await received), 'late');
});

test('responses that become ready together reach their own clients, also more than a batch', async (t) => {
  const answers = [];
  const responder = {
    respond(packet) {
      const copy = Buffer.from(packet);
      return new Promise((resolve) => answers.push(() => resolve(copy)));
    },
  };
  const port = await freePort();
  const listener = new UdpListener({ host: '127.0.0.1', responder, stats: createStats(), batches });
  await listener.open(port);
  t.teardown(() => listener.stop());
  const numbers = Array.from({ length: 70 }, (_, number) => number);
  const received = [];
  for (const number of numbers) {
    const client = createSocket('udp4').on('message', (message) => received.push([number, ...message]));
    t.teardown(() => client.close());
    client.send(Buffer.of(number), port, '127.0.0.1');
  }
  await eventually('all queries', () => answers.length === numbers.length);
  for (const answer of answers) answer();
  await eventually('all responses', () => received.length === numbers.length);
  t.deepEqual(
    received.toSorted(([a], [b]) => a - b),
    numbers.map((number) => [number, number]),
  );
});

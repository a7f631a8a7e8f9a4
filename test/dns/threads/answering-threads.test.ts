// Real threads and sockets. The system chooses the socket by the client's port, so a question is
// asked from many ports, and some reach each thread.

import { createSocket } from 'node:dgram';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import test, { type ExecutionContext } from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { loadDatagramBatches } from '../../../dns/listen/datagram-batches.ts';
import { openListeners } from '../../../dns/listen/listeners.ts';
import { AnsweringThreads, startThread } from '../../../dns/threads/answering-threads.ts';
import { busyMeter } from '../../../dns/threads/busy-meter.ts';
import { eventually } from '../../harness/eventually.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { buildQuery } from '../harness/build-query.ts';
import { type DecodedMessage, decodeMessage } from '../harness/decode-message.ts';
import { manyInstances, TestZone } from '../harness/zone-view.ts';

const batches = await loadDatagramBatches();
const testThreads = batches === undefined ? test.skip : test;

const clientsPerQuestion = 40;
/** More than the rate from which on another thread may start. */
const manyQueries = 10_000;

async function threaded(t: ExecutionContext) {
  const zone = new TestZone({ registry: { ...manyInstances('web', 2), ...manyInstances('many', 100) } });
  const { responder, stats } = zone;
  const tcpLimits = { connectionsMax: 8, idleMs: 5_000 };
  const options = { responder, stats, tcpLimits, batches, isShared: true };
  const [listener] = await openListeners([{ host: '127.0.0.1', port: 0 }], options);
  t.teardown(() => listener!.stop());
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  const workers: Worker[] = [];
  let refusals = 0;
  const threads = new AnsweringThreads({
    threadsMax: 3,
    addresses: [listener!.address],
    udpOctetsMax: 1232,
    isRecursive: false,
    responder,
    stats,
    freshness: () => zone.freshness,
    isBusy: () => true,
    startThread: (data) => {
      if (refusals > 0) {
        refusals--;
        throw new Error('no more threads');
      }
      const worker = startThread(data);
      workers.push(worker);
      return worker;
    },
    clock,
    random: seededRandom(1),
    log,
  });
  t.teardown(() => threads.stop());
  /** Starts one more thread and waits until it listens. */
  const grow = async (): Promise<void> => {
    const before = workers.length;
    stats.udpQueries += manyQueries;
    clock.advance(1_000);
    t.is(workers.length, before + 1);
    await eventually('the thread is ready', () => log.lines.length > before);
  };
  return { zone, threads, workers, clock, log, port: listener!.address.port, grow, refuseNext: () => refusals++ };
}

/** The responses to the same question from many ports. */
function askFromMany(port: number, name: string, type: string): Promise<DecodedMessage[]> {
  const ask = async (id: number): Promise<DecodedMessage> => {
    const socket = createSocket('udp4');
    const received = new Promise<Buffer>((resolve) => socket.once('message', resolve));
    socket.send(buildQuery(`${name}.rollcall.internal`, { id, type }), port, '127.0.0.1');
    const message = decodeMessage(await received);
    socket.close();
    return message;
  };
  return Promise.all(Array.from({ length: clientsPerQuestion }, (_, id) => ask(id)));
}

/** The different answers, whatever the order of their records. */
function differentAnswers(messages: readonly DecodedMessage[]): string[] {
  return [...new Set(messages.map(({ rcode, answer }) => [rcode, ...answer.toSorted()].join('\n')))];
}

testThreads('all threads give the same answers, also truncated ones, and follow every change at once', async (t) => {
  const { zone, threads, port, grow } = await threaded(t);
  await grow();
  await grow();
  t.is(threads.size, 2);
  for (const [name, type] of [
    ['web.service', 'A'],
    ['many.service', 'A'],
    ['none.service', 'A'],
    ['web.service', 'TXT'],
  ] as const) {
    for (const round of ['first', 'cached']) {
      t.is(differentAnswers(await askFromMany(port, name, type)).length, 1, `${name} ${type}, ${round}`);
    }
  }
  const [before] = differentAnswers(await askFromMany(port, 'web.service', 'A'));
  zone.put('/rollcall/services/web/web-3', '10.9.9.9:80');
  threads.update();
  const after = differentAnswers(await askFromMany(port, 'web.service', 'A'));
  t.is(after.length, 1);
  t.not(after[0], before);
  zone.freshness = 'expired';
  threads.update();
  const expired = await askFromMany(port, 'web.service', 'A');
  t.deepEqual([...new Set(expired.map(({ rcode }) => rcode))], [2]);
});

testThreads('all threads draw the side of a split for each answer', async (t) => {
  const { zone, threads, port, grow } = await threaded(t);
  await grow();
  zone.put('/rollcall/services/web/new', { address: '10.9.9.9', port: 80, tags: ['canary'] });
  zone.put('/rollcall/routing/rules/web', { split: [{ tag: 'canary', percent: 50 }] });
  zone.resolver.update();
  threads.update();
  await askFromMany(port, 'web.service', 'A');
  const messages = await askFromMany(port, 'web.service', 'A');
  const ofCanary = messages.filter(({ answer }) => answer.some((record) => record.endsWith(' 10.9.9.9')));
  t.is(differentAnswers(messages).length, 2);
  t.true(Math.abs(ofCanary.length - messages.length / 2) <= 4, `${ofCanary.length} of ${messages.length}`);
});

testThreads('the counters include those of other threads, each query once', async (t) => {
  const { threads, port, grow } = await threaded(t);
  await grow();
  for (let round = 0; round < 3; round++) await askFromMany(port, 'web.service', 'A');
  await eventually('all queries are counted', () => threads.stats.udpQueries >= manyQueries + 3 * clientsPerQuestion);
  const { udpQueries, cacheHits, cacheMisses, responses } = threads.stats;
  t.is(udpQueries, manyQueries + 3 * clientsPerQuestion);
  t.is(cacheHits + cacheMisses, 3 * clientsPerQuestion);
  t.is(responses.noerror, 3 * clientsPerQuestion);
});

testThreads('if a thread ends, the others answer, and a new one starts under load', async (t) => {
  const { threads, workers, port, grow } = await threaded(t);
  await grow();
  await workers[0]!.terminate();
  await eventually('the end is noticed', () => threads.size === 0);
  t.is((await askFromMany(port, 'web.service', 'A')).length, clientsPerQuestion);
  await grow();
  t.is((await askFromMany(port, 'web.service', 'A')).length, clientsPerQuestion);
});

testThreads('threads end when the load has gone, and lose neither a query nor its count', async (t) => {
  const { clock, grow, log, port, threads, workers, zone } = await threaded(t);
  await grow();
  await grow();
  clock.advance(14_000);
  zone.stats.udpQueries += manyQueries;
  clock.advance(15_000);
  t.is(log.lines.length, 2, 'a busy second begins the wait again');

  const rounds = [askFromMany(port, 'none.service', 'A')];
  clock.advance(1_000);
  // The threads have no answer for these names, and must ask the main one.
  while (threads.size > 0) await rounds[rounds.push(askFromMany(port, 'none.service', 'A')) - 1];

  await Promise.all(rounds);
  t.is(threads.stats.responses.nxdomain, rounds.length * clientsPerQuestion);
  zone.stats.udpQueries += manyQueries;
  clock.advance(1_000);
  t.is(workers.length, 3);
});

testThreads('a thread that ends still sends the answers that take a second', async (t) => {
  const { clock, grow, port, threads, zone } = await threaded(t);
  await grow();
  const respond = zone.responder.respond.bind(zone.responder);
  const waiting: (() => void)[] = [];
  zone.responder.respond = (packet, client) => {
    const response = respond(packet, client) as Buffer;
    return new Promise((resolve) => waiting.push(() => resolve(response)));
  };
  const answers = askFromMany(port, 'none.service', 'A');
  await eventually('all queries wait', () => waiting.length === clientsPerQuestion);

  clock.advance(15_000);
  await sleep(1_000);
  t.is(threads.size, 1);
  for (const answer of waiting) answer();

  t.is((await answers).length, clientsPerQuestion);
  await eventually('the thread ends', () => threads.size === 0);
});

testThreads('without load, or at the limit, no thread starts', async (t) => {
  const { zone, threads, clock, workers, grow } = await threaded(t);
  clock.advance(10_000);
  t.is(threads.size, 0);
  await grow();
  await grow();
  zone.stats.udpQueries += manyQueries;
  clock.advance(1_000);
  t.is(workers.length, 2);
});

testThreads('a thread that cannot start is tried again, but not at once', async (t) => {
  const { threads, clock, log, workers, zone, refuseNext } = await threaded(t);
  const busySecond = (): void => {
    zone.stats.udpQueries += manyQueries;
    clock.advance(1_000);
  };
  refuseNext();
  busySecond();
  t.is(threads.size, 0);
  t.deepEqual(
    log.lines.map(({ level, fields }) => [level, fields.error]),
    [['warn', 'no more threads']],
  );
  busySecond();
  t.is(workers.length, 0);
  for (let second = 0; second < 10; second++) busySecond();
  t.true(workers.length > 0);
});

test('the main thread needs help after two periods in a row with next to no rest', (t) => {
  const times = { active: 0, idle: 60_000 };
  const isBusy = busyMeter(() => ({ ...times }));
  const verdicts = [1_000, 900, 900, 990, 990, 1_000, 500].map((activeMs) => {
    times.active += activeMs;
    times.idle += 1_000 - activeMs;
    return isBusy();
  });
  t.deepEqual(verdicts, [false, false, false, false, true, true, false]);
});

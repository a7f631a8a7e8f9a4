// A thread that answers UDP queries beside the main one, from sockets of its own on the same
// addresses; the system distributes the clients. It caches answers, and asks the main thread for
// all others. answering-threads.ts starts it.

import { parentPort, workerData } from 'node:worker_threads';
import { hostNetwork } from '../../common/host/host-network.ts';
import { assert } from '../../common/runtime/assert.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { TransientMap } from '../../common/runtime/transient-map.ts';
import { loadDatagramBatches } from '../listen/datagram-batches.ts';
import { LocalClients } from '../listen/local-clients.ts';
import { listenerFor } from '../listen/udp-everywhere.ts';
import { type Client, type MainThread, Responder } from '../respond/responder.ts';
import { createStats } from '../stats.ts';
import { contentOf, octetsMaxOf } from '../wire/content.ts';
import type { Ask, FromThread, SharedAnswer, ThreadData, ToThread } from './messages.ts';
import { ReadVersions } from './shared-versions.ts';

const statsPeriodMs = 1_000;
/** Nobody waits for the end of a thread, so it can outlast the slowest recursor. */
const lateMsMax = 30_000;
/** The main thread has the other answers. */
const cacheBounds = { entriesMax: 20_000, octetsMax: 16 * 1024 * 1024 };

assert(parentPort !== null, 'answering-thread.ts runs as a worker thread');
const port = parentPort;
const { addresses, udpOctetsMax, isRecursive, seed, memory }: ThreadData = workerData;
const post = (message: FromThread): void => port.postMessage(message);

const versions = new ReadVersions(memory);
const stats = createStats();
const random = seededRandom(seed);
const waiting = new TransientMap<number, (response: Buffer) => void>();
let asks: Ask[] = [];
let lastId = 0;

const main: MainThread = {
  isRecursive,
  get freshness() {
    return versions.freshness;
  },
  ask(packet: Buffer, { address }: Client) {
    const id = ++lastId;
    // All queries of a batch travel together.
    if (asks.length === 0) queueMicrotask(sendAsks);
    asks.push([id, packet.toString('latin1'), address]);
    return new Promise((resolve) => waiting.set(id, resolve));
  },
};

function sendAsks(): void {
  post({ kind: 'ask', asks });
  asks = [];
}

const own = { clock: realClock, read: () => hostNetwork.addresses() };
const localClients = new LocalClients(own.clock, own.read);
const responder = new Responder({
  view: main,
  clock: realClock,
  random,
  stats,
  udpOctetsMax,
  isLocal: (address) => localClients.has(address),
  cacheBounds,
});

port.on('message', (message: ToThread) => {
  if (message === 'end') return void end();
  for (const [id, response, shared] of message) {
    if (shared !== undefined) learn(shared);
    const resolve = waiting.get(id)!;
    waiting.delete(id);
    resolve(Buffer.from(response, 'latin1'));
  }
});

function learn({ key, hash, recipient, encoded, ticket, ...flags }: SharedAnswer): void {
  const content = contentOf(encoded, random);
  const dependsOn = versions.source(ticket);
  const answer = { ...flags, content, octets: octetsMaxOf(encoded), dependsOn, version: ticket.version };
  responder.learn({ key, hash, recipient, answer });
}

async function end(): Promise<void> {
  await Promise.all(listeners.map((listener) => listener.stop()));
  post({ kind: 'stats', stats });
  // In a worker, this ends only the thread.
  process.exit();
}

const batches = await loadDatagramBatches();
const listeners = addresses.map(({ host }) =>
  listenerFor({ host, responder, stats, batches, isShared: true, isTemporary: true, lateMsMax }, own),
);
for (const [at, listener] of listeners.entries()) await listener.open(addresses[at]!.port);
realClock.every(statsPeriodMs, () => post({ kind: 'stats', stats }));
post({ kind: 'ready' });

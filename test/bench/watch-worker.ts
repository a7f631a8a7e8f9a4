// A watching process: opens streams and watches as ordered, counts the events of each watch, and
// responds when every watch has received the announced number. If latency is measured, values
// contain the time at which they were put.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { FrameClient } from './frame-client.ts';
import { countWatch, type WatchCount } from './watch-count.ts';
import { type FromWorker, machineMs, type ToWorker, type WatchOrder, watchedPrefix } from './watch-orders.ts';

interface Arrival {
  readonly atMs: number;
  readonly message: Buffer;
}

class Worker {
  /** For each stream, by watch id: the number of events since `expect`. */
  readonly #streams: number[][] = [];
  readonly #count: WatchCount = { watchId: 0, created: false, canceled: false, events: 0 };
  #watches = 0;
  #created = 0;
  #expected = 0;
  #received = 0;
  #timed = false;
  #arrivals: Arrival[] = [];
  #cpu = process.cpuUsage();

  take(message: ToWorker): void {
    if (message.kind === 'watch') this.#watch(message.order);
    else this.#expect(message.events, message.timed);
  }

  #watch({ address, prefixes, connections, streamsPerConnection, watchesPerStream }: WatchOrder): void {
    this.#watches = connections * streamsPerConnection * watchesPerStream;
    let opened = 0;
    const create = (): Buffer => {
      const createRequest = WatchCreateRequest.create(prefixRange(watchedPrefix(opened++ % prefixes)));
      return encode(WatchRequest, WatchRequest.create({ createRequest }));
    };
    for (let c = 0; c < connections; c++) {
      const client = new FrameClient(address, (error) => fail(error.message));
      for (let s = 0; s < streamsPerConnection; s++) {
        const counts: number[] = [];
        this.#streams.push(counts);
        const id = client.open(methods.watch.path, (...message) => this.#message(counts, ...message));
        for (let w = 0; w < watchesPerStream; w++) client.send(id, create());
      }
    }
  }

  #expect(events: number, timed: boolean): void {
    for (const counts of this.#streams) counts.fill(0);
    this.#expected = events;
    this.#received = 0;
    this.#timed = timed;
    this.#arrivals = [];
    this.#cpu = process.cpuUsage();
    tell({ kind: 'expecting' });
  }

  #message(counts: number[], source: Buffer, start: number, end: number): void {
    const count = this.#count;
    countWatch(source, start, end, count);
    if (count.canceled) fail(`watch ${count.watchId} was cancelled`);
    if (count.created) {
      counts[count.watchId] = 0;
      if (++this.#created === this.#watches) tell({ kind: 'watching' });
    }
    if (count.events === 0) return;
    if (counts[count.watchId] === undefined) fail(`an event for watch ${count.watchId}, which is none`);
    counts[count.watchId]! += count.events;
    // Decoded at the end, because decoding would delay the events that are still to be timed.
    if (this.#timed) this.#arrivals.push({ atMs: machineMs(), message: Buffer.from(source.subarray(start, end)) });
    this.#received += count.events;
    if (this.#received >= this.#expected * this.#watches) this.#done();
  }

  #done(): void {
    for (const counts of this.#streams)
      for (const events of counts)
        if (events !== this.#expected) fail(`a watch got ${events} events instead of ${this.#expected}`);
    const { user, system } = process.cpuUsage(this.#cpu);
    const cpuMs = (user + system) / 1000;
    tell({ kind: 'done', atMs: machineMs(), cpuMs, latenciesMs: this.#arrivals.flatMap(latencies) });
  }
}

function latencies({ atMs, message }: Arrival): number[] {
  const { events } = decode(WatchResponse, message);
  return events.map(({ kv }) => atMs - Number(kv!.value.readBigUInt64BE(0)) / 1e6);
}

function tell(message: FromWorker): void {
  process.send!(message);
}

/** Ends the process through the handler below. */
function fail(message: string): never {
  throw new Error(message);
}

const worker = new Worker();
process.on('message', (message) => worker.take(message as ToWorker));
process.on('uncaughtException', ({ message }) => {
  process.send!({ kind: 'failed', message } satisfies FromWorker, () => process.exit(1));
});
// The parent process has ended.
process.on('disconnect', () => process.exit(0));

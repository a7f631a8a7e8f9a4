// Many watches of many clients on few ranges, with every option, created and cancelled at any time,
// while upstreams are cut, history is compacted and clients read slowly. Whatever they share, each
// must get exactly what the model says that a watch gets.

import test from 'ava';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { WatchCreateRequest, WatchRequest, type WatchResponse } from '../../../common/wire/api/generated/messages.ts';
import { describeEvent, type ModelEtcd } from '../../harness/model-etcd.ts';
import { ClientStream } from './client-stream.ts';
import { proxiedEtcd } from './proxied.ts';

const seeds = 150;
const steps = 200;
const clients = 6;
const keys = ['a1', 'a2', 'b1', 'c1'];
const ranges = [
  { key: Buffer.from('a'), rangeEnd: Buffer.from('b') },
  { key: Buffer.from('a1') },
  { key: Buffer.from('a'), rangeEnd: Buffer.of(0) },
];
const progress = WatchRequest.create({ progressRequest: {} });

interface Watch {
  readonly request: WatchCreateRequest;
  readonly id: number;
}

class Client {
  readonly stream: ClientStream<WatchRequest, WatchResponse>;
  readonly watches: Watch[] = [];

  constructor(open: () => ClientStream<WatchRequest, WatchResponse>) {
    this.stream = open();
  }

  create(etcd: ModelEtcd, random: Random): void {
    const fromPast = random.below(3) === 0;
    const request = WatchCreateRequest.create({
      ...ranges[random.below(ranges.length)]!,
      watchId: this.watches.length + 1,
      startRevision: fromPast ? Math.max(etcd.model.compactRevision, 1 + random.below(etcd.revision + 8)) : 0,
      prevKv: random.below(3) === 0,
      fragment: random.below(3) === 0,
      progressNotify: random.below(2) === 0,
      filters: random.below(4) === 0 ? [random.below(2) as 0 | 1] : [],
    });
    this.watches.push({ request, id: request.watchId });
    this.stream.send(WatchRequest.create({ createRequest: request }));
  }
}

function write(etcd: ModelEtcd, random: Random): void {
  const key = () => keys[random.below(keys.length)]!;
  const roll = random.below(4);
  if (roll === 0) etcd.delete(key());
  else if (roll === 1) etcd.putAll([...new Set([key(), key(), key()])].map((name) => [name, `v${etcd.revision}`]));
  else etcd.put(key(), `v${etcd.revision}`);
}

/** The reason why a watch did not get what it should, if there is one. */
function problemOf({ request, id }: Watch, received: readonly WatchResponse[], etcd: ModelEtcd): string | undefined {
  const mine = received.filter(({ watchId }) => watchId === id);
  const [created] = mine;
  if (created?.created !== true || mine.filter((response) => response.created).length !== 1) return 'not created once';
  const from = request.startRevision || created.header!.revision + 1;
  const expected = etcd.model.watch(request, from).map((event) => `${describeEvent(event)} ${event.prevKv?.value}`);
  const events = mine.flatMap((response) => response.events);
  const got = events.map((event) => `${describeEvent(event)} ${event.prevKv?.value}`);
  const [end] = mine.filter(({ canceled }) => canceled);
  if (end !== undefined && mine.at(-1) !== end) return 'a response after the end';
  const wanted = end === undefined ? expected : expected.slice(0, got.length);
  const wrong = Math.max(got.length, wanted.length) - 1;
  const first = [...got, ...wanted].findIndex((_, i) => i > wrong || got[i] !== wanted[i]);
  if (first <= wrong && first >= 0) return `event ${first}: got ${got[first]}, expected ${wanted[first]}`;
  const last = events.at(-1)?.kv?.modRevision ?? 0;
  const isCut = expected.slice(got.length).some((text) => text.includes(`@${last} `));
  // The end may come between two fragments: the client knows that the rest is missing.
  const isIncomplete = mine.findLast((response) => response.events.length > 0)?.fragment === true;
  if (end !== undefined && !isIncomplete && isCut) return `ended within revision ${last}`;
  if (end !== undefined && end.compactRevision > 0 && from > end.compactRevision) return 'compacted without a reason';
  const lifetime = received.slice(received.indexOf(created), end && received.indexOf(end));
  const revisions = etcd.model.watch(request, from).map(({ kv }) => kv!.modRevision);
  let count = 0;
  for (const { watchId, header, events: some } of lifetime) {
    if (watchId === id) count += some.length;
    if (watchId !== -1) continue;
    // The client would resume after this revision.
    const isExact = header!.revision + 1 >= from && revisions.filter((it) => it <= header!.revision).length === count;
    if (!isExact) return `progress of the stream to ${header!.revision} after ${count} events from ${from}`;
  }
  let reached = 0;
  for (const { header, events: some } of mine) {
    if (some.length === 0 && header!.revision < reached) return `progress to ${header!.revision} after ${reached}`;
    reached = Math.max(reached, some.at(-1)?.kv?.modRevision ?? 0);
  }
  return undefined;
}

test('whatever they share, all watches of all clients get exactly their events', async (t) => {
  t.timeout(240_000);
  for (let seed = 1; seed <= seeds; seed++) {
    const { clock, etcd, metrics, service } = proxiedEtcd();
    const random = seededRandom(seed);
    const open = () => new ClientStream<WatchRequest, WatchResponse>((call, out) => service.watch(call, out));
    const crowd = Array.from({ length: clients }, () => new Client(open));
    const anyone = () => crowd[random.below(crowd.length)]!;
    for (let step = 0; step < steps; step++) {
      const roll = random.below(27);
      if (roll < 9) write(etcd, random);
      else if (roll < 13) anyone().create(etcd, random);
      else if (roll === 13) etcd.cut();
      else if (roll === 14) etcd.answersUntilCut = 1 + random.below(6);
      else if (roll === 15) etcd.notifyProgress();
      else if (roll === 16) etcd.fragmentEvents = 1 + random.below(3);
      else if (roll === 17) anyone().stream.slowDown();
      else if (roll === 18) anyone().stream.catchUp();
      else if (roll === 19 && random.below(4) === 0 && etcd.revision > etcd.model.compactRevision + 5) {
        etcd.compact(etcd.revision - 2);
      } else if (roll === 20) {
        const { stream, watches } = anyone();
        if (watches.length > 0) {
          const { id: watchId } = watches[random.below(watches.length)]!;
          stream.send(WatchRequest.create({ cancelRequest: { watchId } }));
        }
      } else if (roll === 21) {
        etcd.down = apiError('stopped');
        etcd.cut();
        for (let writes = random.below(4); writes > 0; writes--) write(etcd, random);
        await clock.runFor(random.below(3_000));
        etcd.down = undefined;
      } else if (roll > 23) anyone().stream.send(progress);
      else await clock.runFor(random.below(500));
    }
    etcd.answersUntilCut = Number.POSITIVE_INFINITY;
    await clock.runFor(10_000);
    for (const { stream } of crowd) stream.catchUp();
    await clock.runFor(30_000);

    for (const [number, { stream, watches }] of crowd.entries()) {
      t.is(stream.outcome, undefined, `seed ${seed}, client ${number}`);
      const { received } = stream;
      const created = received.filter((response) => response.created).map(({ watchId }) => watchId);
      t.deepEqual(
        created,
        watches.map(({ id }) => id),
        `seed ${seed}: the order of the requests`,
      );
      const isSplit = received.some(({ fragment, watchId }, at) => fragment && received[at + 1]?.watchId !== watchId);
      t.false(isSplit, `seed ${seed}: a response between fragments`);
      for (const watch of watches) {
        const problem = problemOf(watch, stream.received, etcd);
        if (problem !== undefined) t.fail(`seed ${seed}, client ${number}, watch ${watch.id}: ${problem}`);
      }
    }
    for (const { stream } of crowd) stream.leave();
    t.is(etcd.watchStreams.size, 0, `seed ${seed}, upstream streams`);
    t.is(clock.pendingTimers, 0, `seed ${seed}, timers`);
    t.is(metrics.watches.value + metrics.upstreamWatches.value, 0, `seed ${seed}, watches`);
  }
});

function oneProxy() {
  const { clock, etcd, service } = proxiedEtcd();
  const watching = (more: Partial<WatchCreateRequest>) => {
    const stream = new ClientStream<WatchRequest, WatchResponse>((call, out) => service.watch(call, out));
    stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a'), ...more }) }));
    return stream;
  };
  const progressOf = async (stream: ReturnType<typeof watching>) => {
    const before = stream.received.length;
    stream.send(progress);
    await clock.runFor(2_000);
    const answers = stream.received.slice(before).filter(({ watchId }) => watchId === -1);
    return [...new Set(answers.map(({ header }) => header!.revision))];
  };
  return { etcd, watching, progressOf };
}

test('a watch of the future gets no progress until it starts, and does not keep it from others', async (t) => {
  const { etcd, watching, progressOf } = oneProxy();
  const start = etcd.revision + 3;
  const [later, now] = [watching({ startRevision: start }), watching({ key: Buffer.from('b') })];
  const sharing = watching({ key: Buffer.from('b'), startRevision: start });
  t.deepEqual([await progressOf(later), await progressOf(sharing), await progressOf(now)], [[], [], [etcd.revision]]);
  while (etcd.revision < start - 1) etcd.put('c', '');
  t.deepEqual([await progressOf(later), await progressOf(sharing)], [[start - 1], [start - 1]]);
});

test('a progress request that the cluster has dropped does not hold up later ones', async (t) => {
  const { etcd, watching, progressOf } = oneProxy();
  const [first, second] = [watching({}), watching({})];
  etcd.dropsProgress = true;
  t.deepEqual(await progressOf(first), []);
  etcd.dropsProgress = false;
  t.deepEqual(await progressOf(second), [etcd.revision]);
});

test('a watch id beyond 53 bits is refused, as on a core node', (t) => {
  t.like(oneProxy().watching({ watchId: 2 ** 60 }).received, [{ watchId: -1, created: true, canceled: true }]);
});

import test from 'ava';
import { WatchStream } from '../../../../common/client/watch/watch-stream.ts';
import { createWatcher } from '../../../../common/client/watch/watcher.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { WatchResponse } from '../../../../common/wire/api/generated/messages.ts';
import { describeEvent, ModelEtcd } from '../../../harness/model-etcd.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

function shared() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const parts = { clock, random: seededRandom(1) };
  const stream = new WatchStream(etcd.service, { ...parts, asksProgress: true });
  const log: string[] = [];
  const watch = (key: string, startRevision = 0) =>
    createWatcher(etcd.service, {
      ...parts,
      stream,
      key: Buffer.from(key),
      startRevision,
      onEvents: (events) => log.push(...events.map(describeEvent)),
      onCompacted: () => log.push(`${key} compacted`),
      onRefused: () => log.push(`${key} refused`),
    });
  return { clock, etcd, log, watch };
}

test('watches share one stream, and each resumes at its own revision', async (t) => {
  const { clock, etcd, log, watch } = shared();
  watch('a');
  watch('b');
  etcd.put('a', '1');
  etcd.cut();
  etcd.put('b', '2');
  etcd.put('a', '3');
  watch('c', 1);
  etcd.put('c', '4');
  await clock.runFor(100);
  t.deepEqual(log, ['put a=1 @2', 'put a=3 @4', 'put b=2 @3', 'put c=4 @5']);
  t.deepEqual(etcd.calls, ['watch', 'watch']);
});

test('a refused or compacted watch ends alone', async (t) => {
  const { clock, etcd, log, watch } = shared();
  for (const value of ['1', '2', '3']) etcd.put('old', value);
  etcd.compact(4);
  watch('a');
  etcd.cut();
  watch('forbidden');
  watch('old', 2);
  watch('b');
  await clock.runFor(100);
  etcd.put('a', 'x');
  etcd.put('b', 'y');
  t.deepEqual(log, ['forbidden refused', 'old compacted', 'put a=x @5', 'put b=y @6']);
});

test('a closed watch is cancelled, and the last one closes the stream', async (t) => {
  const { clock, etcd, watch } = shared();
  const [a, b] = [watch('a'), watch('b')];
  a.close();
  await clock.runFor(60_000);
  t.is(etcd.watches, 1);
  b.close();
  t.deepEqual([etcd.watchStreams.size, clock.pendingTimers], [0, 0]);
});

test('a watch that is closed before its confirmation is cancelled after it', (t) => {
  const { etcd, watch } = shared();
  watch('a');
  const [stream] = etcd.watchStreams;
  stream!.silent = true;
  watch('b').close();
  stream!.out.send(WatchResponse.create({ header: etcd.header(), watchId: 2, created: true }));
  t.is(stream!.requests.at(-1)?.cancelRequest?.watchId, 2);
});

test('watches without events keep up with the cluster, so a compaction does not end them', async (t) => {
  const { clock, etcd, log, watch } = shared();
  watch('a');
  for (const value of ['1', '2', '3']) etcd.put('other', value);
  await clock.runFor(10_000);
  etcd.compact(4);
  etcd.cut();
  etcd.put('a', 'x');
  await clock.runFor(100);
  t.deepEqual(log, ['put a=x @5']);
});

test('the progress of a server that may send it before events is not believed', async (t) => {
  const { clock, etcd, watch } = shared();
  etcd.hasUnorderedProgress = true;
  const watcher = watch('a');
  etcd.put('other', '1');
  await clock.runFor(60_000);
  t.is(watcher.nextRevision, 2);
});

test('progress from before the creation of a watch does not count for it', async (t) => {
  const { clock, etcd, watch } = shared();
  watch('a');
  await clock.runFor(10_000);
  for (const value of ['1', '2', '3']) etcd.put('other', value);
  const late = watch('b', 2);
  const [stream] = etcd.watchStreams;
  stream!.out.send(WatchResponse.create({ header: etcd.header(), watchId: -1 }));
  t.is(late.nextRevision, 2);
});

test('a watch that would resume at the revision of a compaction reports it, because etcd may lose a deletion there', async (t) => {
  const { clock, etcd, log, watch } = shared();
  watch('a');
  etcd.put('a', '1');
  etcd.cut();
  etcd.compact(etcd.delete('a'));
  await clock.runFor(100);
  t.deepEqual(log, ['put a=1 @2', 'a compacted']);
});

test('while keepalives prove the member, a stream asks once a minute, and without them it is probed', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  let provenAtMs: number | undefined;
  const service = { ...etcd.service, watchesProvenAtMs: () => provenAtMs ?? clock.monotonicMs() };
  const parts = { clock, random: seededRandom(1) };
  const losses: number[] = [];
  createWatcher(service, {
    ...parts,
    stream: new WatchStream(service, { ...parts, asksProgress: true }),
    key: Buffer.from('a'),
    onEvents: () => {},
    onCompacted: () => {},
    onRefused: () => {},
    onLost: () => losses.push(clock.monotonicMs() - provenAtMs!),
  });
  const [stream] = etcd.watchStreams;
  stream!.requests.length = 0;
  await clock.runFor(600_000);
  t.is(stream!.requests.length, 9);
  provenAtMs = clock.monotonicMs();
  stream!.silent = true;
  await clock.runFor(20_000);
  t.deepEqual(losses, [15_000]);
});

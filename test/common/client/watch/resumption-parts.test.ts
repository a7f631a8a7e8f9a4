// A stream with many watches that resumes on a busy member.

import test from 'ava';
import { createMirror } from '../../../../common/client/watch/mirror.ts';
import { resumptionParts } from '../../../../common/client/watch/resumption-parts.ts';
import { WatchStream } from '../../../../common/client/watch/watch-stream.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { ModelEtcd } from '../../../harness/model-etcd.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const watches = (urgent: number, others: number) =>
  Array.from({ length: others + urgent }, (_, index) => ({ isUrgent: index >= others }));

test('urgent watches are resumed first, and the others in at most four parts', (t) => {
  const lengths = (urgent: number, others: number) =>
    resumptionParts(watches(urgent, others)).map(({ length }) => length);
  t.deepEqual(lengths(10, 71), [10, 18, 18, 18, 17]);
  t.deepEqual(lengths(200, 1_100), [200, 275, 275, 275, 275]);
  t.deepEqual(lengths(0, 20), [16, 4]);
  t.deepEqual(lengths(2, 14), [16]);
  t.true(resumptionParts(watches(10, 71))[0]!.every(({ isUrgent }) => isUrgent));
});

/** 81 mirrors, of which the last ten are urgent. After the loss, each request waits for `waitMs`. */
async function resuming(waitMs: number) {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const member = { waitMs: 0, waiting: 0, waitingMax: 0 };
  const { watch } = etcd.service;
  etcd.service.watch = (call, out) => {
    const stream = watch(call, out);
    const message: typeof stream.message = (request) => {
      member.waitingMax = Math.max(member.waitingMax, ++member.waiting);
      clock.after(request.createRequest === undefined ? 0 : member.waitMs, () => {
        member.waiting--;
        stream.message(request);
      });
    };
    return { ...stream, message };
  };
  const parts = { clock, random: seededRandom(1), log: silentLogger };
  const stream = new WatchStream(etcd.service, { ...parts, asksProgress: true });
  const seen = { snapshots: 0, changes: [] as number[] };
  const mirrors = watches(10, 71).map(({ isUrgent }, index) =>
    createMirror(etcd.service, {
      ...parts,
      stream,
      isUrgent,
      prefix: `${index}/`,
      onSnapshot: () => seen.snapshots++,
      onChange: () => seen.changes.push(index),
    }),
  );
  await clock.runFor(1_000);
  Object.assign(member, { waitMs, waitingMax: 0 });
  etcd.cut();
  etcd.put('0/key', 'missed');
  etcd.put('80/key', 'missed');
  const live = () => mirrors.filter(({ state }) => state === 'live').length;
  return { clock, etcd, live, member, mirrors, seen, stream };
}

test('an urgent mirror gets its changes before the others are resumed, and the member never has many requests', async (t) => {
  const { clock, live, member, seen } = await resuming(1_000);
  await clock.runFor(2_500);
  t.deepEqual(seen.changes, [80]);
  await clock.runFor(4_000);
  t.deepEqual([seen.changes, live(), member.waitingMax], [[80, 0], 81, 18]);
});

test('a resumption that takes longer than the patience of a mirror loads nothing again', async (t) => {
  const { clock, etcd, live, seen } = await resuming(4_000);
  etcd.calls.length = 0;
  await clock.runFor(25_000);
  t.deepEqual([live(), seen.snapshots, etcd.calls], [81, 81, ['watch']]);
});

test('a resumption goes on if watches are closed meanwhile, and begins again if its stream is lost', async (t) => {
  const { clock, etcd, live, mirrors, seen } = await resuming(1_000);
  await clock.runFor(3_500);
  etcd.cut();
  await clock.runFor(2_500);
  for (const mirror of mirrors.slice(1, 40)) mirror.close();
  await clock.runFor(5_000);
  t.deepEqual([etcd.watches, live(), seen.changes], [42, 42, [80, 0]]);
});

test('keepalives do not make a view younger while some of its watches are not resumed', async (t) => {
  const { clock, etcd, stream } = await resuming(1_000);
  Object.assign(etcd.service, { watchesCurrentAtMs: () => clock.monotonicMs() });
  const lostAtMs = clock.monotonicMs();
  await clock.runFor(4_000);
  t.true(stream.currentAtMs <= lostAtMs + 100);
  await clock.runFor(4_000);
  t.is(stream.currentAtMs, clock.monotonicMs());
});

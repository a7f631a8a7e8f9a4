import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { isBackground } from '../../../common/wire/api/background-call.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { ReaderPresence } from '../../../registry/presence/reader-presence.ts';
import { isReaderRecord } from '../../../registry/records/reports/reader-record.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function host() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd();
  const parts = { service: etcd.service, clock, random: seededRandom(1), log: silentLogger };
  const presence = new ReaderPresence({ ...parts, name: 'host on a', state: () => ({ revision: 1, ttlSeconds: 0 }) });
  return { clock, etcd, presence };
}

test('the record follows the lease of the agent, and is deleted at the end although that stays', async (t) => {
  const { clock, etcd, presence } = host();
  const onLease = presence.offerLease(15_000)!;
  presence.start();
  for (const leaseId of [0xan, 0xbn]) {
    etcd.leases.clear();
    onLease(undefined);
    etcd.grant(leaseId, 15);
    onLease(leaseId);
    await clock.settle();
    t.deepEqual([...etcd.rows.keys()], [`/rollcall/answering/host-on-a~${leaseId.toString(16)}`]);
  }
  t.true([...etcd.rows.keys()].every(isReaderRecord));
  await clock.outcome(presence.close());
  t.deepEqual([etcd.rows.size, [...etcd.leases.keys()], etcd.calls], [0, [0xbn], ['put', 'put', 'deleteRange']]);
});

test('a lease that would keep a killed reader for long is not used', async (t) => {
  const { clock, etcd, presence } = host();
  t.is(presence.offerLease(600_000), undefined);
  presence.start();
  await clock.settle();
  t.like([...etcd.leases.values()], [{ ttl: 30 }]);
  await clock.outcome(presence.close());
});

test('a refused report is repeated after seconds, and a drain does not wait for that', async (t) => {
  const { clock, etcd, presence } = host();
  presence.start();
  await clock.settle();
  const { put } = etcd.service;
  const sent: string[] = [];
  etcd.service.put = (request, call) => {
    sent.push(isBackground(call) ? 'report' : 'change');
    return isBackground(call) ? Promise.reject(apiError('tooManyRequests')) : put(request, call);
  };
  presence.report();
  await clock.runFor(3_900);
  t.deepEqual(sent, ['report']);
  await clock.runFor(4_100);
  t.deepEqual(sent, ['report', 'report']);
  presence.changed();
  await clock.settle();
  t.deepEqual(sent, ['report', 'report', 'change']);
  await clock.outcome(presence.close());
});

test('the record for the next process is no report, which a busy member could refuse', async (t) => {
  const { clock, etcd, presence } = host();
  const onLease = presence.offerLease(15_000)!;
  presence.start();
  etcd.grant(0xan, 15);
  onLease(0xan);
  await clock.settle();
  presence.report();
  await clock.settle();
  const { put } = etcd.service;
  etcd.service.put = (request, call) =>
    isBackground(call) ? Promise.reject(apiError('tooManyRequests')) : put(request, call);
  await clock.outcome(presence.close({ keepsRecord: true }));
  t.deepEqual(
    [...etcd.rows.values()].map(({ lease }) => etcd.leases.get(lease)?.ttl),
    [30],
  );
});

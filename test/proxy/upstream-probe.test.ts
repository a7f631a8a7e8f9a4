import test from 'ava';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { StatusResponse } from '../../common/wire/api/generated/messages.ts';
import { UpstreamProbe } from '../../proxy/upstream-probe.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

/**
 * When a restarted proxy takes calls if its cluster answers from `upMs` on. Each attempt takes a
 * second.
 */
async function reachedMs(upMs: number): Promise<number> {
  const clock = new SimulatedClock();
  const status = async (): Promise<StatusResponse> => {
    await new Promise<void>((resolve) => clock.after(1_000, resolve));
    if (clock.monotonicMs() - startMs < upMs) throw apiError('noLeader');
    return StatusResponse.create({ version: '3.6.0' });
  };
  const startMs = clock.monotonicMs();
  const probe = new UpstreamProbe({ status } as unknown as ClusterClient, clock);
  let endMs = Number.POSITIVE_INFINITY;
  void probe.reach(5_000).then(() => {
    endMs = clock.monotonicMs() - startMs;
  });
  await clock.runFor(20_000);
  probe.close();
  return endMs;
}

test('a cluster that tells its status only to root has answered', async (t) => {
  let calls = 0;
  const status = async (): Promise<StatusResponse> => {
    calls++;
    throw apiError('permissionDenied');
  };
  const clock = new SimulatedClock();
  const probe = new UpstreamProbe({ status } as unknown as ClusterClient, clock);
  await probe.reach(5_000);
  probe.close();
  t.is(calls, 1);
});

test('a restarted proxy waits for its cluster, but not for ever', async (t) => {
  t.is(await reachedMs(0), 1_000);
  t.is(await reachedMs(2_500), 3_000);
  t.is(await reachedMs(1_000_000), 5_000);
});

test('beside other roles, the status is read only for health checks, which share it for a while', async (t) => {
  const clock = new SimulatedClock();
  let reads = 0;
  const status = async (): Promise<StatusResponse> => {
    reads++;
    return StatusResponse.create({ errors: ['memberID:1 alarm:NOSPACE'] });
  };
  const probe = new UpstreamProbe({ status } as unknown as ClusterClient, clock, { isOnDemand: true });
  await clock.runFor(60_000);
  t.is(reads, 0);
  await Promise.all([probe.refresh(), probe.refresh()]);
  t.deepEqual([reads, probe.alarms()], [1, ['NOSPACE']]);
  await clock.runFor(10_000);
  await probe.refresh();
  t.is(reads, 2);
});

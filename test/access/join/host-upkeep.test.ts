// When a running host renews its certificate while its cluster is busy.

import test from 'ava';
import { HostUpkeep } from '../../../access/join/host-upkeep.ts';
import { digestOf, firstAuthority, newGeneration } from '../../../access/trust/authority.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { sleep } from '../../../common/runtime/wait.ts';
import { authorityRecord } from '../../../registry/records/access/join-records.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const generation = newGeneration('first');

/** The authority has just changed, and each read takes `cluster.readMs`. */
async function afterChange(readMs: number) {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const cluster = { readMs: 0, renewals: 0, state: 'ready' };
  const signer = digestOf(generation);
  const state = { node: 'a', certificate: generation.certificate, signer, reported: signer, serial: 0 };
  const identity = {
    self: { node: 'a' },
    state: { ...state, issuedMs: 0, dueMs: Number.POSITIVE_INFINITY },
    async setEndpoints() {},
    async renew() {
      cluster.renewals++;
      Object.assign(identity.state, { serial: 1, dueMs: Number.POSITIVE_INFINITY });
    },
  };
  const publish = (serial: number) =>
    etcd.put(authorityRecord.key(), JSON.stringify({ ...firstAuthority([generation], 0), serial, spreadMs: 0 }));
  publish(0);
  const upkeep = new HostUpkeep(identity as never, { clock, random: seededRandom(1), log: silentLogger } as never);
  upkeep.follow({
    ...etcd.service,
    async range(request, call) {
      await sleep(clock, Math.min(cluster.readMs, 5_000));
      if (cluster.readMs > 5_000) throw new Error('no answer');
      return etcd.service.range(request, call);
    },
    endpointStatus: () => [{ endpoint: 'https://core:2379', state: cluster.state } as never],
    listedMembers: () => [],
  });
  await clock.runFor(5_000);
  cluster.readMs = readMs;
  publish(1);
  return { clock, cluster, identity, upkeep };
}

test('a host follows a changed authority at once if the cluster has room', async (t) => {
  const { clock, cluster } = await afterChange(10);
  await clock.runFor(2_000);
  t.is(cluster.renewals, 1);
});

test('a host follows a changed authority only when a slow or silent cluster has room again', async (t) => {
  for (const readMs of [2_000, 60_000]) {
    const { clock, cluster } = await afterChange(readMs);
    await clock.runFor(120_000);
    t.is(cluster.renewals, 0);
    cluster.readMs = 10;
    await clock.runFor(70_000);
    t.is(cluster.renewals, 1);
  }
});

test('a certificate that becomes due is renewed although the cluster answers no reads', async (t) => {
  const { clock, cluster, identity } = await afterChange(60_000);
  await clock.runFor(10_000);
  identity.state.dueMs = 0;
  await clock.runFor(70_000);
  t.is(cluster.renewals, 1);
});

test('a host without a connection does not wait for room', async (t) => {
  const { clock, cluster } = await afterChange(60_000);
  await clock.runFor(10_000);
  cluster.state = 'failed';
  await clock.runFor(70_000);
  t.is(cluster.renewals, 1);
});

test('a host that stops while it waits for room does not renew', async (t) => {
  const { clock, cluster, upkeep } = await afterChange(2_000);
  await clock.runFor(10_000);
  upkeep.close();
  await clock.runFor(60_000);
  t.is(cluster.renewals, 0);
});

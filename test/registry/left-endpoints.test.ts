// For how long callers filter the ports of a removed host. intentions/hosts.integration.test.ts has the packets.

import test from 'ava';
import { JoinStore } from '../../access/join/join-store.ts';
import { dropLeftEndpoints, leaveEndpoints } from '../../access/join/left-endpoints.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

test('a place stays through a restart of its instance, and goes after ten minutes of silence', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const store = new JoinStore(etcd.service, () => outgoingCall());
  etcd.put('/rollcall/guard/places/db/old~10.0.0.5~5432', '');
  etcd.put('/rollcall/nodes/old', '10.0.0.5');
  await clock.outcome(leaveEndpoints(store, 'old', ['db', 'db']));
  let silences: ReadonlyMap<string, number> = new Map();
  const staysAt = async (minute, result) => {
    const options = { log: silentLogger, nowMs: minute * 60_000, isRemoved: () => true, reach: async () => result };
    silences = await clock.outcome(dropLeftEndpoints(store, silences, options));
    return '/rollcall/guard/places/db/~10.0.0.5~5432' in etcd.values;
  };

  for (const [minute, result] of [
    [0, 'dead'],
    [9, 'alive'],
    [10, 'dead'],
    [19, 'dead'],
  ])
    t.true(await staysAt(minute, result));
  t.false(await staysAt(20, 'dead'));
});

test('a place that the core nodes cannot reach stays while its port answers at another address', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const store = new JoinStore(etcd.service, () => outgoingCall());
  for (const address of ['10.0.0.5', 'fd00::5']) etcd.put(`/rollcall/guard/places/db/old~${address}~5432`, '');
  await clock.outcome(leaveEndpoints(store, 'old', ['db']));
  const reach = async (address) => (address === '10.0.0.5' ? 'alive' : 'dead');
  let silences: ReadonlyMap<string, number> = new Map();
  for (const nowMs of [0, 3_600_000])
    silences = await clock.outcome(
      dropLeftEndpoints(store, silences, { log: silentLogger, nowMs, isRemoved: () => true, reach }),
    );
  t.true('/rollcall/guard/places/db/~fd00::5~5432' in etcd.values);
});

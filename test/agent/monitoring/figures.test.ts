import test from 'ava';
import { ConsulFigures } from '../../../agent/monitoring/consul-figures.ts';
import { coreHealth } from '../../../agent/monitoring/operator-routes.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Member, StatusResponse } from '../../../common/wire/api/generated/messages.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('the JSON has the calls of the last whole interval, and Prometheus gets all', async (t) => {
  const clock = new SimulatedClock();
  const figures = new ConsulFigures(clock, () => ({
    heapBytes: 1,
    residentBytes: 2,
    certificateEndsMs: clock.wallMs() + 5000,
  }));
  const counts = () => (figures.json().Counters as { Count: number }[]).map(({ Count }) => Count);
  for (const hasFailed of [false, true, false]) figures.countCall(hasFailed);

  t.deepEqual(counts(), [0, 0]);
  await clock.runFor(10_000);
  t.deepEqual(counts(), [3, 1]);
  await clock.runFor(10_000);
  t.deepEqual(counts(), [0, 0]);
  t.regex(
    figures.text(),
    /^consul_agent_tls_cert_expiry 5\n.*^consul_client_rpc 3\n.*^consul_client_rpc_failed 1\n$/ms,
  );
});

test('a member is healthy if it follows the leader closely', (t) => {
  const told = (more: object = {}) => StatusResponse.create({ leader: 1n, raftTerm: 2, raftIndex: 9000, ...more });
  const summary = (statuses: (StatusResponse | Error)[], isLed = true) => {
    const asked = statuses.map((status, at) => ({
      status,
      member: Member.create({ id: BigInt(at + 1), isLearner: at === 3 }),
    }));
    const { failureTolerance, isHealthy, nodes } = coreHealth(asked, isLed);
    return `${nodes.map((it) => (it.isLeader ? 'L' : it.isHealthy ? '+' : it.isAlive ? '-' : 'x')).join('')} ${isHealthy} ${failureTolerance}`;
  };
  const [dead, denied] = [new Error('refused'), apiError('permissionDenied')];

  t.is(summary([told(), told(), told()]), 'L++ true 1');
  t.is(summary([told(), told(), told(), dead]), 'L++x false 1', 'a learner does not count for the majority');
  t.is(summary([told(), told({ raftIndex: 10 }), told()]), 'L-+ false 0');
  t.is(summary([told(), told(), told({ leader: 3n, raftTerm: 1 })]), 'L+- false 0', 'an old leader that is cut off');
  t.is(summary([told(), dead, dead], false), '-xx false 0');
  t.is(summary([denied, denied, denied]), '+++ true 1', 'etcd tells only root');
});

// A host on a simulated clock, with a guard and a disk that take everything.

import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { HostIntentions } from '../../../network/intentions/host-intentions.ts';
import { digestOf, emptyPlan } from '../../../network/intentions/plan.ts';
import { IntentionTable } from '../../../registry/records/intentions/intention-table.ts';
import { ProblemList } from '../../../registry/records/nodes/problem-list.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('the first port of an enforced service is closed before the registry notices a silent cluster', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const intentions = new IntentionTable();
  t.is(intentions.put('db', JSON.stringify({ mode: 'enforce', callers: ['billing'] }), 1), undefined);
  let [plan, offers, isSilent] = [emptyPlan, [], false];
  const range = (...given) => (isSilent ? new Promise(() => {}) : etcd.service.range(...given));
  const disk = { read: async () => Buffer.alloc(0), replace: async () => {}, makeDirectory: async () => {} };
  const opening = HostIntentions.open({
    ...{ clock, random: seededRandom(1), log: silentLogger, disk, dataDir: '/data' },
    ...{ node: 'data', callers: [], stamped: [], trusted: [0], isOut: () => false, allows: () => true },
    service: { ...etcd.service, range, memberList: async () => ({ members: [] }) },
    askForRights: async () => ({ refused: [] }),
    registry: {
      home: { catalog: { routing: { intentions } }, freshness: 'live', isLoading: false },
      status: { problems: new ProblemList(undefined) },
      onChange: () => () => {},
      read() {},
    },
    guard: {
      async ask(next = plan) {
        plan = next;
        return { digest: digestOf(plan), isOpen: false, sshPorts: [], knocks: [] };
      },
      isOpen: () => false,
      close() {},
    },
    machine: {
      kernelId: 'boot',
      interfaces: () => [['10.0.0.2']],
      listeners: async () => [],
      ownPlaces: async () => [],
    },
  });
  const host = await clock.outcome(opening);
  host.attach(() => ({ advertised: '10.0.0.2', offers: () => offers, containers: [] }));
  host.start();
  await clock.runFor(10_000);

  [isSilent, offers] = [true, [{ service: 'db', host: '10.0.0.2', port: 5432, isTrusted: true }]];
  host.changed();
  await clock.runFor(200);
  t.deepEqual(plan.doors, [], 'the allowed callers of a running server get no reset for an ordinary read');
  host.changed();
  await clock.runFor(400);
  t.like(plan.doors, [{ isEnforced: true, places: [{ address: '10.0.0.2', port: 5432 }], sources: [] }]);
  t.deepEqual(plan.doors[0].kept, ['0.0.0.0/0', '::/0'], 'nobody knows yet whose connections are allowed');
});

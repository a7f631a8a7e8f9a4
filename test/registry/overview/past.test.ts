// The overview at an earlier time is what was live then. The real writer makes the journal, over a model of etcd.

import assert from 'node:assert/strict';
import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { LeaseRevokeRequest, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../../common/wire/api/txn.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { matchesWords } from '../../../registry/journal/entry-words.ts';
import { JournalWriter } from '../../../registry/journal/journal-writer.ts';
import { Keeper } from '../../../registry/keeper/keeper.ts';
import { conditionOfRow } from '../../../registry/overview/condition.ts';
import { knownNodes, knownServices, serviceHealth } from '../../../registry/overview/health.ts';
import { historyOf } from '../../../registry/overview/history.ts';
import { registryAt } from '../../../registry/overview/past.ts';
import type { NodeRow, ServiceRow } from '../../../registry/overview/rows.ts';
import { drainedKey, nodeDrainRecords } from '../../../registry/records/drains/drained-instances.ts';
import { journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { changeTexts, journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { instanceKey, nodeKey, rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { heldKey, holdRecords } from '../../../registry/records/leases/held-record.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { failedNodeRecords } from '../../../registry/records/nodes/node.ts';
import { rulesRecords } from '../../../registry/records/routing/service-rules.ts';
import fc from '../../harness/fast-check.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const checksOf = {
  passing: [],
  warning: [{ id: 'http', status: 'warning', output: '429' }],
  critical: [{ id: 'http', status: 'critical', output: '500' }],
  maintenance: [{ id: '_service_maintenance:x', status: 'critical', output: 'new disk' }],
};
const verbs = [
  ...['write', 'write', 'write', 'deregister', 'drain', 'drain', 'undo', 'write drained', 'deregister drained'],
  ...['drain host', 'undo host', 'kill', 'kill and hold', 'end hold', 'stop', 'split', 'new keeper'],
];
const steps = fc.array(
  fc.record({
    verb: fc.constantFrom(...verbs),
    node: fc.constantFrom('host-a', 'host-b'),
    service: fc.constantFrom('web', 'web', 'db'),
    health: fc.constantFrom(...Object.keys(checksOf)),
    tag: fc.constantFrom('v1', 'v2'),
  }),
  { minLength: 12, maxLength: 30 },
);

/** Random cases can miss a state. */
const throughEveryState = [
  ...['warning', 'critical', 'maintenance', 'passing'].map((health) => ({ verb: 'write', health })),
  ...['drain', 'undo', 'kill and hold', 'end hold', 'write'].map((verb) => ({ verb })),
  { verb: 'write', node: 'host-b', tag: 'v2' },
  ...['split', 'kill'].map((verb) => ({ verb })),
];

function site() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const options = { service: etcd.service, clock, random: seededRandom(1), log: silentLogger, prefix: '/rollcall/' };
  const elect = (): Keeper => {
    const duties = (context) => [new JournalWriter({ ...options, ...context, reach: async () => 'alive' })];
    const elected = new Keeper({ ...options, name: 'keeper', duties });
    elected.start();
    return elected;
  };
  let keeper = elect();
  const leases = new Map<string, bigint>();
  const txn = (...success) => etcd.service.txn(TxnRequest.create({ success }), outgoingCall());
  const start = (node: string): bigint => {
    const lease = BigInt(1_000 + etcd.revision);
    etcd.grant(lease, 100_000);
    etcd.put(
      leaseRecordKey(node, lease),
      leaseRecords.format({ node, holder: 'agent', ttlSeconds: 15, since: 1 }),
      lease,
    );
    etcd.put(nodeKey(node), JSON.stringify({ address: '10.0.0.1', zone: `z${lease}`, meta: { rack: node } }), lease);
    etcd.delete(failedNodeRecords.key(node));
    return lease;
  };
  const end = async (node: string, isExpiry: boolean): Promise<void> => {
    const id = leases.get(node);
    if (id === undefined) return;
    leases.delete(node);
    const record = etcd.values[nodeKey(node)];
    if (!isExpiry) etcd.delete(leaseRecordKey(node, id));
    await etcd.service.leaseRevoke(LeaseRevokeRequest.create({ id }), outgoingCall());
    if (isExpiry) etcd.put(failedNodeRecords.key(node), record);
  };
  const act = async ({ health = 'passing', node = 'host-a', service = 'web', tag = 'v1', verb }): Promise<void> => {
    const slot = `${node}~${service}-1~x`;
    const [key, mark, hold] = [instanceKey, drainedKey, heldKey].map((keyOf) => keyOf(service, slot));
    const [checks, stored] = [checksOf[health], etcd.values[key]];
    const facts = { localId: `${service}-1`, node, address: '10.0.0.1', port: 80, tags: [tag] };
    const value = JSON.stringify({ ...facts, status: checks[0]?.status ?? 'passing', checks });
    if (verb.startsWith('write')) {
      const lease = leases.getOrInsertComputed(node, start);
      await txn(put(key, value, lease), ...(verb === 'write' ? [] : [put(mark, '{}')]));
      etcd.delete(hold);
    } else if (verb === 'deregister') etcd.delete(key);
    else if (verb === 'deregister drained') await txn(remove(key), remove(mark));
    else if (verb === 'drain') etcd.put(mark, '{}');
    else if (verb === 'undo') etcd.delete(mark);
    else if (verb === 'drain host') etcd.put(nodeDrainRecords.key(node), '{}');
    else if (verb === 'undo host') etcd.delete(nodeDrainRecords.key(node));
    else if (verb === 'end hold') etcd.delete(hold);
    else if (verb === 'split') etcd.put(rulesRecords.key(service), JSON.stringify({ split: [{ tag, percent: 0 }] }));
    else if (verb === 'new keeper') {
      await clock.outcome(keeper.close());
      keeper = elect();
    } else await end(node, verb !== 'stop');
    if (verb === 'kill and hold' && stored !== undefined) {
      const times = { sinceMs: clock.wallMs(), untilMs: clock.wallMs() + 3_600_000 };
      etcd.put(hold, holdRecords.format({ ...times, reason: 'its port answers', value: stored }));
    }
    await clock.runFor(5_000);
  };
  const read = () => {
    const layout = rollcallLayout();
    const catalog = new Catalog([layout]);
    catalog.load(layout, [...etcd.rows.values()], etcd.revision);
    const batches = Object.entries(etcd.values).filter(([name]) => name.startsWith(journalRecords.prefix));
    return {
      catalog,
      entries: batches.sort().flatMap(([, value]) => journalRecords.parse(Buffer.from(value)).entries),
    };
  };
  return { act, clock, read, close: () => clock.outcome(keeper.close()) };
}

/** Without what only the present has: the last hour, and the words and times of problems. */
function shown(rows: readonly ServiceRow[], nodes: Iterable<NodeRow>) {
  const kept = rows.map(({ addresses, answered, ids, label, nodes, states, tags, tolerated, total }) => [
    label,
    { addresses, answered, ids, nodes, states, tags, tolerated, total },
  ]);
  return { services: Object.fromEntries(kept), nodes: Object.fromEntries(Array.from(nodes, (it) => [it.name, it])) };
}

test('each past moment shows the services and hosts that were live then', async (t) => {
  const seen = new Set<string>();
  const property = fc.asyncProperty(steps, async (all) => {
    const { act, clock, close, read } = site();
    await clock.runFor(2_000);
    const moments = new Map<number, ReturnType<typeof shown>>();
    for (const step of all) {
      await act(step);
      const { catalog, entries } = read();
      const nowMs = clock.wallMs() - 1;
      const facts = { catalog, history: historyOf(entries), troubles: new Map(), vacancies: new Map(), nowMs };
      const rows = knownServices(facts).map((service) => serviceHealth(service, facts).row);
      moments.set(nowMs, shown(rows, knownNodes(facts)));
      for (const letter of rows.map(({ states }) => states).join('')) seen.add(letter);
    }
    const { catalog, entries } = read();
    await close();
    for (const [atMs, live] of moments) {
      const { nodes, services } = registryAt(catalog, entries, atMs);
      assert.deepEqual(
        shown(
          services.map(({ row }) => row),
          nodes,
        ),
        live,
      );
    }
  });
  await fc.assert(property, { numRuns: 41, examples: [[throughEveryState]] });
  t.is([...seen].sort().join(''), 'cdghmpwz', 'the cases have reached every state');
});

test('the journal has the health of an instance before, during and after its drain', async (t) => {
  const { act, clock, close, read } = site();
  await clock.runFor(2_000);
  await act({ verb: 'write', health: 'critical' });
  await act({ verb: 'drain' });
  await act({ verb: 'write', health: 'passing' });
  await act({ verb: 'write', health: 'warning' });
  await act({ verb: 'undo' });
  const entries = read().entries.filter(({ kind }) => kind === 'instance');
  t.deepEqual(
    entries.map((entry) => `${entry.event}: ${changeTexts(entry).before} > ${changeTexts(entry).after}`),
    [
      'registered: absent > critical',
      'draining: critical > draining (critical)',
      'status: draining (critical) > draining',
      'status: draining > draining (warning)',
      'status: draining (warning) > warning',
    ],
  );
  t.deepEqual(
    entries.filter((entry) => matchesWords(entry, ['critical', 'warning'])),
    [entries[0], entries[4]],
    'a drained instance alarms nobody',
  );
  await close();
});

test('drains of a failing instance are no flapping, and a drained host shows in what registers there', async (t) => {
  const { act, clock, close, read } = site();
  await clock.runFor(2_000);
  await act({ verb: 'write', node: 'host-b' });
  await act({ verb: 'write', health: 'critical' });
  for (let round = 0; round < 5; round++) for (const verb of ['drain', 'undo']) await act({ verb });
  const { catalog, entries } = read();
  const facts = { catalog, history: historyOf(entries), troubles: new Map(), vacancies: new Map() };
  t.is(
    conditionOfRow(serviceHealth({ label: 'web', name: 'web' }, { ...facts, nowMs: clock.wallMs() }).row),
    'failing',
  );

  for (const verb of ['drain', 'write', 'drain host']) await act({ verb });
  await act({ verb: 'write', service: 'db' });
  t.like(read().entries.at(-1), { service: 'db', cause: 'its node is drained, so clients do not get it' });
  const { services } = registryAt(read().catalog, read().entries, clock.wallMs() - 1);
  t.deepEqual(
    services.flatMap(({ instances }) => instances.flatMap((it) => (it.state === 'draining' ? it.problem() : []))),
    Array(2).fill('is draining: it gets no new work'),
  );
  await close();
});

test('a journal of release 0.7.0 opens whole, and has a past', (t) => {
  const subject = '"service":"web","name":"web-1","slot":"host-a~web-1~x","node":"host-a"';
  const stored = `{"through":9,"entries":[
    {"at":10,"event":"registered","kind":"node","name":"host-a","node":"host-a","revision":2},
    {"at":10,"event":"registered",${subject},"after":"passing","revision":3},
    {"at":20,"event":"draining",${subject},"before":"passing","after":"draining","actor":"alice","revision":4},
    {"at":30,"event":"status",${subject},"before":"draining","after":"passing","revision":5},
    {"at":35,"event":"rules-changed","kind":"rules","service":"web","name":"web","cause":"split v2=0","revision":6},
    {"at":40,"event":"status",${subject},"before":"passing","after":"critical","maintenance":true,"revision":7},
    {"at":50,"event":"expired",${subject},"before":"critical","wasMaintenance":true,"revision":8},
    {"at":50,"event":"expired","kind":"node","name":"host-a","node":"host-a","revision":8}]}`;
  const { entries } = journalRecords.parse(Buffer.from(stored));
  t.deepEqual(JSON.parse(journalRecords.format({ through: 9, entries })), JSON.parse(stored));
  t.deepEqual(
    [15, 25, 35, 45, 55].map((atMs) => {
      const { nodes, services } = registryAt(new Catalog([rollcallLayout()]), entries, atMs);
      return `${services[0].row.ids} ${services[0].row.states} ${nodes[0].name} ${nodes[0].gone ?? 'up'}`;
    }),
    ['web-1 p host-a up', 'web-1 d host-a up', 'web-1 p host-a up', 'web-1 m host-a up', 'web-1 g host-a 50'],
  );
});

test('the past has the errors that proxies reported then, and the services that had only callers', (t) => {
  const subject = { service: 'web', name: 'web-1', slot: 'web-1', node: 'host-1' };
  const text = 'the only host that calls it sees errors: 52 % 5xx';
  const passing = { status: 'passing', isServing: true } as const;
  const entries = [
    journalEntry({ ...subject, atMs: 10, kind: 'instance', event: 'registered', after: passing }),
    journalEntry({ ...subject, atMs: 20, kind: 'traffic', event: 'errors', cause: text }),
    journalEntry({ ...subject, atMs: 30, kind: 'traffic', event: 'errors-ended' }),
    journalEntry({ ...subject, atMs: 40, kind: 'instance', event: 'deregistered', before: passing }),
    journalEntry({ service: 'web', name: 'web', atMs: 50, kind: 'service', event: 'no-instance' }),
  ];
  const rowAt = (atMs: number) => registryAt(new Catalog([rollcallLayout()]), entries, atMs).services[0]?.row;
  t.deepEqual(
    [15, 25, 35].map((atMs) => rowAt(atMs).errors),
    [undefined, [{ index: 0, since: 20, text }], undefined],
  );
  t.deepEqual([rowAt(45), rowAt(55).vacantSince], [undefined, 50]);
});

// What a token sees of the registry through ranges, transactions and watches.

import test from 'ava';
import { Rights } from '../../../access/acl/rights.ts';
import { recordRules, visibleValue } from '../../../access/acl/visible-records.ts';
import { visibleRegistry } from '../../../access/acl/visible-registry.ts';
import { eachKey } from '../../../common/client/pages.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { get, isAbsent, put } from '../../../common/wire/api/txn.ts';
import { OnDemandRegistry } from '../../../registry/on-demand-registry.ts';
import { JournalFollower } from '../../../registry/overview/journal-follower.ts';
import { TroubleFollower } from '../../../registry/overview/trouble-follower.ts';
import { VacancyFollower } from '../../../registry/overview/vacancy-follower.ts';
import { aclRecords } from '../../../registry/records/access/acl-records.ts';
import { joinTokenRecords } from '../../../registry/records/access/join-records.ts';
import { noteRecords } from '../../../registry/records/journal/change-note.ts';
import { kvRecords } from '../../../registry/records/kv/kv-records.ts';
import { skydnsLayout } from '../../../registry/records/layouts/foreign-layouts.ts';
import { recordKinds } from '../../../registry/records/record-kinds.ts';
import { queryRecords } from '../../../registry/records/routing/prepared-query.ts';
import { UsageCache } from '../../../registry/usage/usage-cache.ts';
import { describeEvent, ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { testCall as call } from '../../harness/test-node.ts';
import { rule } from './records.ts';

const limited = ['read service *', 'deny service secret*', 'read node *', 'deny node secret*'];
const instance = { address: '10.0.0.1', port: 80 };
const place = (service: string, node: string) => ({ service, slot: `${node}~a~m`, node });
const places = [place('web', 'open'), place('secret', 'open'), place('web', 'secret')];
const uses = [
  { name: 'web', how: 'dns', caller: { service: 'secret', evidence: 'token' } },
  { name: 'secret', how: 'dns' },
];
const complaints = places.map((it) => ({ ...it, requests: 9, failed: 9, kind: 'status', sinceMs: 1 }));
const entries = [
  ...places.map((it) => ({ ...it, at: 1, event: 'registered', name: 'a', after: 'passing', actor: 'bo on secret' })),
  { at: 2, event: 'expired', kind: 'node', name: 'secret' },
  { at: 3, event: 'no-instance', kind: 'service', name: 'old', cause: 'callers on secret' },
  { at: 4, event: 'of-a-later-release', name: 'secret' },
];

/** Everything that `limited` hides has `secret` in its key or value. */
const records: Record<string, unknown> = {
  ...Object.fromEntries(
    places.flatMap(({ service, slot }) => [
      [`services/${service}/${slot}`, instance],
      [`registry/failed/${service}/${slot}`, instance],
      [`registry/drained/${service}/${slot}`, {}],
      [`registry/held/${service}/${slot}2`, { sinceMs: 1, untilMs: 9e12, value: JSON.stringify(instance) }],
    ]),
  ),
  'services/web/consul.sync~x~m': { ...instance, sourceNode: 'secret' },
  'services/web/plain': { ...instance, node: 'secret' },
  'services/web/secret~damaged~m': '{',
  'nodes/open': { address: '10.0.0.1', problems: ['may not register secret'] },
  'nodes/secret': { address: '10.0.0.2' },
  'registry/keeper': { name: 'host on secret' },
  'registry/names/secret': '',
  'registry/labels/secret': { names: ['secret'], decided: 1, deleted: 0 },
  'registry/leases/secret~1': { node: 'secret', ttlSeconds: 9 },
  'registry/syncs/consul.sync/nodes/secret': {},
  'registry/syncs/consul.sync/status': { term: 1, problems: ['secret'] },
  'journal/00000000000001': { through: 1, members: { secret: true }, entries },
  'journal/00000000000002': { through: 2, entries: [entries[1]] },
  'answering/host-on-open~1': { name: 'host on open', revision: 1, follows: { secret: 1 }, open: places, complaints },
  'answering/host-on-secret~2': { name: 'host on secret', revision: 1 },
  'usage/callers/open~host': { writtenMs: 1, uses, missing: uses },
  'usage/callers/secret~host': { writtenMs: 1, uses },
  'usage/traffic/open~host': { spanMs: 1, services: ['web', 'secret'], instances: complaints },
  'usage/looks/1': { service: 'secret' },
  'usage/vacant/old': { name: 'old', alarmMs: 1 },
  'usage/vacant/secret': { name: 'secret', alarmMs: 1 },
  'routing/policies/secret': {},
  'routing/intentions/secret': { mode: 'log' },
  'routing/intentions/web': { mode: 'log', callers: ['web', 'secret'] },
  ...Object.fromEntries(
    places.flatMap(({ node, service }) => [
      [`guard/callers/${service}/${node}`, { filters: [{ service: 'secret' }] }],
      [`guard/places/${service}/${node}~10.0.0.1~80`, ''],
    ]),
  ),
  'guard/reports/secret': {},
  'guard/reports/open': {
    callers: [{ name: 'secret' }],
    confirmed: [{ service: 'secret' }, { service: 'web', gaps: ['the port belongs to secret'] }],
    seen: [
      { service: 'secret', kind: 'user' },
      { service: 'web', kind: 'user', callers: ['secret'] },
      ...['check', 'address'].map((kind) => ({ service: 'web', kind, who: 'secret' })),
    ],
    owns: ['secret'],
  },
  'journal/00000000000003': {
    through: 3,
    entries: [{ at: 5, event: 'intention-changed', kind: 'rules', name: 'web', cause: 'allowed secret' }],
  },
};
const credentials = {
  '/rollcall/routing/datacenters/dc2': '{"urls":["http://127.0.0.1:1"],"link":{"secret":"password"}}',
  '/rollcall/routing/queries/1': '{"Token":"password"}',
  '/rollcall/acl/tokens/1': 'password',
  '/rollcall/events/1': 'password',
  '/rollcall/of-a-later-release': 'password',
  '/rollcall-kv/data/a': 'password',
  '/rollcall-join/links/dc2': 'password',
  '/other': 'password',
};

function viewOf(rules: readonly string[], rows = records) {
  const etcd = new ModelEtcd();
  const set = (key: string, value: unknown): number =>
    etcd.put(`/rollcall/${key}`, typeof value === 'string' ? value : JSON.stringify(value));
  for (const [key, value] of Object.entries(rows)) set(key, value);
  etcd.putAll(Object.entries(credentials));
  const rights = new Rights(rules.map((text) => ({ ...rule(text), from: 'a test' })));
  const service = visibleRegistry(etcd.service, (need) => rights.decide(need).isAllowed, [skydnsLayout('/skydns/')]);
  const read = async (request: Partial<m.RangeRequest>) => service.range(m.RangeRequest.create(request), call);
  const dump = async (range = { key: Buffer.of(0), rangeEnd: Buffer.of(0) } as Partial<m.RangeRequest>) =>
    (await read(range)).kvs.map(({ key, value }) => `${key} ${value}`).join('\n');
  return { etcd, set, service, read, dump };
}

test('a kind of key without a rule is hidden, also from a token that may read everything', (t) => {
  const hidden = recordKinds.filter(({ prefix }) => !recordRules.has(prefix));
  const shown = hidden.filter((kind) =>
    visibleValue(() => true, { key: Buffer.from(kind.key(kind.rest)), value: Buffer.from('{}') }),
  );
  t.deepEqual(shown, []);
  for (const kind of [aclRecords, queryRecords, kvRecords, joinTokenRecords, noteRecords])
    t.true(hidden.includes(kind));
});

test('no key and no value of the view names a hidden service or node', async (t) => {
  const text = await viewOf(limited).dump();
  t.notRegex(text, /secret|password|00000000000002/);
  for (const kind of ['services', 'registry/failed', 'registry/drained', 'registry/held'])
    t.true(text.includes(`/rollcall/${kind}/web/open~a~m`), kind);
});

test('a token that reads the whole catalog gets its records unchanged, but no credential', async (t) => {
  const { dump, etcd } = viewOf(['read service *', 'read node *', 'write acl', 'write key *']);
  const text = await dump();
  t.notRegex(text, /password/);
  t.regex(text, /datacenters\/dc2 \{"urls"/);
  const changed = Object.keys(records).filter((key) => !text.includes(`${key} ${etcd.values[`/rollcall/${key}`]}`));
  // It has an entry that this release cannot judge.
  t.deepEqual(changed, ['journal/00000000000001']);
});

test('the rule for a name with a slash shows its instance and its drain mark', async (t) => {
  const rows = {
    'services/team-a-db/open~a~m': { ...instance, givenName: 'team-a/db' },
    'registry/drained/team-a-db/open~a~m': {},
  };
  t.regex(await viewOf(['read service team-a/*', 'read node *'], rows).dump(), /drained\/team.*\n.*services\/team/s);
  t.notRegex(await viewOf(['read service team-a-db', 'read node *'], rows).dump(), /services/);
});

test('the instances of another layout follow the same rule', async (t) => {
  const { dump, etcd } = viewOf(limited);
  for (const name of ['web', 'secret']) etcd.put(`/skydns/${name}/1`, '{"host":"10.0.0.1"}');
  t.is(await dump(prefixRange('/skydns/')), '/skydns/web/1 {"host":"10.0.0.1"}');
});

test('pages, counts and orders of the view are those of a cluster without the hidden keys', async (t) => {
  const hidden = Array.from({ length: 450 }, (_, i) => [`services/secret/open~${i}~m`, instance]);
  const shown = ['a', 'b', 'x'].map((name) => [`services/${name}/open~a~m`, instance]);
  const [whole, bare] = [
    viewOf(limited, Object.fromEntries([...shown, ...hidden])),
    viewOf(limited, Object.fromEntries(shown)),
  ];
  const range = prefixRange('/rollcall/services/');
  const requests = [{ limit: 1 }, { limit: 2, keysOnly: true }, { limit: 3 }, { countOnly: true, limit: 1 }];
  for (const request of [...requests, { limit: 2, sortOrder: 2 }, { limit: 1, minModRevision: 5 }]) {
    const [one, other] = await Promise.all([whole, bare].map(({ read }) => read({ ...range, ...request })));
    t.deepEqual({ ...one, header: 0 }, { ...other, header: 0 });
  }
  const keys: string[] = [];
  await eachKey(whole.read, { ...range, limit: 1 }, ({ key }) => keys.push(key.toString().split('/')[3]!));
  t.deepEqual(keys, ['a', 'b', 'x']);
  t.like(await whole.read({ ...prefixRange('/rollcall/services/secret/'), limit: 1 }), { count: 0, more: false });
  await t.throwsAsync(whole.read({ ...range, sortTarget: m.RangeRequestSortTarget.VALUE }), { message: /sort/ });
});

test('the view refuses writes and conditions, and reads a transaction of ranges', async (t) => {
  const { etcd, service } = viewOf(limited);
  const { revision } = etcd;
  const txn = async (request: Partial<m.TxnRequest>) => service.txn(m.TxnRequest.create(request), call);
  const denied = { message: /permission denied/ };
  await t.throwsAsync(async () => service.put(m.PutRequest.create({ key: Buffer.from('a') }), call), denied);
  await t.throwsAsync(txn({ success: [put('/rollcall/nodes/open', '')] }), denied);
  await t.throwsAsync(txn({ compare: [isAbsent('/rollcall/nodes/secret')] }), denied);
  const { responses } = await txn({ success: [get('/rollcall/nodes/open'), get('/rollcall/nodes/secret')] });
  t.deepEqual([etcd.revision, ...responses.map(({ responseRange }) => responseRange!.count)], [revision, 1, 0]);
});

test('a watch of the view shows a key that becomes hidden as deleted, and ends its fragments', async (t) => {
  const { etcd, service, set } = viewOf(limited, {});
  const seen: string[] = [];
  const send = ({ created, events, fragment }: m.WatchResponse): boolean =>
    created ||
    seen.push(
      `${events
        .map(describeEvent)
        .join()
        .replace(/=.*| @.*/, '')}${fragment ? ' …' : ''}`,
    ) > 0;
  const stream = service.watch(call, {
    send,
    writable: true,
    onDrain() {},
    end() {},
    fail: (error) => t.fail(error.message),
  });
  const createRequest = m.WatchCreateRequest.create({ ...prefixRange('/rollcall/'), fragment: true });
  stream.message(m.WatchRequest.create({ createRequest }));
  await new SimulatedClock().settle();
  set('services/web/a', { ...instance, node: 'open' });
  set('services/web/a', { ...instance, node: 'secret' });
  etcd.delete('/rollcall/services/web/a');
  etcd.fragmentEvents = 1;
  etcd.putAll(['open', 'secret'].map((name) => [`/rollcall/nodes/${name}`, '10.0.0.1']));
  await new SimulatedClock().settle();
  t.deepEqual(seen, [
    'put /rollcall/services/web/a',
    'delete /rollcall/services/web/a',
    'put /rollcall/nodes/open …',
    '',
  ]);
});

test("the dashboard's readers follow the view", async (t) => {
  const { etcd, service, set } = viewOf(limited);
  const clock = new SimulatedClock();
  const parts = { service, clock, random: seededRandom(1), log: silentLogger };
  const [registry, usage] = [new OnDemandRegistry(parts), new UsageCache(parts)];
  const [journal, vacancies] = [new JournalFollower(parts), new VacancyFollower(parts)];
  const troubles = new TroubleFollower({ ...parts, usage });
  registry.follow(() => {});
  for (const follower of [journal, vacancies, troubles]) follower.start(() => {});
  await clock.runFor(2_000);
  for (const name of ['new', 'secret2']) set(`services/${name}/open~a~m`, instance);
  etcd.delete('/rollcall/registry/held/web/open~a~m2');
  await clock.runFor(60_000);

  t.is(registry.freshness, 'live');
  t.deepEqual(Array.from(registry.catalog.instances(), (it) => `${it.service}/${it.node}`).sort(), [
    'new/open',
    'web/open',
  ]);
  t.deepEqual(
    journal.entries().map(({ name }) => name),
    ['a', 'old', 'web'],
  );
  t.deepEqual([...vacancies.current.keys()], ['old']);
  t.deepEqual([...troubles.current.get('web')!.bySlot.keys(), troubles.current.size], ['open~a~m', 1]);
  t.deepEqual(
    (await usage.read()).records.flatMap((record) => record.uses.map(({ name }) => name)),
    ['web'],
  );
});

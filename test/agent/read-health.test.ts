import test from 'ava';
import { type ProbeResult, probeResult } from '../../agent/checks/probe.ts';
import { ProbeGate } from '../../agent/checks/probe-gate.ts';
import { parseDefinitions } from '../../agent/definitions/parse-definitions.ts';
import { healthReader } from '../../agent/read-health.ts';
import { ServiceTable } from '../../agent/state/service-table.ts';
import { noRegistrationStore } from '../../agent/store/registration-store.ts';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

/** A registry with these values by key, and a way to change them. */
function registry(values: Readonly<Record<string, object>>) {
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  let revision = 1;
  const load = (next: Readonly<Record<string, object>>): void => {
    revision++;
    const keyValues = Object.entries(next).map(([key, value]) =>
      KeyValue.create({ key: Buffer.from(key), value: Buffer.from(JSON.stringify(value)), modRevision: revision }),
    );
    catalog.load(layout, keyValues, revision);
  };
  load(values);
  return { catalog, load };
}

function agent(yaml: string, catalog: Catalog = registry({}).catalog) {
  const clock = new SimulatedClock();
  let answer: ProbeResult = probeResult('passing', 'fine');
  const readHealth = healthReader({ node: 'host-a', service: (id) => local.get(id), catalog: async () => catalog });
  const local: ServiceTable = new ServiceTable({
    store: noRegistrationStore(),
    clock,
    random: seededRandom(1),
    log: silentLogger,
    gate: new ProbeGate({ clock }),
    node: 'host-a',
    hostAddress: () => '10.0.0.1',
    onChange: () => {},
    probeFor: (target) => async () => (target.kind === 'alias' ? readHealth(target) : answer),
  });
  const { services, problems } = parseDefinitions('x.yaml', yaml, { node: 'host-a' });
  if (problems.length > 0) throw new Error(JSON.stringify(problems));
  local.submitAll(
    'file',
    services.map((definition) => ({ source: 'x.yaml', definition })),
  );
  const aliasOf = (id: string): string => {
    const { status, summary } = local.get(id)!.checks[0]!.state;
    return `${status} ${summary}`;
  };
  return { clock, local, aliasOf, answer: (next: ProbeResult) => (answer = next) };
}

test('an alias check follows a service of the same agent, also through another alias', async (t) => {
  const { clock, aliasOf, answer } = agent(`services:
    - { service: db, id: db, port: 1, checks: [{ tcp: ":1", interval: 1s }] }
    - { service: web, id: web, port: 2, checks: [{ alias: db }] }
    - { service: api, id: api, port: 3, checks: [{ alias: web }] }
    - { service: lost, id: lost, port: 4, checks: [{ alias: nope }] }`);
  await clock.runFor(3_000);
  t.is(aliasOf('web'), 'passing All checks passing.');
  t.is(aliasOf('lost'), 'critical no service with the id nope on this agent');
  answer(probeResult('critical', 'refused'));
  await clock.runFor(4_000);
  t.is(aliasOf('web'), 'critical db is critical; tcp: refused');
  t.is(aliasOf('api'), 'critical web is critical; alias: db is critical; tcp: refused');
});

test('alias checks in a circle say so', async (t) => {
  const { clock, aliasOf } = agent(`services:
    - { service: a, id: a, port: 1, checks: [{ alias: b }] }
    - { service: b, id: b, port: 1, checks: [{ alias: a }] }`);
  await clock.runFor(2_000);
  t.is(aliasOf('a'), 'critical alias checks in a circle: b, a');
});

test('an alias check follows a service or the agent of another node through the registry', async (t) => {
  const db = (status: string) => ({
    '/rollcall/services/db/host-b~db-1~x': { localId: 'db-1', node: 'host-b', address: '10.0.0.2', port: 1, status },
    '/rollcall/nodes/host-b': {
      ...{ name: 'host-b', address: '10.0.0.2', meta: {} },
      checks: status === 'warning' ? [{ id: 'disk', status, output: '95% full' }] : [],
    },
  });
  const { catalog, load } = registry(db('passing'));
  const { clock, aliasOf } = agent(
    `services:
    - { service: a, id: a, port: 1, checks: [{ alias: { node: host-b, service: db-1 } }] }
    - { service: b, id: b, port: 1, checks: [{ alias: { node: host-b } }] }`,
    catalog,
  );
  await clock.runFor(2_000);
  t.deepEqual([aliasOf('a'), aliasOf('b')], ['passing All checks passing.', 'passing the agent of host-b is alive']);
  load(db('warning'));
  await clock.runFor(2_000);
  t.is(aliasOf('a'), 'warning db-1 on host-b is warning');
  t.is(aliasOf('b'), 'warning the agent of host-b is alive; disk: 95% full');
  load({});
  await clock.runFor(2_000);
  t.deepEqual(
    [aliasOf('a'), aliasOf('b')],
    ['critical db-1 on host-b is not registered', 'critical no agent is registered for the node host-b'],
  );
});

import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { Gate } from '../../../network/intentions/gate.ts';
import { emptyPlan } from '../../../network/intentions/plan.ts';
import { RelayGate } from '../../../network/intentions/relay-gate.ts';
import { Attempts } from '../../../proxy/attempts/attempts.ts';
import { limitsFor } from '../../../proxy/attempts/limits.ts';
import { IntentionTable } from '../../../registry/records/intentions/intention-table.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { Registry } from '../../proxy/routes/registry.ts';

test('a listed network admits a machine to a stand-in only by the addresses from which it calls', (t) => {
  const machine = { addresses: ['10.0.1.2', '172.17.0.1'], published: ['10.0.1.2'], callers: [], probers: [] };
  const isAdmittedBy = (network) => {
    const gate = new Gate({ onRefused() {} });
    const intentions = new Map([['db', { mode: 'enforce', callers: [], networks: [network] }]]);
    gate.set({ plan: emptyPlan, machine, intentions });
    return gate.refusalOfStandIn(2002, 'db') === undefined;
  };
  t.deepEqual(['10.0.1.0/24', '172.17.0.0/16'].map(isAdmittedBy), [true, false]);
});

test('a container that is listed by its address passes if its machine has an allowed caller', (t) => {
  const gate = new Gate({ onRefused() {} });
  const intentions = new Map([['db', { mode: 'enforce', callers: ['billing'], networks: ['172.17.0.11/32'] }]]);
  const passingWith = (callers) => {
    gate.set({ plan: emptyPlan, machine: { addresses: [], published: [], callers }, intentions });
    const senders = ['172.17.0.11', '172.17.0.12', 2002, undefined];
    const atHome = senders.filter((it) => !gate.refusalOf(it, { host: '10.0.2.2', port: 5432 }, { service: 'db' }));
    return [atHome, senders.filter((it) => !gate.refusalOfStandIn(it, 'db'))];
  };
  t.deepEqual(passingWith([{ name: 'billing', users: [2001], containers: [] }]), [['172.17.0.11'], ['172.17.0.11']]);
  t.deepEqual(passingWith([]), [[], []]);
});

test('a separate proxy asks again about an open stand-in when its intention is enforced', async (t) => {
  const [clock, intentions] = [new SimulatedClock(), new IntentionTable()];
  const setMode = (mode) => intentions.put('db', JSON.stringify({ mode, callers: ['billing'] }), 1);
  setMode('log');
  const machine = { user: 0, planVersion: () => '', addresses: () => [] };
  const registry = { home: { catalog: { routing: { intentions } } } };
  const { gate } = await clock.outcome(
    RelayGate.open({ clock, random: seededRandom(1), log: silentLogger, machine, registry }),
  );
  let refusal = gate.refusalOfStandIn(undefined, 'db');
  gate.onChange(() => {
    refusal = gate.refusalOfStandIn(undefined, 'db');
  });
  t.is(refusal, undefined);
  setMode('enforce');
  await clock.runFor(1_500);
  t.regex(refusal, /the intention of db does not admit/);
});

test('the proxy waits for the report of a new container before it refuses that', async (t) => {
  const [registry, gate] = [new Registry(), new Gate({ onRefused() {} })];
  registry.set(Object.fromEntries(Array.from({ length: 40 }, (_, id) => [`db/${id}`, {}])));
  const { balancer, clock } = registry;
  const report = (containers, innerAddresses) => {
    const callers = [{ name: 'batch', users: [2001], containers }];
    const machine = { addresses: [], published: [], probers: [], callers, innerAddresses };
    const intentions = new Map([['db', { mode: 'enforce', callers: ['batch'], networks: [] }]]);
    gate.set({ plan: emptyPlan, machine, intentions });
  };
  const [allowed, other, unknown, user] = ['172.17.0.2', '172.17.0.3', '172.17.0.4', 2002];
  const events = [];
  report([], []);
  registry.setRules({ db: { maxConnections: 1 } });
  for (const sender of [other, allowed, allowed, unknown, user]) {
    const open = (leg) => {
      leg.connected();
      events.push([sender, 'connected']);
    };
    const work = { repeat: 'unprocessed', open, abort: ({ kind }) => events.push([sender, kind]), ended() {} };
    new Attempts({ balancer, clock, gate }, work, {
      target: { service: 'db' },
      limits: limitsFor('tcp', { connectTimeoutMs: 1_000 }),
      sender,
    }).start();
  }
  await clock.runFor(500);
  t.deepEqual(events.splice(0), [[user, 'denied']]);
  report([allowed], [allowed, other]);
  await clock.runFor(1);
  t.deepEqual(events.splice(0).sort(), [
    [allowed, 'connected'],
    [other, 'denied'],
  ]);
  await clock.runFor(3_000);
  t.deepEqual(events, [
    [allowed, 'full'],
    [unknown, 'denied'],
  ]);
});

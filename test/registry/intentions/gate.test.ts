import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { Gate } from '../../../registry/intentions/gate.ts';
import { emptyPlan } from '../../../registry/intentions/plan.ts';
import { RelayGate } from '../../../registry/intentions/relay-gate.ts';
import { IntentionTable } from '../../../registry/model/intention-table.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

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

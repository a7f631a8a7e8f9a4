// A host that calls db, whose instance is on another machine. Its kernel and its disk outlast its processes.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { get, put, remove } from '../../../common/wire/api/txn.ts';
import { HostIntentions } from '../../../network/intentions/host-intentions.ts';
import { digestOf, emptyPlan, filtersOf } from '../../../network/intentions/plan.ts';
import { Verdicts } from '../../../network/intentions/verdict.ts';
import {
  callerKey,
  callerRecords,
  endpointKey,
  guardReportRecords,
} from '../../../registry/records/intentions/guard-records.ts';
import { IntentionTable } from '../../../registry/records/intentions/intention-table.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const place = { address: '10.0.0.2', port: 5432 };
const [billing, stranger] = [1001, 1002];

class Machine {
  clock = new SimulatedClock();
  etcd = new ModelEtcd(this.clock);
  home = { catalog: { routing: { intentions: new IntentionTable() } }, freshness: 'live', isLoading: false };
  problems = new Map();
  files = new Map();
  plan = emptyPlan;
  hasGuard = true;
  interfaces = [['10.0.0.1']];
  containers = [];
  /** Replaces the fields of the caller, as a look-up of its user does. */
  found = {};
  #host;
  #revision = 0;

  static async calling(users) {
    const machine = new Machine();
    machine.allow(['billing']);
    await machine.ask(put(endpointKey('db', 'data', place), ''));
    await machine.restart(users);
    return machine;
  }

  get admitted() {
    return [billing, stranger].filter((user) => !new Verdicts(this.plan, ['10.0.0.1']).refusal(user, place));
  }

  allow(callers, networks = []) {
    this.home.catalog.routing.intentions.put(
      'db',
      JSON.stringify({ mode: 'enforce', callers, networks }),
      ++this.#revision,
    );
  }

  ask(operation) {
    return this.clock.outcome(this.etcd.service.txn(TxnRequest.create({ success: [operation] }), outgoingCall({})));
  }

  async record() {
    const { responses } = await this.ask(get(callerKey('billing', 'app')));
    return callerRecords.parse(responses[0].responseRange.kvs[0].value);
  }

  async obstacles() {
    const { responses } = await this.ask(get(`${guardReportRecords.prefix}app`));
    return guardReportRecords
      .parse(responses[0].responseRange.kvs[0].value)
      .obstacles.flatMap((it) => (it.isIdle ? [] : `${it.caller}: ${it.text}`));
  }

  settle() {
    return this.clock.runFor(10_000);
  }

  /** Without users, billing is the whole machine. */
  async restart(users) {
    const { clock, etcd, files, home } = this;
    if (this.#host) await clock.outcome(this.#host.close());
    const ask = async (next = this.plan) => {
      if (!this.hasGuard) return undefined;
      this.plan = next;
      return { digest: digestOf(next), filters: filtersOf(next), isOpen: false, sshPorts: [], knocks: [] };
    };
    const callers = () => [{ name: 'billing', isWhole: users.length === 0, users, containers: [], ...this.found }];
    const opening = HostIntentions.open({
      ...{ clock, random: seededRandom(1), log: silentLogger, dataDir: '/data' },
      ...{ node: 'app', stamped: [], trusted: [0], isOut: () => false, allows: () => true },
      callers: callers(),
      resolveCallers: async () => callers(),
      disk: { read: async (path) => files.get(path), replace: async (path, text) => files.set(path, text) },
      service: { ...etcd.service, memberList: async () => ({ members: [] }) },
      askForRights: async () => ({ refused: [] }),
      registry: { home, status: { problems: this.problems }, onChange: () => () => {}, read() {} },
      guard: { ask, isOpen: () => false, close() {} },
      machine: { kernelId: 'boot', interfaces: () => this.interfaces, ownPlaces: async () => [] },
    });
    this.#host = await clock.outcome(opening);
    this.#host.attach(() => ({ advertised: '10.0.0.1', offers: () => [], containers: this.containers }));
    this.#host.start();
    await this.settle();
  }
}

test('a host that loses its memory at a revocation goes on filtering', async (t) => {
  const machine = await Machine.calling([billing]);
  t.deepEqual(machine.admitted, [billing]);
  machine.files.clear();
  machine.allow([]);
  await machine.restart([billing]);
  t.deepEqual(machine.admitted, []);
});

test('a caller stays the whole machine until the guard filters its programs', async (t) => {
  const machine = await Machine.calling([]);
  machine.hasGuard = false;
  await machine.restart([billing]);
  t.like(await machine.record(), { isWhole: true });
  t.regex(machine.problems.get('intentions').join(), /still the whole machine: billing/);
  machine.hasGuard = true;
  await machine.settle();
  t.like(await machine.record(), { isWhole: false, filters: [{ service: 'db' }] });
  t.deepEqual(machine.admitted, [billing]);
});

test('a place that vanishes is filtered until the host can read the intentions', async (t) => {
  const machine = await Machine.calling([billing]);
  machine.home.freshness = 'stale';
  await machine.ask(remove(endpointKey('db', 'data', place)));
  await machine.settle();
  t.deepEqual(machine.admitted, [billing]);
  machine.home.freshness = 'live';
  await machine.settle();
  t.deepEqual(machine.admitted, [billing, stranger]);
});

test('a machine calls from its advertised address only while it has that, whatever it remembers', async (t) => {
  const machine = await Machine.calling([billing]);
  const calling = async () => [(await machine.record()).addresses, (await machine.obstacles()).length];
  machine.interfaces = [['10.0.0.1', '10.0.0.7'], ['10.1.0.1']];
  await machine.settle();
  t.deepEqual(await calling(), [['10.0.0.1', '10.0.0.7', '10.1.0.1'], 0]);
  machine.interfaces = [['10.1.0.1']];
  for (const step of [() => machine.settle(), () => machine.restart([billing])]) {
    await step();
    t.deepEqual(await calling(), [['10.1.0.1'], 1]);
  }
  machine.files.clear();
  await machine.restart([billing]);
  t.regex((await machine.obstacles()).join(), /^billing: calls from 10.0.0.1 are not admitted/);
  machine.allow(['billing'], ['10.0.0.1']);
  await machine.restart([billing]);
  t.deepEqual(await calling(), [['10.1.0.1'], 0], 'an operator has listed it');
  machine.interfaces = [['10.0.0.1']];
  await machine.settle();
  t.deepEqual(await calling(), [['10.0.0.1'], 0]);
});

test('an absent user admits nobody and is reported, until it exists', async (t) => {
  const machine = await Machine.calling([billing]);
  machine.found = { users: [], absentUser: 'job', isTransient: true };
  await machine.restart([billing]);
  t.deepEqual([machine.admitted, await machine.obstacles()], [[], ['billing: the user "job" does not exist']]);
  t.like(await machine.record(), { isWhole: false });
  machine.found = { users: [stranger] };
  await machine.clock.runFor(1_500);
  t.deepEqual([machine.admitted, await machine.obstacles()], [[stranger], []]);
});

test('a container without an address is reported if an intention allows its name, and no setting declares that', async (t) => {
  const machine = await Machine.calling([billing]);
  const refusedCallers = { container: 'job-1', names: ['batch', 'billing', 'web'] };
  machine.containers = [{ addresses: [], isRouted: false, callers: [], offers: [], refusedCallers }];
  machine.allow(['batch', 'billing']);
  await machine.restart([billing]);
  t.regex((await machine.obstacles()).join('\n'), /^batch: the container job-1 is not this caller[^\n]*$/);
  const { responses } = await machine.ask(get(callerKey('batch', 'app')));
  t.deepEqual(responses[0].responseRange.kvs, []);
});

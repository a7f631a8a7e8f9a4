// What a repair costs, and what it does after a failure. firewall.integration.test.ts has the real kernel.

import test from 'ava';
import { seededRandom } from '../../common/runtime/random.ts';
import { parseRange, type VirtualRange } from '../../network/virtual/range.ts';
import { rulesetOf } from '../../network/virtual/ruleset.ts';
import { TableRepair } from '../../network/virtual/table-repair.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

const setup = { id: '1', range: parseRange('198.18.0.0/16') as VirtualRange, port: 986, interfaces: [], users: [] };
const [full, basic] = [rulesetOf(setup), rulesetOf(setup, { isBasic: true })];

function arrange(script: string) {
  const [clock, log] = [new SimulatedClock(), new RecordingLogger()];
  const kernel = {
    script,
    hasAlias: true,
    listings: 0,
    loads: 0,
    readings: 0,
    errorOfFull: undefined as object | undefined,
  };
  let seen = '';
  const repair: TableRepair = new TableRepair(
    { clock, log, random: seededRandom(1) },
    {
      nftVersion: '',
      mayHaveChanged() {
        const before = seen;
        seen = `${kernel.script} ${kernel.hasAlias}`;
        return seen !== before;
      },
      hasBridge: () => true,
      restoreTranslations: async () => {},
      async restoreBridge() {
        kernel.readings++;
        return false;
      },
      readSetup: async () => (kernel.hasAlias ? setup : undefined),
      hasChain: async (_, chain) => kernel.script.includes(chain),
      async listTable() {
        kernel.listings++;
        const { ruleCount } = kernel.script === full.script ? full : basic;
        return { chains: [], sets: [], rules: Array(ruleCount).fill(''), isDormant: false };
      },
      async loadScript(input) {
        if (input === full.script && kernel.errorOfFull) throw Object.assign(new Error('no'), kernel.errorOfFull);
        kernel.script = input;
        kernel.loads++;
        repair.changed(true);
      },
    },
  );
  repair.task.want();
  return { clock, kernel, log, repair };
}

test('an untouched table is listed once, and a loss without an event is still repaired', async (t) => {
  const { clock, kernel, log, repair } = arrange(full.script);
  await clock.runFor(180_000);
  repair.changed(false);
  await clock.runFor(1_000);
  t.like(kernel, { listings: 1, loads: 0 });
  t.deepEqual(log.lines, []);
  kernel.script = '';
  await clock.runFor(30_000);
  t.is(kernel.script, full.script);
});

test('a machine on which nothing changes is not read again', async (t) => {
  const { clock, kernel } = arrange(full.script);
  await clock.runFor(600_000);
  t.is(kernel.readings, 1);
});

test('only a refusal leads to the basic rules, which stay until the full ones load', async (t) => {
  const { clock, kernel } = arrange('');
  kernel.errorOfFull = { code: null };
  await clock.runFor(60_000);
  t.is(kernel.loads, 0);
  kernel.errorOfFull = { code: 1 };
  await clock.runFor(120_000);
  t.like(kernel, { script: basic.script, loads: 1 });
  kernel.errorOfFull = undefined;
  await clock.runFor(30_000);
  t.is(kernel.script, full.script);
});

test('a set-up in progress is left alone until it has its alias', async (t) => {
  const { clock, kernel } = arrange('');
  kernel.hasAlias = false;
  await clock.runFor(5_000);
  t.is(kernel.loads, 0);
  kernel.hasAlias = true;
  await clock.runFor(2_000);
  t.is(kernel.script, full.script);
});

test('the maps are small where every listing reads them', (t) => {
  const sizeFor = (version: string) =>
    /size (\d+)/.exec(rulesetOf(setup, { nftVersion: `nftables v${version}` }).script)![1];
  t.deepEqual(['0.9.8', '1.0.0', '1.0.6', '1.1.0'].map(sizeFor), ['4096', '4096', '65536', '65536']);
});

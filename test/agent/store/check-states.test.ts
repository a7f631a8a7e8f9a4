import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { CheckMemory, RememberedCheck } from '../../../agent/checks/check-memory.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { checkName, openCheckStates } from '../../../agent/store/check-states.ts';
import { DataFiles } from '../../../agent/store/data-files.ts';
import { silentLogger } from '../../../common/log.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { eventually } from '../../harness/eventually.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const yaml = 'service: jobs\nid: jobs-1\nport: 1\nchecks: [{ ttl: 90s }, { tcp: ":1" }]\n';
const [ttl, tcp] = parseDefinitions('x', yaml, { node: 'a' }).services[0]!.checks;

function reported(status: 'passing' | 'critical'): RememberedCheck {
  const memory = { status, summary: 'ok', output: 'ok', streak: 0, silence: { leftMs: 80_000, paceMs: 0, excused: 0 } };
  return { service: 'jobs-1', check: ttl!.id, memory };
}

const jobs = { service: 'jobs-1', status: 'passing', since: 1_600_000_000_000 } as const;

async function host(t: ExecutionContext) {
  const dataDir = await mkdtemp(join(tmpdir(), 'rollcall-checks-'));
  t.teardown(() => rm(dataDir, { recursive: true, force: true }));
  const clock = new SimulatedClock();
  let [uptimeMs, wallMs] = [5_000, 1_700_000_000_000];
  const files = new DataFiles({
    random: seededRandom(1),
    disk: realDisk,
    directory: dataDir,
    clock,
    log: silentLogger,
  });
  const open = (id = 'home', reports = new Map<string, CheckMemory>()) =>
    openCheckStates({
      reported: reports,
      random: seededRandom(1),
      files,
      home: { id, uptimeMs: () => uptimeMs },
      clock: Object.assign(Object.create(clock) as SimulatedClock, { ...bound(clock), wallMs: () => wallMs }),
      log: silentLogger,
    });
  const passes = (ms: number, wallJumpMs = 0): void => {
    uptimeMs += ms;
    wallMs += ms + wallJumpMs;
  };
  return { dataDir, clock, open, passes };
}

/** The methods of a class with private fields work on the original only. */
function bound(clock: SimulatedClock) {
  return {
    monotonicMs: () => clock.monotonicMs(),
    after: clock.after.bind(clock),
    every: clock.every.bind(clock),
    atTurnEnd: clock.atTurnEnd.bind(clock),
  };
}

test('states come back after a restart, whatever the wall clock did meanwhile', async (t) => {
  const { open, passes } = await host(t);
  const first = await open();
  first.begin(() => ({ checks: [reported('passing')], services: [jobs] }));
  await first.close();
  passes(20_000, -3_600_000);
  const second = await open();
  t.is(second.recall('jobs-1', ttl!)?.silence?.leftMs, 60_000);
  t.is(second.recall('jobs-1', tcp!), undefined);
  t.is(second.recall('jobs-2', ttl!), undefined);
  t.deepEqual(second.recallService('jobs-1'), jobs);
  second.begin(() => ({ checks: [], services: [] }));
  t.is(second.recall('jobs-1', ttl!), undefined, 'what is registered later is new');
  await second.close();
  passes(0, 86_400_000);
  t.is((await open('another boot')).recall('jobs-1', ttl!), undefined);
});

test('after a leave, a probe must confirm a passing status, however short the absence was', async (t) => {
  const { open } = await host(t);
  for (const hasLeft of [false, true]) {
    const last = await open();
    last.begin(() => ({ checks: [{ ...reported('passing'), check: tcp!.id }], services: [] }));
    await last.close({ hasLeft });
    t.is((await open()).recall('jobs-1', tcp!)?.isInDoubt ?? false, hasLeft);
  }
});

test('a change is saved at once, and a thousand changes a second cost a few saves', async (t) => {
  const { clock, dataDir, open } = await host(t);
  const states = await open();
  let checks = [reported('critical')];
  let collected = 0;
  states.begin(() => {
    collected++;
    return { checks, services: [] };
  });
  const saved = (): Promise<string> => readFile(join(dataDir, 'checks.json'), 'utf8').catch(() => '');
  await clock.runFor(0);
  await eventually('the first save', async () => (await saved()).includes('critical'));
  await clock.settle();
  checks = [reported('passing')];
  states.changed();
  // The pause before the next save begins when the first one is on disk.
  await eventually('the next save', async () => {
    await clock.runFor(200);
    return (await saved()).includes('passing');
  });
  collected = 0;
  for (let change = 0; change < 1_000; change++) {
    states.changed();
    await clock.runFor(1);
  }
  t.true(collected <= 5, `${collected} saves`);
  await states.close();
  t.is(clock.pendingTimers, 0);
});

test('a save that fails is repeated without another change', async (t) => {
  const { clock, dataDir, open } = await host(t);
  const states = await open();
  let collected = 0;
  states.begin(() => {
    if (++collected === 1) throw new Error('not now');
    return { checks: [reported('passing')], services: [] };
  });
  await eventually('the second attempt', async () => {
    await clock.runFor(200);
    return (await readFile(join(dataDir, 'checks.json'), 'utf8').catch(() => '')).includes('passing');
  });
  t.true(collected > 1);
  await states.close();
});

test('a broken file, and one that cannot be written, are as good as none', async (t) => {
  const { dataDir, open } = await host(t);
  for (const text of ['', '{', 'null', '{"checks":[{}]}', '{"checks":[],"services":[{}]}']) {
    await writeFile(join(dataDir, 'checks.json'), text);
    t.is((await open()).recall('jobs-1', ttl!), undefined, text);
  }
  const states = await open();
  states.begin(() => ({ checks: [reported('passing')], services: [jobs] }));
  await rm(dataDir, { recursive: true });
  await states.close();
  await t.throwsAsync(stat(dataDir), { code: 'ENOENT' });
});

test('damage that leaves the file valid JSON is noticed', async (t) => {
  const { dataDir, open } = await host(t);
  const first = await open();
  first.begin(() => ({ checks: [reported('passing')], services: [jobs] }));
  await first.close();
  const path = join(dataDir, 'checks.json');
  const saved = await readFile(path, 'utf8');
  for (const name of ['silence', 'leftMs', 'uptimeMs']) {
    await writeFile(path, saved.replace(name, 'damaged'));
    t.is((await open()).recall('jobs-1', ttl!), undefined, name);
  }
});

test('without the file, a saved report counts from its own time, and only for a TTL check', async (t) => {
  const { open, passes } = await host(t);
  const report = { ...reported('passing').memory, since: 1_700_000_000_000 };
  const reports = new Map([ttl!, tcp!].map(({ id }) => [checkName('jobs-1', id), report]));
  passes(5_000);
  t.is((await open('home', reports)).recall('jobs-1', ttl!)?.status, 'passing');
  t.is((await open('home', reports)).recall('jobs-1', tcp!), undefined);
  passes(90_000);
  t.is((await open('home', reports)).recall('jobs-1', ttl!)?.status, 'critical');
});

import test from 'ava';
import { AlarmType } from '../../../common/wire/api/generated/messages.ts';
import { Alarms } from '../../../server/cluster/alarms.ts';
import { Quota } from '../../../server/cluster/quota.ts';
import type { RowStore } from '../../../server/storage/row-store.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const noSpace = { message: 'etcdserver: mvcc: database space exceeded' };
const own = 5n;
const other = 6n;

function quotaOf(bytesMax: number | undefined) {
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  const rows = { put: () => {}, delete: () => {} } as unknown as RowStore;
  const alarms = new Alarms(rows);
  const state = { used: 0, pending: 0, asked: [] as string[], fails: false, catchUp: () => {} };
  const quota = new Quota({
    bytesMax,
    usedBytes: () => state.used,
    pendingBytes: () => state.pending,
    memberId: own,
    alarms,
    clock,
    log,
    linearize: async () => state.catchUp(),
    reserve: { take: () => true },
    propose: async ({ fullAtBytes, memberId }) => {
      state.asked.push(fullAtBytes > 0 ? 'raise' : 'clear');
      // The log takes some time.
      await Promise.resolve();
      if (state.fails) throw new Error('no leader');
      alarms.deactivate(memberId, AlarmType.NOSPACE);
      if (fullAtBytes > 0) alarms.setFull(memberId, fullAtBytes);
    },
  });
  const admit = (cost: number) => quota.admit(cost, async () => 'written');
  return { clock, log, alarms, state, quota, admit };
}

test('a write is refused if it would exceed the quota together with writes in progress', async (t) => {
  const { clock, state, admit } = quotaOf(1_000);
  state.used = 600;
  t.is(await admit(400), 'written');
  state.pending = 300;
  t.is(await admit(100), 'written');
  await t.throwsAsync(async () => admit(101), noSpace);
  await clock.settle();
  t.deepEqual(state.asked, ['raise']);
});

test('a write is refused only after the alarm has been raised, so that the client finds it', async (t) => {
  const { alarms, state, admit } = quotaOf(1_000);
  state.used = 1_000;
  const [first, second] = [admit(1), admit(1)];
  t.false(alarms.noSpace);
  await t.throwsAsync(async () => first, noSpace);
  t.true(alarms.noSpace);
  await t.throwsAsync(async () => second, noSpace);
  t.deepEqual(state.asked, ['raise']);
});

test('a write is refused as well when the alarm cannot be raised', async (t) => {
  const { alarms, state, admit } = quotaOf(1_000);
  Object.assign(state, { used: 1_000, fails: true });
  await t.throwsAsync(async () => admit(1), noSpace);
  t.false(alarms.noSpace);
  Object.assign(state, { fails: false });
  await t.throwsAsync(async () => admit(1), noSpace);
  t.true(alarms.noSpace);
});

test('a member with a raised alarm accepts no writes, and raises the alarm only once', async (t) => {
  const { clock, state, admit } = quotaOf(1_000);
  state.used = 950;
  for (let i = 0; i < 5; i++) await t.throwsAsync(async () => admit(100), noSpace);
  await clock.runFor(3_000);
  await t.throwsAsync(async () => admit(1), noSpace);
  t.deepEqual(state.asked, ['raise']);
});

test('a member that exceeds its quota because of other members’ writes raises its own alarm, in addition to theirs', async (t) => {
  const { clock, alarms, state } = quotaOf(1_000);
  alarms.activate(other, AlarmType.NOSPACE, true);
  state.used = 1_001;
  await clock.runFor(1_100);
  t.deepEqual(
    alarms.list().map(({ memberId }) => memberId),
    [other, own],
  );
});

test('the alarm is cleared below the low-water mark, not at the quota', async (t) => {
  const { clock, alarms, state, admit } = quotaOf(1_000);
  state.used = 1_001;
  await clock.runFor(1_100);
  state.used = 900;
  await clock.runFor(5_000);
  await t.throwsAsync(async () => admit(1), noSpace);
  state.used = 899;
  await clock.runFor(1_100);
  t.false(alarms.noSpace);
  t.is(await admit(1), 'written');
  t.deepEqual(state.asked, ['raise', 'clear']);
});

test('an alarm that was disarmed while there is still no room is raised again', async (t) => {
  const { clock, alarms, state } = quotaOf(1_000);
  state.used = 2_000;
  await clock.runFor(1_100);
  alarms.deactivate(own, AlarmType.NOSPACE);
  await clock.runFor(1_100);
  t.deepEqual(state.asked, ['raise', 'raise']);
});

test('a member clears only its own alarm, and only if the quota was the reason for it', async (t) => {
  const { clock, alarms, state, admit } = quotaOf(1_000);
  alarms.activate(other, AlarmType.NOSPACE, true);
  alarms.activate(own, AlarmType.NOSPACE);
  await clock.runFor(5_000);
  t.deepEqual(state.asked, []);
  await t.throwsAsync(async () => admit(1), noSpace);
});

test('without a quota nothing is refused, and the alarm of a start with one is cleared', async (t) => {
  const { clock, alarms, state, admit } = quotaOf(undefined);
  alarms.activate(own, AlarmType.NOSPACE, true);
  state.used = Number.MAX_SAFE_INTEGER;
  await clock.runFor(1_100);
  t.deepEqual(state.asked, ['clear']);
  t.is(await admit(1_000_000), 'written');
});

test('raising the alarm is logged when it fails, and tried again', async (t) => {
  const { clock, log, alarms, state, quota } = quotaOf(1_000);
  state.used = 1_001;
  state.fails = true;
  await clock.runFor(1_100);
  t.is(log.lines.at(-1)!.message, 'could not raise or clear the NOSPACE alarm yet');
  state.fails = false;
  await clock.runFor(1_100);
  t.true(alarms.noSpace);
  quota.stop();
  t.is(clock.pendingTimers, 0);
});

test('a member that lags behind catches up before it refuses a write', async (t) => {
  const { alarms, state, admit } = quotaOf(1_000);
  alarms.activate(other, AlarmType.NOSPACE);
  state.catchUp = () => void alarms.deactivate(other, AlarmType.NOSPACE);
  t.is(await admit(100), 'written', 'the alarm was disarmed through another member');
  state.used = 1_000;
  state.catchUp = () => {
    state.used = 500;
  };
  t.is(await admit(100), 'written', 'a compaction went through another member');
  t.deepEqual(state.asked, []);
});

test('the reserve is closed while an alarm binds apply, and a member replaces its own from an older release', async (t) => {
  const { alarms, clock, quota, state } = quotaOf(1_000);
  const claim = () => quota.admit(1, async () => 'written', { leaseOf: 'a host' });
  state.used = 950;
  alarms.activate(own, AlarmType.NOSPACE, true);
  await t.throwsAsync(claim, noSpace);
  await clock.runFor(1_100);
  t.true(alarms.noSpace);
  t.is(await claim(), 'written');
  alarms.activate(other, AlarmType.NOSPACE);
  await t.throwsAsync(claim, noSpace);
});

test('the alarm of a member that is down ends below the low-water mark of its own quota', async (t) => {
  const { alarms, clock, state } = quotaOf(1_000);
  alarms.setFull(other, 500);
  state.used = 450;
  await clock.runFor(1_100);
  t.true(alarms.noSpace);
  state.used = 449;
  await clock.runFor(1_100);
  t.false(alarms.noSpace);
});

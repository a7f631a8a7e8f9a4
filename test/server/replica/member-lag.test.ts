import test from 'ava';
import { MemberLag } from '../../../server/replica/member-lag.ts';

function follower() {
  let nowMs = 0;
  const raft = { role: 'follower', log: { commitIndex: 0, appliedIndex: 0 } };
  const lag = new MemberLag({ raft, clock: { monotonicMs: () => nowMs }, tickMs: 100, electionMs: 1_000 } as never);
  /** For each tick, whether it lags. */
  const ticks = (count: number, step: () => void): boolean[] =>
    Array.from({ length: count }, () => {
      nowMs += 100;
      step();
      lag.tick(0);
      return lag.isLagging;
    });
  return { lag, raft, log: raft.log, ticks };
}

test('a member that is always a few entries behind does not lag', (t) => {
  const { log, ticks } = follower();
  const lags = ticks(100, () => {
    log.appliedIndex = log.commitIndex;
    log.commitIndex += 500;
  });
  t.false(lags.includes(true));
});

test('a member lags from 700 ms after a commit that it has not applied, until it has', (t) => {
  const { log, ticks } = follower();
  ticks(50, () => {});
  log.commitIndex = 1;
  t.is(ticks(20, () => {}).indexOf(true), 7);
  t.deepEqual(
    ticks(1, () => log.appliedIndex++),
    [false],
  );
});

test("a member that catches up lags until it has reached the leader's commit index", (t) => {
  const { lag, log, ticks } = follower();
  lag.heardCommit(30);
  const lags = ticks(30, () => {
    log.appliedIndex = ++log.commitIndex;
  });
  t.deepEqual([lags.indexOf(true), lags.lastIndexOf(true)], [7, 28]);
});

test('a follower is stalled after an election timeout without a write, and a leader steps down instead', (t) => {
  const { lag, raft } = follower();
  const isStalledAfter = (ticks: number): boolean => {
    lag.tick(ticks);
    return lag.isStalled;
  };
  t.deepEqual([10, 11, 0].map(isStalledAfter), [false, true, false]);
  raft.role = 'leader';
  t.false(isStalledAfter(11));
});

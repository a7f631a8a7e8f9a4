import test from 'ava';
import { sleep } from '../../../common/runtime/wait.ts';
import { CorruptionCheck, hashAnswer } from '../../../server/cluster/corruption-check.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { TestNode } from '../../harness/test-node.ts';

/** Members with the given keys; the first one runs the comparison. */
async function members(contents: readonly string[]): Promise<TestNode[]> {
  const nodes: TestNode[] = [];
  for (const content of contents) {
    const node = await TestNode.open();
    await node.put('key', 'first');
    await node.put('key', content);
    nodes.push(node);
  }
  return nodes;
}

interface Compared {
  readonly alarms: bigint[];
  readonly check: CorruptionCheck;
  readonly log: RecordingLogger;
  asked: number;
}

function compare(nodes: readonly TestNode[], { everyMs = 1_000, isLeading = (): boolean => true } = {}): Compared {
  const [own, ...others] = nodes;
  const compared: Compared = { alarms: [], log: new RecordingLogger(), asked: 0, check: undefined as never };
  const check = new CorruptionCheck({
    everyMs,
    memberId: 1n,
    store: own!.node.store,
    clock: own!.clock,
    log: compared.log,
    others: () => others.map((_, i) => BigInt(i + 2)),
    isLeading,
    ask: (member, question) => {
      compared.asked++;
      const other = others[Number(member) - 2]!;
      return other.clock.outcome(hashAnswer(other.node.store, question));
    },
    raiseAlarm: async (member) => compared.alarms.push(member),
  });
  return Object.assign(compared, { check });
}

test('members with the same data raise no alarm', async (t) => {
  const nodes = await members(['same', 'same', 'same']);
  const { check, alarms, log } = compare(nodes);
  t.true(await nodes[0]!.answer(() => check.check()));
  t.deepEqual(alarms, []);
  t.deepEqual(log.lines, []);
});

test('a member that differs from the majority is named, even if it is the leader', async (t) => {
  for (const [contents, suspect] of [
    [['same', 'same', 'other'], 3n],
    [['other', 'same', 'same'], 1n],
  ] as const) {
    const nodes = await members(contents);
    const { check, alarms, log } = compare(nodes);
    await nodes[0]!.answer(() => check.check());
    t.deepEqual(alarms, [suspect]);
    t.is(log.lines.at(-1)!.message, 'members have different data at the same revision');
  }
});

test('if no majority agrees, the alarm names no member', async (t) => {
  const nodes = await members(['one', 'two', 'three']);
  const { check, alarms } = compare(nodes);
  await nodes[0]!.answer(() => check.check());
  t.deepEqual(alarms, [0n]);
});

test('a member that is behind, or has compacted less far, is left to the next round', async (t) => {
  const nodes = await members(['same', 'same', 'same']);
  await nodes[0]!.put('more', '1');
  await nodes[2]!.put('more', '1');
  await nodes[2]!.compact(2);
  const { check, alarms } = compare(nodes);
  t.false(await nodes[0]!.answer(() => check.check()));
  t.deepEqual(alarms, []);
});

test('a leader compares soon after its election, then at its interval, and stops when it loses leadership', async (t) => {
  const nodes = await members(['same', 'same']);
  let leads = true;
  const compared = compare(nodes, { everyMs: 3_600_000, isLeading: () => leads });
  const { clock } = nodes[0]!;
  compared.check.start();
  await clock.runFor(59_000);
  t.is(compared.asked, 0);
  await clock.runFor(2_000);
  t.is(compared.asked, 1);
  await clock.runFor(3_500_000);
  t.is(compared.asked, 1);
  await clock.runFor(200_000);
  t.is(compared.asked, 2);
  leads = false;
  compared.check.stop();
  await clock.runFor(8_000_000);
  t.is(compared.asked, 2);
});

test('the others get more time for a large store, and a round without a result is not repeated at once', async (t) => {
  const [own] = await members(['same']);
  const { clock, node } = own!;
  const settled = node.store.rows.settled.bind(node.store.rows);
  node.store.rows.settled = () => sleep(clock, 30_000).then(settled);
  const asked: number[][] = [];
  new CorruptionCheck({
    ...{ everyMs: 3_600_000, memberId: 1n, store: node.store, clock, log: new RecordingLogger() },
    others: () => [2n],
    isLeading: () => true,
    ask: async (_member, _question, longerMs) => {
      asked.push([Math.round(clock.monotonicMs() / 10_000) * 10, longerMs / 1000]);
      throw new Error('no answer');
    },
    raiseAlarm: async () => {},
  }).start();
  await clock.runFor(800_000);
  t.deepEqual(asked, [
    [90, 120],
    [720, 120],
  ]);
});

test('an interval of 0 turns the comparison off', async (t) => {
  const nodes = await members(['one', 'two']);
  const compared = compare(nodes, { everyMs: 0 });
  compared.check.start();
  await nodes[0]!.clock.runFor(10_000_000);
  t.is(compared.asked, 0);
});

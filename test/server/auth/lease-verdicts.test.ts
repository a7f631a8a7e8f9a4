import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { LeaseVerdicts } from '../../../server/auth/permissions.ts';
import { LeaseKeys } from '../../../server/lease/lease-keys.ts';
import { CoveredKeys } from '../../../server/mvcc/covered-keys.ts';

/** Covers all keys with one of the prefixes, and counts how many it was asked about. */
class CountingKeys extends CoveredKeys {
  asked = 0;

  constructor(...prefixes: string[]) {
    super();
    for (const prefix of prefixes) this.add({ start: prefix, end: `${prefix}\uffff`, single: false });
  }

  override has(key: string): boolean {
    this.asked++;
    return super.has(key);
  }
}

test('the answer is that of looking at every key, whatever was attached and detached before', (t) => {
  const random = seededRandom(7);
  const verdicts = new LeaseVerdicts();
  const keys = new LeaseKeys();
  const users = [new CountingKeys('a', 'c'), new CountingKeys('a'), new CountingKeys('a', 'b', 'c')];
  const answers = [0, 0];
  for (let step = 0; step < 20_000; step++) {
    // The number of keys goes up and down around the size from which answers are kept.
    const isRising = Math.floor(step / 500) % 2 === 0;
    const key = `${random.below(100) === 0 ? 'b' : random.below(30) === 0 ? 'c' : 'a'}${random.below(200)}`;
    if (isRising === random.below(4) > 0) keys.add(key);
    else keys.delete([...keys][random.below(Math.max(1, keys.size))] ?? '');
    if (random.below(20) === 0) for (const other of [...keys]) if (!other.startsWith('a')) keys.delete(other);
    const covered = users[random.below(users.length)]!;
    const expected = [...keys].every((each) => covered.has(each));
    answers[Number(expected)]!++;
    if (verdicts.covers(covered, keys) !== expected) t.fail(`step ${step}: not ${expected}`);
  }
  t.true(Math.min(...answers) > 1_000, `both answers occur: ${answers}`);
});

test('a lease that grows by a hundred thousand keys costs a few looks for each', (t) => {
  const verdicts = new LeaseVerdicts();
  const keys = new LeaseKeys();
  const [owner, stranger] = [new CountingKeys('a'), new CountingKeys('b')];
  let refused = 0;
  for (let n = 0; n < 100_000; n++) {
    if (!verdicts.covers(owner, keys)) refused++;
    keys.add(`a${n}`);
    if (verdicts.covers(stranger, keys)) refused++;
  }
  t.is(refused, 0);
  t.true(owner.asked < 500_000, `${owner.asked}`);
  t.true(stranger.asked < 500_000, `${stranger.asked}`);
});

import assert from 'node:assert/strict';
import test from 'ava';
import { majorityIndex, quorumSize, voteResult } from '../../../server/raft/quorum.ts';
import fc from '../../harness/fast-check.ts';

/** All subsets: the simplest definition of majorities. */
function subsets<T>(items: readonly T[]): T[][] {
  const all: T[][] = [[]];
  for (const item of items) all.push(...all.map((subset) => [...subset, item]));
  return all;
}

const voterIds = fc.uniqueArray(fc.bigInt({ min: 1n, max: 9n }), { maxLength: 6 });

test('a quorum is the smallest size at which any two groups overlap', (t) => {
  for (let voters = 1; voters <= 9; voters++) {
    const size = quorumSize(voters);
    t.true(size * 2 > voters && (size - 1) * 2 <= voters);
  }
});

test('the majority index is the highest that every member of some majority has reached', async (t) => {
  const property = fc.property(
    voterIds,
    fc.array(fc.nat({ max: 8 }), { minLength: 6, maxLength: 6 }),
    (voters, indexes) => {
      const reached = new Map(voters.map((voter, i) => [voter, indexes[i]!]));
      const majorities = subsets(voters).filter((group) => group.length * 2 > voters.length);
      const expected = Math.max(
        0,
        ...majorities.map((group) => Math.min(...group.map((voter) => reached.get(voter)!))),
      );
      assert.equal(
        majorityIndex(voters, (voter) => reached.get(voter)!),
        voters.length === 0 ? 0 : expected,
      );
    },
  );
  await t.notThrowsAsync(fc.assert(property));
});

test('an election is won with a majority of granted votes, lost when none is possible any more, else pending', async (t) => {
  const votes = fc.array(fc.constantFrom(true, false, undefined), { minLength: 6, maxLength: 6 });
  const property = fc.property(voterIds, votes, fc.boolean(), (voters, choices, stranger) => {
    const cast = new Map<bigint, boolean>();
    voters.forEach((voter, i) => {
      const choice = choices[i];
      if (choice !== undefined) cast.set(voter, choice);
    });
    // A vote from a member that is not a voter does not count.
    if (stranger) cast.set(99n, true);
    const count = (wanted: boolean): number => voters.filter((voter) => cast.get(voter) === wanted).length;
    const open = voters.length - count(true) - count(false);
    const expected =
      count(true) * 2 > voters.length ? 'won' : (count(true) + open) * 2 > voters.length ? 'pending' : 'lost';
    assert.equal(voteResult(new Set(voters), cast), expected);
  });
  await t.notThrowsAsync(fc.assert(property));
});

// Majority arithmetic over the voters.

/** How many votes are needed among this many voters. */
export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * The highest index that a majority has reached; 0 if there are no voters. `match` returns a
 * voter's index.
 */
export function majorityIndex(voters: Iterable<bigint>, match: (voter: bigint) => number): number {
  // Highest first. This runs for every answer of a follower, and `sort` is slow for so few.
  const reached: number[] = [];
  for (const voter of voters) {
    const index = match(voter);
    let at = reached.length;
    for (; at > 0 && reached[at - 1]! < index; at--) reached[at] = reached[at - 1]!;
    reached[at] = index;
  }
  return reached.length === 0 ? 0 : reached[quorumSize(reached.length) - 1]!;
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** The outcome of an election; without voters, nobody is elected. */
export function voteResult(voters: ReadonlySet<bigint>, votes: ReadonlyMap<bigint, boolean>): VoteResult {
  let granted = 0;
  let refused = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    else if (vote === false) refused++;
  }
  const quorum = quorumSize(voters.size);
  if (granted >= quorum) return 'won';
  return voters.size - refused < quorum ? 'lost' : 'pending';
}

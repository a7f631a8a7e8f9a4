// Describes the core nodes as Consul describes its servers: who leads, who is healthy, and how many may fail. Pure.
//
// A member is healthy if it answers, follows the leader in its term, and is close to the leader's log.

import { type AskedMember, isRefusal } from '../../common/client/cluster-facts.ts';
import { peerAddress } from '../requests/consul-shapes.ts';

/** Members are asked at slightly different moments, and a busy leader commits many entries in between. */
const trailingEntriesMax = 5_000;

export interface CoreNode {
  /** As in `rollcall member list`. */
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  readonly isAlive: boolean;
  readonly isHealthy: boolean;
  /** 0 if it does not tell. */
  readonly term: number;
  readonly index: number;
}

export interface CoreHealth {
  readonly nodes: readonly CoreNode[];
  /** Every member is. */
  readonly isHealthy: boolean;
  readonly failureTolerance: number;
}

/** `isLed`: a read has shown that there is a leader. It counts for members that tell their status only to root. */
export function coreHealth(asked: readonly AskedMember[], isLed: boolean): CoreHealth {
  const answers = asked.flatMap(({ member, status }) => (status instanceof Error ? [] : { id: member.id, ...status }));
  // A member that was cut off may still take itself for the leader, in an older term.
  const [latest] = answers.toSorted(
    (a, b) => b.raftTerm - a.raftTerm || Number(b.leader !== 0n) - Number(a.leader !== 0n),
  );
  const leader = isLed ? (latest?.leader ?? 0n) : 0n;
  const newest = Math.max(0, ...answers.map(({ raftIndex }) => raftIndex));
  const nodes = asked.map(({ member, status }): CoreNode => {
    const told = status instanceof Error ? undefined : status;
    const follows = told?.leader === leader && told.raftTerm === latest?.raftTerm;
    const isCurrent = follows && newest - told.raftIndex <= trailingEntriesMax;
    return {
      id: member.id.toString(16),
      name: member.name,
      address: peerAddress(member),
      isVoter: !member.isLearner,
      isLeader: member.id === leader,
      isAlive: told !== undefined || isRefusal(status),
      isHealthy: isLed && (isCurrent || isRefusal(status)),
      term: told?.raftTerm ?? 0,
      index: told?.raftIndex ?? 0,
    };
  });
  const voters = nodes.filter(({ isVoter }) => isVoter);
  const spare = voters.filter(({ isHealthy }) => isHealthy).length - (Math.floor(voters.length / 2) + 1);
  return { nodes, isHealthy: nodes.every(({ isHealthy }) => isHealthy), failureTolerance: Math.max(0, spare) };
}

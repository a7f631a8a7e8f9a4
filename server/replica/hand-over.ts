// Transfers leadership to another member, when this one stops or is about to be removed.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Raft } from '../raft/raft.ts';
import type { ReplicaOptions } from './replica-options.ts';

const lookEveryMs = 10;
const quietMs = 100;
/** How long calls may take that arrived before their clients learned of the stop. */
const answerMs = 3_000;

/**
 * Starts a transfer to the voter with the longest log. Returns false if there is no such voter, or
 * if this member is not the leader.
 */
export function beginHandOver(raft: Raft): boolean {
  if (raft.transferTarget !== 0n) return true;
  const successors = raft.memberStatus().filter(({ id, active }) => active && raft.voters.has(id));
  const target = successors.sort((a, b) => b.matchIndex - a.matchIndex)[0];
  return target !== undefined && raft.transferLeadership(target.id) === undefined;
}

/** See `Replica.handOver`. `wake` has the driver send what the transfer needs. */
export async function handOver({ raft, clock, electionMs }: ReplicaOptions, wake: () => void): Promise<void> {
  if (raft.role !== 'leader' || !beginHandOver(raft)) return;
  wake();
  await becomes(() => raft.role !== 'leader', clock, electionMs);
}

export interface Settling {
  readonly clock: Clock;
  /** Number of commands and reads without an answer. */
  readonly pending: () => number;
  readonly hasLeader: () => boolean;
  /** Called when no more calls should arrive: has clients repeat later ones elsewhere. */
  readonly refuseCalls: () => void;
  /** How long clients may take to learn that the ports are closed. */
  readonly noticeMs: number;
}

/**
 * Resolves when every call that arrived has its answer. Clients send calls until they learn that
 * the ports are closed, which takes a round trip, so first nothing must be pending for `quietMs`.
 * Calls that arrive even later are refused: a member that has stopped could only fail them. Without
 * a leader, nobody waits for answers that cannot come.
 */
export async function settled(settling: Settling): Promise<void> {
  const { clock, pending, hasLeader, refuseCalls, noticeMs } = settling;
  let quietLooks = 0;
  const isQuiet = (): boolean => {
    quietLooks = pending() === 0 ? quietLooks + 1 : 0;
    return quietLooks > quietMs / lookEveryMs;
  };
  await becomes(isQuiet, clock, noticeMs);
  refuseCalls();
  await becomes(() => pending() === 0 || !hasLeader(), clock, answerMs);
}

/** Resolves when the condition holds, or after `patienceMs`. */
async function becomes(condition: () => boolean, clock: Clock, patienceMs: number): Promise<void> {
  const endMs = clock.monotonicMs() + patienceMs;
  while (!condition() && clock.monotonicMs() < endMs) {
    await new Promise<void>((resolve) => clock.after(lookEveryMs, resolve));
  }
}

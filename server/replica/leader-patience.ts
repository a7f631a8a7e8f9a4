// Whether a silent leader may only be slow. Members have the same data and similar load, so one whose own event
// loop stalls, as in a garbage collection on a busy machine, expects the same of its leader. It then
// takes no part in pre-votes for a while longer, because an election would add to the load. This follows the local
// health of Lifeguard (Dadgar et al., 2018). A leader waits that much longer for silent followers. Both
// still tell their clients in the usual time that they are cut off.
//
// Worked example: the election timeout is 1 s, and a tick came 800 ms late -> the leader may be silent for 2.6 s.

import type { Message } from '../raft/message.ts';
import type { ReplicaOptions } from './replica-options.ts';

/** In election timeouts. A shorter stall is harmless, and a longer one is a pause of this machine alone. */
const stall = { min: 0.25, max: 4 } as const;
const patiencePerStall = 2;
/** In election timeouts. With more, the election could outlast a host's wait for it, and end the jobs under its locks. */
const patienceMax = 2;
const rememberedMs = 600_000;

type LeaderPatienceOptions = Pick<ReplicaOptions, 'clock' | 'electionMs' | 'tickMs'>;

export class LeaderPatience {
  readonly #options: LeaderPatienceOptions;
  #tickedAtMs: number | undefined;
  /** Recent stalls that no later one has matched, and when they ended. So the first is the longest. */
  #stalls: { readonly ms: number; readonly atMs: number }[] = [];
  /** The last leader, unless it is known to be gone. */
  #heard: { readonly leader: bigint; atMs: number } | undefined;

  constructor(options: LeaderPatienceOptions) {
    this.#options = options;
  }

  tick(): void {
    const { clock, electionMs, tickMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const lateMs = nowMs - (this.#tickedAtMs ?? nowMs) - tickMs;
    this.#tickedAtMs = nowMs;
    while (nowMs - (this.#stalls[0]?.atMs ?? nowMs) > rememberedMs) this.#stalls.shift();
    if (lateMs < stall.min * electionMs || lateMs > stall.max * electionMs) return;
    this.#stalls = [...this.#stalls.filter(({ ms }) => ms > lateMs), { ms: lateMs, atMs: nowMs }];
  }

  /** How much longer than an election timeout the others may be silent. */
  get ms(): number {
    return Math.min(patienceMax * this.#options.electionMs, patiencePerStall * (this.#stalls[0]?.ms ?? 0));
  }

  /** Call this for each message of the current leader. */
  heard(leader: bigint): void {
    const atMs = this.#options.clock.monotonicMs();
    if (this.#heard?.leader === leader) this.#heard.atMs = atMs;
    else this.#heard = { leader, atMs };
  }

  /** The member is not merely slow: its connection has broken, or it no longer leads. */
  gone(member: bigint): void {
    if (member === this.#heard?.leader) this.#heard = undefined;
  }

  /** Whether a message to or from this member must be dropped. */
  drops({ from, kind }: Message): boolean {
    if (kind !== 'preVote') return false;
    this.gone(from);
    const { clock, electionMs } = this.#options;
    return this.ms > 0 && this.#heard !== undefined && clock.monotonicMs() < this.#heard.atMs + electionMs + this.ms;
  }
}

// Decides whether a membership change may be requested now (etcd --strict-reconfig-check): it must
// not make the quorum depend on members that are not available. The member that receives the
// request decides, based on its own connections.

import type { Clock } from '../../common/runtime/clock.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { quorumSize } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership } from './membership.ts';

/** How long connections must have been up before a voter is added (etcd HealthInterval). */
const connectedMs = 5_000;

export interface GuardOptions {
  readonly raft: Raft;
  readonly membership: Membership;
  readonly clock: Clock;
  readonly strict: boolean;
  /** etcd --max-learners. */
  readonly learnersMax: number;
  /** When this member was connected to another one, on the monotonic clock. */
  readonly connectedSince: (member: bigint) => number | undefined;
}

export class ReconfigurationGuard {
  readonly #options: GuardOptions;

  constructor(options: GuardOptions) {
    this.#options = options;
  }

  checkAdd(isLearner: boolean): void {
    const { membership, strict, learnersMax } = this.#options;
    if (isLearner) {
      if (membership.learners.length >= learnersMax) throw apiError('tooManyLearners');
      return;
    }
    if (!strict) return;
    const { voters } = membership;
    const started = this.#started(voters);
    // A single member may add a second one, although both are needed from then on: there is no
    // other way to grow.
    if (voters.length !== 1 || started !== 1) {
      if (started < quorumSize(voters.length + 1)) throw apiError('notEnoughStartedMembers');
    }
    if (!this.#allConnected(voters)) throw apiError('unhealthy');
  }

  checkRemove(id: bigint): void {
    const { membership, strict } = this.#options;
    if (!strict || membership.learners.includes(id)) return;
    const rest = membership.voters.filter((voter) => voter !== id);
    // The last member cannot be removed: nobody would have the data.
    if (rest.length === 0) throw apiError('notEnoughStartedMembers');
    const removedIsStarted = this.#isStarted(id);
    if (this.#started(rest) < quorumSize(rest.length)) throw apiError('notEnoughStartedMembers');
    if (!removedIsStarted) return;
    const active = rest.filter((voter) => this.#isConnected(voter, 0)).length;
    if (active < quorumSize(rest.length)) throw apiError('unhealthy');
  }

  /** The leader checks whether the learner has caught up (server/replica/membership-changes.ts). */
  checkPromote(): void {
    const { membership, strict } = this.#options;
    if (strict && this.#started(membership.voters) + 1 < quorumSize(membership.voters.length + 1)) {
      throw apiError('notEnoughStartedMembers');
    }
  }

  #started(members: readonly bigint[]): number {
    return members.filter((member) => this.#isStarted(member)).length;
  }

  /** A member that has started has published its name. */
  #isStarted(id: bigint): boolean {
    return (this.#options.membership.get(id)?.name ?? '') !== '';
  }

  #allConnected(members: readonly bigint[]): boolean {
    return members.every((member) => this.#isConnected(member, connectedMs));
  }

  #isConnected(member: bigint, forMs: number): boolean {
    const { raft, clock, connectedSince } = this.#options;
    if (member === raft.id) return true;
    const since = connectedSince(member);
    return since !== undefined && clock.monotonicMs() - since >= forMs;
  }
}

// What the dashboard and `doctor` say about the members of a cluster. cluster-facts.ts finds it out.

export interface MemberFacts {
  /** Hexadecimal. */
  readonly id: string;
  readonly name: string;
  /** `member`: it answers, but tells only root more. */
  readonly role: 'leader' | 'follower' | 'learner' | 'member' | 'silent';
  readonly url: string;
  /** Entries of the log that it has not applied yet, compared with the member that has most. */
  readonly lag?: number;
  readonly bytes?: number;
  readonly bytesInUse?: number;
  readonly quotaBytes?: number;
  /** Why it does not answer. */
  readonly problem?: string;
  /** When it stopped answering; absent if it was silent before the first page was opened. */
  readonly silentSince?: number;
}

export interface ClusterFacts {
  readonly at: number;
  readonly members: readonly MemberFacts[];
  /** Name of the leader; empty without one. */
  readonly leader: string;
  /** `NOSPACE`, `CORRUPT`, with the member. */
  readonly alarms: readonly string[];
  /** How many more voting members may fail before writes stop; negative if they have stopped. */
  readonly spare: number;
  /** Why the members cannot be read at the moment. */
  readonly problem?: string;
}

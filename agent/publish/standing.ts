// Whether the cluster has an instance as it was last published. `rollcall run` tells its user
// nothing that this does not confirm.

export type Standing =
  /**
   * `withheld`: why it is not in the answers although its own check may pass. `isOfOther`: the
   * registration is still that of another process, which serves.
   */
  | { readonly kind: 'registered'; readonly withheld?: string; readonly isOfOther?: true }
  | { readonly kind: 'pending'; readonly problem: string }
  /** Somebody has to act. */
  | { readonly kind: 'refused'; readonly problem: string };

export const notYetRegistered: Standing = { kind: 'pending', problem: 'its registration has not reached the cluster' };

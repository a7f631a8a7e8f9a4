// What an owner asks the registrar to keep in the cluster.

export interface DesiredRecord {
  /**
   * Identifies the subject of the record if its key may change: an instance's key depends on its
   * address.
   */
  readonly subject?: string;
  readonly value: string;
  /**
   * The value without the parts that may reach the cluster later (the text of check output).
   * Records with an equal essence lead to the same answers, so a difference in text alone does not
   * require an immediate write.
   */
  readonly essence: string;
  /** Others may write its key, for example to change its tags. So it is watched, and never overwritten unseen. */
  readonly isShared?: true;
}

/** Records by key. */
export type DesiredRecords = ReadonlyMap<string, DesiredRecord>;

/** Records by key; undefined if the key is no longer wanted. */
export type RecordChanges = ReadonlyMap<string, DesiredRecord | undefined>;

// The entries of the log.

/**
 * `membership` entries change the set of members; everything else is `normal`. An empty normal
 * entry is a no-op.
 */
export type EntryKind = 'normal' | 'membership';

export interface Entry {
  /** Starts at 1; contiguous. */
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly data: Buffer;
}

/** A position in the log. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

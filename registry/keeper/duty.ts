// The work that only the keeper does, and the changes that it gets (change-stream.ts). A duty may
// see changes again that an earlier keeper has dealt with, and must change nothing that is newer.

import type { Event } from '../../common/wire/api/generated/messages.ts';
import type { RegistryChange } from '../records/journal/registry-change.ts';
import type { Term } from './election.ts';
import type { NewestEvents } from './newest-events.ts';

/** How far the keeper is at the moment. */
export interface Decisions {
  /** The decisions about all changes up to this revision are written. */
  readonly revision: number;
  /** The keeper knows of a later expiry. */
  readonly isPending: boolean;
}

export interface ChangeBatch {
  /** All changes up to this revision have been delivered. */
  readonly revision: number;
  readonly changes: readonly RegistryChange[];
  /** The events themselves, for keys that are neither instances nor nodes. */
  readonly events: readonly Event[];
  /** Changes before this batch are missing: the history is compacted, or the duty fell too far behind. */
  readonly followsGap: boolean;
  /**
   * What has happened since, within this batch or after it. It reaches at least to the keeper's
   * election, unless there are more changes than the keeper keeps in memory.
   */
  readonly newest: Pick<NewestEvents, 'after'>;
  readonly decisions: () => Decisions;
}

/** It is made for one term, and begins its work at once. */
export interface Duty {
  /** The name of its task: `list the names of services`. */
  readonly name: string;
  /**
   * Readers do not wait for this duty. It gets each batch after the decisions about that batch are
   * written, and may lag behind.
   */
  readonly isFollowUp?: true;
  /** The next batch comes after the promise; if it rejects, the same batch comes again. */
  handle?(batch: ChangeBatch, term: Term): Promise<void>;
  /** This process is no longer the keeper. */
  close?(): void;
}

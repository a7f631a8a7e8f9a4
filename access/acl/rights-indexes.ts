// The index of an answer that ACLs filter. It increases when the data changes, and when the rights of its
// reader do. ACLs and data are in one store, so it is normally the later of their two revisions, and all hosts
// agree. A change that this would hide gets the last index plus one: a new default token has no revision, and
// the watch of the data may lag behind that of the ACLs. Pure.
//
// Worked example: data of revision 10, read with a token of revision 5, has index 10. A policy of the token
// changes at 20, which gives 20. A change of the data at 19 arrives late, and gives 21. The next, at 30, gives 30.

import { hash } from 'node:crypto';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';

/** Beyond this, the answer that has been unchanged for longest gets its index from the revisions again. */
const rememberedMax = 20_000;
const keyCharsMax = 200;

export interface RightsStamp {
  /** The accessor of the client's token; empty for clients that have none. */
  readonly reader: string;
  /** Differs whenever the reader may see something else. */
  readonly rights: string;
  /** At or after the last change of these rights in the cluster. */
  readonly revision: number;
}

export interface FilteredRead {
  /** Equal for requests whose data has the same index. */
  readonly subject: string;
  /** That of the data. */
  readonly index: number;
  /** The index is no revision of the cluster that has the ACLs. */
  readonly isForeign?: boolean;
  /** An index that the client has, perhaps from another host. The next change exceeds it. */
  readonly known?: number;
}

interface Given {
  readonly dataIndex: number;
  readonly rights: string;
  readonly index: number;
  highest: number;
}

export class RightsIndexes {
  readonly #given = new Map<string, Given>();

  indexOf(stamp: RightsStamp, read: FilteredRead): number {
    const key = `${stamp.reader} ${read.subject.length > keyCharsMax ? hash('sha1', read.subject) : read.subject}`;
    let given = this.#given.get(key);
    if (given?.dataIndex !== read.index || given.rights !== stamp.rights) {
      const index = nextIndex(given, stamp, read);
      given = { dataIndex: read.index, rights: stamp.rights, index, highest: index };
      this.#given.delete(key);
      dropOldest(this.#given, rememberedMax - 1);
      this.#given.set(key, given);
    }
    given.highest = Math.max(given.highest, read.known ?? 0);
    return given.index;
  }
}

function nextIndex(last: Given | undefined, { revision }: RightsStamp, { index, isForeign }: FilteredRead): number {
  const ofRevisions = isForeign ? index + revision : Math.max(index, revision);
  // The cluster was restored to an earlier revision. Clients compare indexes with those of keys, so these follow it.
  const isRestored = last !== undefined && index < last.dataIndex && ofRevisions < last.index - 1;
  return last === undefined || isRestored ? ofRevisions : Math.max(ofRevisions, last.highest + 1);
}

// A limit whose clients are told apart by text that operators must not see, such as a key, or a user
// name that somebody has typed.

import type { FairShare } from './fair-share.ts';
import type { Limit } from './limit-list.ts';

/** The same limit, which names only the first level of its largest holder. */
export function withOuterHolder(share: FairShare): Limit {
  return {
    name: share.name,
    max: share.max,
    get used() {
      return share.used;
    },
    largestHolder: () => share.largestHolder(1),
  };
}

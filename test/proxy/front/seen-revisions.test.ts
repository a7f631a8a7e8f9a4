// When the proxy must forget what its clients have seen, and when not.

import test from 'ava';
import { ResponseHeader, WatchResponse } from '../../../common/wire/api/generated/messages.ts';
import { SeenRevisions } from '../../../proxy/front/seen-revisions.ts';

const header = (revision: number) => ResponseHeader.create({ clusterId: 1n, revision });

test('a compacted watch changes nothing, and another history resets everything', (t) => {
  const seen = new SeenRevisions();
  seen.note(header(20));
  seen.saw('1.2.3.4:5', 20);
  // Members send the compaction of a watch without a revision.
  seen.noteWatch(WatchResponse.create({ header: header(0), canceled: true, compactRevision: 15 }));
  t.is(seen.of('1.2.3.4:5'), 20);
  t.is(seen.latest.revision, 20);
  // The relay's report of a wiped cluster.
  seen.noteWatch(WatchResponse.create({ header: header(3), canceled: true, compactRevision: 4 }));
  t.is(seen.of('1.2.3.4:5'), 0);
  t.is(seen.latest.revision, 3);
});

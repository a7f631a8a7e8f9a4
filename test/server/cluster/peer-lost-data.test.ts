// The second check for members that lost their data, for those that passed the checks of a first
// start.

import test from 'ava';
import type { Membership } from '../../../server/cluster/membership.ts';
import { LostDataCheck } from '../../../server/cluster/peer-lost-data.ts';
import { MemberRow } from '../../../server/commands/generated/commands.ts';
import type { MemberStatus, Raft } from '../../../server/raft/raft.ts';

function check(matchIndex: number, heldIndex = 0, commitIndex = 100): LostDataCheck {
  const row = MemberRow.create({ id: 7n, peerUrls: ['http://h:2380'], heldIndex });
  const raft = {
    memberStatus: () => [{ id: 7n, matchIndex } as MemberStatus],
    log: { commitIndex },
  } as unknown as Raft;
  return new LostDataCheck(raft, { get: () => row } as unknown as Membership);
}

test('a member whose log ends where the leader knows it, or later, is accepted', (t) => {
  t.is(check(5).objection(7n, 5), undefined);
  t.is(check(5).objection(7n, 9), undefined);
  t.is(check(0).objection(7n, 0), undefined);
});

test('a member with fewer entries than the leader has counted is refused, with the commands to replace it', (t) => {
  const objection = check(5).objection(7n, 4);
  t.regex(objection!, /^member 7 had entries up to 5, but its log now ends at 4: it lost its data and must not vote\./);
  t.regex(objection!, /rollcall member remove 7", "rollcall member add NAME --peer-urls=http:\/\/h:2380"/);
});

test('a member with fewer entries than it has reported before is refused', (t) => {
  const lost = check(0);
  t.is(lost.objection(7n, 12), undefined);
  t.regex(lost.objection(7n, 3)!, /up to 12, but its log now ends at 3/);
});

test('reported entries that were not committed may be missing: another leader may have truncated them', (t) => {
  const lost = check(0, 0, 10);
  t.is(lost.objection(7n, 12), undefined);
  t.is(lost.objection(7n, 10), undefined);
  t.regex(lost.objection(7n, 9)!, /up to 10, but its log now ends at 9/);
});

test('a member with fewer entries than it once published is refused, whichever members have been restarted since', (t) => {
  t.regex(check(0, 4).objection(7n, 3)!, /up to 4, but its log now ends at 3/);
  t.is(check(0, 4).objection(7n, 4), undefined);
});

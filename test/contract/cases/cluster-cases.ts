// Cluster and Maintenance: calls that are rejected, and calls without an effect on the following
// cases. test/cluster tests adding and removing members.

import {
  AlarmRequestAlarmAction as Action,
  AlarmType as Alarm,
  type AlarmRequest,
  DowngradeRequestDowngradeAction as Downgrade,
} from '../../../common/wire/api/generated/messages.ts';
import { type Ask, ask, type ContractCase, call, refused, type Step } from '../contract-case.ts';
import type { Short } from '../short-form.ts';
import { compact, put, range } from './requests.ts';

const badUrls = 'INVALID_ARGUMENT etcdserver: given member URLs are invalid';
const noMember = 'NOT_FOUND etcdserver: member not found';

export const clusterCases: readonly ContractCase[] = [
  {
    title: 'members are listed, from this member’s state or linearizably',
    steps: [
      call(ask('memberList'), { members: 'any' }, { any: ['members'] }),
      call(ask('memberList', { linearizable: true }), { members: 'any' }, { any: ['members'] }),
    ],
  },
  {
    title: 'peer URLs must be URLs that consist of a host and a port',
    steps: [
      refused(ask('memberAdd'), badUrls),
      ...['', 'x', 'http://', 'ftp://a:1', '127.0.0.1:2380', 'http://a:2380/path', 'http://a'].map((url) =>
        refused(ask('memberAdd', { peerUrls: [url] }), badUrls),
      ),
      refused(ask('memberAdd', { peerUrls: ['http://a:2380', 'nonsense'], isLearner: true }), badUrls),
    ],
  },
  {
    title: 'missing members cannot be changed',
    steps: [
      refused(ask('memberRemove', { id: 99n }), noMember),
      refused(ask('memberRemove'), noMember),
      refused(ask('memberUpdate', { id: 99n, peerUrls: ['http://127.0.0.1:1'] }), noMember),
      refused(ask('memberUpdate', { id: 99n }), badUrls, {
        because: 'etcd 3.4 looks for the member first',
        expected: noMember,
      }),
      refused(ask('memberPromote', { id: 99n }), noMember),
    ],
  },
];

/** An alarm call and the alarms in its response. */
function alarmCall(request: Partial<AlarmRequest>, ...alarms: readonly Short[]): Step {
  const expected: Short = alarms.length === 0 ? {} : { alarms };
  const older = { because: "etcd 3.4's headers of alarms have no revision", expected };
  return call(ask('alarm', request), { rev: 0, ...expected }, { older });
}

const wrongFormat = 'INVALID_ARGUMENT etcdserver: wrong downgrade target version format';
const wrongTarget = 'INVALID_ARGUMENT etcdserver: invalid downgrade target version';
const downgrade = (action: number, version: string): Ask => ask('downgrade', { action, version });

const noSpace = { memberID: 5, alarm: 'NOSPACE' };
const corrupt = { memberID: 5, alarm: 'CORRUPT' };
const ofMember = (action: number, alarm: number): Partial<AlarmRequest> => ({ action, memberId: 5n, alarm });

const newHash = (revision: number): Step =>
  call(
    ask('hashKv', { revision }),
    { rev: 2, hash: 'any', compact_revision: 1, hash_revision: 2 },
    {
      any: ['hash'],
      older: { because: 'hash_revision is new in etcd 3.6', expected: { rev: 2, hash: 'any', compact_revision: 1 } },
    },
  );

export const maintenanceCases: readonly ContractCase[] = [
  {
    title: 'there are no alarms, and an invalid type cannot be raised',
    steps: [alarmCall({}), alarmCall({ alarm: Alarm.NOSPACE }), alarmCall(ofMember(Action.ACTIVATE, Alarm.NONE))],
    notIn34: 'etcd 3.4 raises an alarm that is none',
  },
  {
    title: 'an alarm is raised, listed, and disarmed',
    steps: [
      alarmCall(ofMember(Action.ACTIVATE, Alarm.NOSPACE), noSpace),
      alarmCall(ofMember(Action.ACTIVATE, Alarm.NOSPACE), noSpace),
      alarmCall({}, noSpace),
      alarmCall({ alarm: Alarm.CORRUPT }),
      refused(put('a', '1'), 'RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded'),
      call(range('a'), { rev: 0 }),
      alarmCall(ofMember(Action.DEACTIVATE, Alarm.NOSPACE), noSpace),
      alarmCall(ofMember(Action.DEACTIVATE, Alarm.NOSPACE)),
      call(put('a', '1'), { rev: 1 }),
    ],
  },
  {
    title: 'the corrupt alarm stops reads and writes, but can be disarmed',
    steps: [
      alarmCall(ofMember(Action.ACTIVATE, Alarm.CORRUPT), corrupt),
      refused(range('a'), 'DATA_LOSS etcdserver: corrupt cluster', {
        because: 'etcd answers reads although its documentation says otherwise; ours keeps to the documentation',
        expected: { rev: 0 },
      }),
      refused(put('a', '1'), 'DATA_LOSS etcdserver: corrupt cluster'),
      alarmCall(ofMember(Action.DEACTIVATE, Alarm.CORRUPT), corrupt),
      call(range('a'), { rev: 0 }),
    ],
  },
  {
    title: 'hashes at a revision: compacted and future ones are refused',
    steps: [
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      call(compact(1, true), { rev: 2 }),
      newHash(0),
      newHash(2),
      refused(ask('hashKv', { revision: 3 }), 'OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision'),
      call(ask('hash'), { rev: 2, hash: 'any' }, { any: ['hash'] }),
      call(compact(2, true), { rev: 2 }),
      refused(ask('hashKv', { revision: 1 }), 'OUT_OF_RANGE etcdserver: mvcc: required revision has been compacted'),
    ],
  },
  {
    title: 'leadership can only be moved to members',
    steps: [
      refused(ask('moveLeader', { targetId: 99n }), 'FAILED_PRECONDITION etcdserver: bad leader transferee'),
      refused(ask('moveLeader'), 'FAILED_PRECONDITION etcdserver: bad leader transferee'),
    ],
    leaderOnly: 'it is asked of the leader only',
  },
  {
    title: 'a defragmentation succeeds',
    steps: [call(ask('defragment'), {})],
  },
  {
    title: 'downgrades: without a version, to an invalid one or not the previous one, and without one to cancel',
    steps: [
      refused(downgrade(Downgrade.VALIDATE, ''), wrongFormat),
      refused(downgrade(Downgrade.VALIDATE, 'three'), wrongFormat),
      refused(downgrade(Downgrade.ENABLE, '3.x'), wrongFormat),
      refused(downgrade(Downgrade.VALIDATE, '3.4.0'), wrongTarget),
      refused(downgrade(Downgrade.ENABLE, '3.6.0'), wrongTarget),
      call(downgrade(Downgrade.CANCEL, ''), { rev: 0, version: '3.6' }),
    ],
    notIn34: 'Downgrade is new in etcd 3.5',
  },
  {
    title: 'authentication is disabled',
    steps: [call(ask('authStatus'), { rev: 0, authRevision: 1 })],
    notIn34: 'AuthStatus is new in etcd 3.5',
  },
];

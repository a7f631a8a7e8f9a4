// What the dashboard and `doctor` show about the members of the cluster: who leads, who lags, and whether one more
// may fail. Pure: the answers of the members in, facts out.

import { isTlsProblem } from '../tls/tls-problem.ts';
import { isApiError } from '../wire/api/errors.ts';
import type { Member, StatusResponse } from '../wire/api/generated/messages.ts';
import { isDenied } from './is-denied.ts';
import type { ClusterFacts, MemberFacts } from './member-facts.ts';

export interface AskedMember {
  readonly member: Member;
  /** Its answer, or why there is none. */
  readonly status: StatusResponse | Error;
}

export interface ClusterAnswers {
  readonly at: number;
  readonly asked: readonly AskedMember[];
}

/** Members tell only root who leads them (etcd 3.6). */
export const hiddenLeader = 'known to root only';

/** How a status names an alarm, as in etcd. The number of blanks differs between its builds. */
const alarmText = /memberID:\s*(\d+)\s+alarm:\s*(\w+)/;

export function clusterFacts({ at, asked }: ClusterAnswers): ClusterFacts {
  const answers = asked.flatMap(({ status }) => (status instanceof Error ? [] : [status]));
  const newest = Math.max(0, ...answers.map(({ raftIndex }) => raftIndex));
  // A member that was cut off may still name an old leader, in an older term.
  const latest = answers.reduce<StatusResponse | undefined>(
    (known, next) => (known === undefined || next.raftTerm > known.raftTerm ? next : known),
    undefined,
  );
  const leader = latest?.leader ?? 0n;
  const voters = asked.filter(({ member }) => !member.isLearner);
  const answering = voters.filter(({ status }) => !(status instanceof Error) || isRefusal(status)).length;
  const nameOf = (id: bigint): string => {
    const member = asked.find((each) => each.member.id === id)?.member;
    return member?.name || id.toString(16);
  };
  return {
    at,
    members: asked.map((each) => memberFacts(each, leader, newest)),
    leader: leader === 0n ? (voters.some(({ status }) => isRefusal(status)) ? hiddenLeader : '') : nameOf(leader),
    alarms: [...new Set(alarmsOf(asked).map(({ alarm, memberId }) => `${alarm} on ${nameOf(memberId)}`))],
    spare: answering - (Math.floor(voters.length / 2) + 1),
  };
}

/** Whether a member lists a NOSPACE alarm. */
export function isStoreFull(asked: readonly AskedMember[]): boolean {
  return alarmsOf(asked).some(({ alarm }) => alarm === 'NOSPACE');
}

function alarmsOf(asked: readonly AskedMember[]): { readonly alarm: string; readonly memberId: bigint }[] {
  return asked
    .flatMap(({ status }) => (status instanceof Error ? [] : status.errors))
    .flatMap((text) => {
      const found = alarmText.exec(text);
      return found === null ? [] : [{ alarm: found[2]!, memberId: BigInt(found[1]!) }];
    });
}

/** The member runs, but does not tell its status. A learner cannot check a password. */
export function isRefusal(status: StatusResponse | Error): boolean {
  return isDenied(status) || isApiError(status, 'notSupportedForLearner') || isTlsProblem(status);
}

/** `no endpoint is available (http://core-3:2379: connect ECONNREFUSED …)`: the URL is known. */
function reasonOf({ message }: Error): string {
  return /^no endpoint is available \(\S+: (.+)\)$/.exec(message)?.[1] ?? message;
}

function memberFacts({ member, status }: AskedMember, leader: bigint, newest: number): MemberFacts {
  const { id, name, isLearner, clientUrls } = member;
  const known = { id: id.toString(16), name, url: clientUrls[0] ?? '' };
  if (isRefusal(status)) return { ...known, role: isLearner ? 'learner' : 'member' };
  if (status instanceof Error) return { ...known, role: 'silent', problem: reasonOf(status) };
  return {
    ...known,
    role: isLearner ? 'learner' : id === leader ? 'leader' : 'follower',
    lag: Math.max(0, newest - status.raftAppliedIndex),
    bytes: status.dbSize,
    bytesInUse: status.dbSizeInUse,
    quotaBytes: status.dbSizeQuota,
  };
}

// What is wrong with the cluster, from the answers of its endpoints and members. Pure.

import { type AskedMember, clusterFacts, hiddenLeader } from '../../common/client/cluster-facts.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import type { ClusterFacts, MemberFacts } from '../../common/client/member-facts.ts';
import type { ServerFacts } from '../../common/client/server-facts.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import { endsSoon, type Validity } from '../../common/tls/validity.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { StatusResponse } from '../../common/wire/api/generated/messages.ts';
import { always } from '../../common/x509/issue-certificate.ts';
import { timeText } from '../format/wall-time.ts';
import type { MachineAdvice } from '../settings/settings-hint.ts';
import { type Finding, ok, problem, warning } from './finding.ts';
import { promoteAdvice, refusalAdvice } from './refusals.ts';

/** The clock of an HTTP response has a resolution of a second, and the response takes time. */
const clockToleranceMs = 3_000;
const majorityAdvice = 'start members until a majority runs; until then nothing can be written';

export interface AskedEndpoint {
  readonly endpoint: string;
  /** Its answer, or why there is none. */
  readonly status: StatusResponse | Error;
  readonly facts: ServerFacts;
  /** When the facts arrived. */
  readonly askedMs: number;
}

export function endpointFindings(asked: readonly AskedEndpoint[], nowMs: number, own: MachineAdvice = {}): Finding[] {
  const findings: Finding[] = [];
  const clusters = new Map<string, string[]>();
  for (const { endpoint, status } of asked) {
    if (status instanceof Error) {
      findings.push(failedEndpoint(endpoint, status, own));
      continue;
    }
    const id = (status.header?.clusterId ?? 0n).toString(16);
    clusters.set(id, [...(clusters.get(id) ?? []), endpoint]);
  }
  if (clusters.size > 1) {
    const groups = [...clusters].map(([id, endpoints]) => `${endpoints.join(', ')}: ${id}`).join('; ');
    const advice =
      'use the endpoints of one cluster only; if they should be one, the members were started separately: ' +
      'see docs/guides/cluster.md';
    findings.push(problem('cluster id', `the endpoints belong to ${clusters.size} clusters (${groups})`, advice));
  } else if (clusters.size === 1) {
    findings.push(ok('cluster id', `every endpoint that answers belongs to cluster ${[...clusters.keys()][0]}`));
  }
  return [...findings, ...clockFindings(asked), ...certificateFindings(asked, nowMs)];
}

function failedEndpoint(endpoint: string, error: Error, own: MachineAdvice): Finding {
  if (isApiError(error, 'notSupportedForLearner')) return ok('endpoints', `${endpoint} answers, and is a learner`);
  if (isDenied(error) && !isApiError(error, 'authFailed') && !isApiError(error, 'portNotChosen')) {
    return ok('endpoints', `${endpoint} answers, but shows its status to root only`);
  }
  const refused = refusalAdvice(error, own);
  if (refused !== undefined) return problem('endpoints', `${endpoint} cannot be asked: ${error.message}`, refused);
  const advice =
    'start the server there, or give the address of a core node with --endpoints or ROLLCALL_ENDPOINTS; ' +
    'look at firewalls and at --cacert, --cert, --key';
  return problem('endpoints', `${endpoint} does not answer: ${error.message}`, own.silent ?? advice);
}

/** What the endpoints show of the quorum if the list of members cannot be read. */
export function unlistedFindings(asked: readonly AskedEndpoint[], error: unknown): Finding[] {
  const text = `cannot read the members: ${messageOf(error)}`;
  const advice = refusalAdvice(error);
  if (advice === undefined) return [problem('quorum', text, 'start the members that are down')];
  const leaders = asked.flatMap(({ status }) => (status instanceof Error ? [] : [status.leader]));
  const isLeaderless = leaders.length > 0 && leaders.every((leader) => leader === 0n);
  return [
    ...(isLeaderless ? [problem('quorum', 'no endpoint knows a leader', majorityAdvice)] : []),
    warning('quorum', `not checked: ${text}`, advice),
  ];
}

/** Behind a load balancer or NAT, this machine reaches the cluster, but no member at its own address. */
export function hiddenMembersFinding(
  asked: readonly AskedEndpoint[],
  members: readonly AskedMember[],
): Finding | undefined {
  const isHidden = ({ member, status }: AskedMember): boolean =>
    status instanceof Error &&
    refusalAdvice(status) === undefined &&
    !asked.some(({ endpoint }) => member.clientUrls.includes(endpoint));
  const hasLeader = asked.some(({ status }) => !(status instanceof Error) && status.leader !== 0n);
  if (!hasLeader || !members.every(isHidden)) return undefined;
  const text =
    'the cluster has a leader, but its members are not checked: this machine does not reach their own addresses';
  return warning('quorum', text, 'run "rollcall doctor" on a core node too');
}

function clockFindings(asked: readonly AskedEndpoint[]): Finding[] {
  const clocks = asked.flatMap(({ endpoint, facts: { clockMs }, askedMs }) =>
    clockMs === undefined ? [] : [{ endpoint, aheadMs: clockMs - askedMs }],
  );
  if (clocks.length === 0) return [];
  const wrong = clocks.filter(({ aheadMs }) => Math.abs(aheadMs) > clockToleranceMs);
  if (wrong.length === 0) return [ok('clocks', 'this host and the cluster agree')];
  return wrong.map(({ endpoint, aheadMs }) => {
    const text = `the clock of ${endpoint} is ${formatDuration(Math.round(Math.abs(aheadMs) / 1000) * 1000)}`;
    const advice = 'synchronize both with NTP (chrony, systemd-timesyncd): certificates and the journal need it';
    return problem('clocks', `${text} ${aheadMs > 0 ? 'ahead of' : 'behind'} this host`, advice);
  });
}

function certificateFindings(asked: readonly AskedEndpoint[], nowMs: number): Finding[] {
  return asked.flatMap(({ endpoint, facts }) => {
    const validity = servedValidity(facts);
    return validity === undefined ? [] : [certificateFinding(`the certificate of ${endpoint}`, validity, nowMs)];
  });
}

/** Undefined for a port without TLS. */
export function servedValidity({
  certificateStartsMs: startMs = 0,
  certificateEndsMs: endMs,
}: ServerFacts): Validity | undefined {
  return endMs === undefined ? undefined : { startMs, endMs };
}

export function certificateFinding(name: string, validity: Validity, nowMs: number): Finding {
  const { endMs: endsMs } = validity;
  const subject = 'certificates';
  const advice =
    'renew it: "rollcall cert renew", or the tool that issued it; servers and clients read the new file. ' +
    'A machine that has joined does that by itself, and its log says why it has not';
  if (validity.startMs > nowMs) {
    return problem(
      subject,
      `${name} is not valid before ${timeText(validity.startMs)}`,
      `correct the clocks, or ${advice}`,
    );
  }
  if (endsMs >= always.toMs) return ok(subject, `${name} does not expire`);
  if (endsMs <= nowMs) return problem(subject, `${name} has expired at ${timeText(endsMs)}`, advice);
  if (endsSoon(validity, nowMs)) return warning(subject, `${name} expires at ${timeText(endsMs)}`, advice);
  return ok(subject, `${name} is valid until ${timeText(endsMs)}`);
}

export function memberFindings(asked: readonly AskedMember[], nowMs: number): Finding[] {
  const facts = clusterFacts({ at: nowMs, asked });
  const { alarms, members } = facts;
  const findings = [
    ...members.flatMap((member, index) => memberFinding(member, asked[index]!.status, facts.spare >= 0) ?? []),
    majorityFinding(
      facts,
      members.filter((_, index) => !asked[index]!.member.isLearner),
    ),
  ];
  for (const alarm of alarms) {
    const advice = alarm.startsWith('CORRUPT')
      ? 'replace that member: see docs/runbooks/replace-core-node.md'
      : 'free space: see docs/runbooks/full-store.md';
    findings.push(problem('alarms', alarm, advice));
  }
  return findings;
}

function memberFinding(member: MemberFacts, status: StatusResponse | Error, hasMajority: boolean): Finding | undefined {
  const { name, id, url, role, problem: why = '' } = member;
  const subject = `member ${name || id} (${url || 'not started yet'})`;
  if (role === 'silent') {
    const start = url === '' ? 'start it, and let the others reach its peer URL' : 'start it';
    const guide = hasMajority ? 'docs/runbooks/replace-core-node.md' : 'docs/runbooks/lost-majority.md';
    const advice = `${start}; if it is gone for good, see ${guide}`;
    return problem('quorum', `${subject} does not answer: ${why}`, advice);
  }
  if (isTlsProblem(status))
    return problem('quorum', `${subject} cannot be asked: ${messageOf(status)}`, refusalAdvice(status)!);
  return role === 'learner'
    ? warning('quorum', `${subject} is a learner, and does not vote`, promoteAdvice(id))
    : undefined;
}

function majorityFinding({ leader, members, spare }: ClusterFacts, voters: readonly MemberFacts[]): Finding {
  const answering = voters.filter(({ role }) => role !== 'silent').length;
  if (leader === '') return problem('quorum', `no leader: ${answering} of ${voters.length} answer`, majorityAdvice);
  const leads = leader === hiddenLeader ? `${answering} of ${voters.length} members answer` : `${leader} leads`;
  if (spare >= 1) return ok('quorum', `${leads}; ${spare} of ${voters.length} members may fail`);
  if (members.length === 1) {
    const text = `${members[0]!.name || members[0]!.id} is the only member: if it fails, nothing can be written`;
    return warning('quorum', text, 'add two members: "rollcall join-token create --core", or "rollcall member add"');
  }
  const advice =
    answering < voters.length ? 'start the members that are down' : 'add or promote members until three of them vote';
  return warning('quorum', `${leads}, but the cluster cannot lose another member`, advice);
}

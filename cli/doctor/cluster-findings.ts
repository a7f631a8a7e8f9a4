// What is wrong with the cluster, from the answers of its endpoints and members. Pure.

import type { StatusResponse } from '../../common/api/generated/messages.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import type { ServerFacts } from '../../common/client/server-facts.ts';
import { formatDuration } from '../../common/config/units.ts';
import { type AskedMember, clusterFacts, hiddenLeader } from '../../dashboard/cluster-facts.ts';
import { timeText } from '../format/wall-time.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

/** The clock of an HTTP response has a resolution of a second, and the response takes time. */
const clockToleranceMs = 3_000;
const certificateSoonMs = 14 * 86_400_000;
const spaceShareMax = 0.8;

export interface AskedEndpoint {
  readonly endpoint: string;
  /** Its answer, or why there is none. */
  readonly status: StatusResponse | Error;
  readonly facts: ServerFacts;
  /** When the facts arrived. */
  readonly askedMs: number;
}

export function endpointFindings(asked: readonly AskedEndpoint[], nowMs: number): Finding[] {
  const findings: Finding[] = [];
  const clusters = new Map<string, string[]>();
  for (const { endpoint, status } of asked) {
    if (isDenied(status)) {
      findings.push(ok('endpoints', `${endpoint} answers, but shows its status to root only`));
      continue;
    }
    if (status instanceof Error) {
      const advice =
        'start the server there, or give the address of a core node with --endpoints or ROLLCALL_ENDPOINTS; ' +
        'look at firewalls and at --cacert, --cert, --key';
      findings.push(problem('endpoints', `${endpoint} does not answer: ${status.message}`, advice));
      continue;
    }
    const id = (status.header?.clusterId ?? 0n).toString(16);
    clusters.set(id, [...(clusters.get(id) ?? []), endpoint]);
  }
  if (clusters.size > 1) {
    const groups = [...clusters].map(([id, endpoints]) => `${endpoints.join(', ')}: ${id}`).join('; ');
    const advice =
      'use the endpoints of one cluster only; if they should be one, the members were started separately: ' +
      'see "First start of five hosts" in docs/operations.md';
    findings.push(problem('cluster id', `the endpoints belong to ${clusters.size} clusters (${groups})`, advice));
  } else if (clusters.size === 1) {
    findings.push(ok('cluster id', `every endpoint that answers belongs to cluster ${[...clusters.keys()][0]}`));
  }
  return [...findings, ...clockFindings(asked), ...certificateFindings(asked, nowMs)];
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
  return asked.flatMap(({ endpoint, facts: { certificateEndsMs } }) =>
    certificateEndsMs === undefined
      ? []
      : [certificateFinding(`the certificate of ${endpoint}`, certificateEndsMs, nowMs)],
  );
}

export function certificateFinding(name: string, endsMs: number, nowMs: number): Finding {
  const subject = 'certificates';
  const advice = 'renew it: "rollcall cert renew", or the tool that issued it; servers and clients read the new file';
  if (endsMs <= nowMs) return problem(subject, `${name} has expired at ${timeText(endsMs)}`, advice);
  if (endsMs - nowMs < certificateSoonMs) return warning(subject, `${name} expires at ${timeText(endsMs)}`, advice);
  return ok(subject, `${name} is valid until ${timeText(endsMs)}`);
}

export function memberFindings(asked: readonly AskedMember[], nowMs: number): Finding[] {
  const { alarms, leader, members, spare } = clusterFacts({ at: nowMs, asked });
  const silent = members.filter(({ role }) => role === 'silent');
  const findings = silent.map(({ name, id, url, problem: why = '' }) => {
    const advice = 'start it, or remove it with "rollcall member remove" if it is gone for good';
    return problem('quorum', `member ${name || id} (${url || 'not started yet'}) does not answer: ${why}`, advice);
  });
  const answering = members.length - silent.length;
  const leads = leader === hiddenLeader ? `${answering} of ${members.length} members answer` : `${leader} leads`;
  if (leader === '') {
    const advice = 'start members until a majority runs; until then nothing can be written';
    findings.push(problem('quorum', `no leader: ${answering} of ${members.length} answer`, advice));
  } else if (spare < 1) {
    const [text, advice] =
      members.length === 1
        ? [
            `${members[0]!.name || members[0]!.id} is the only member: if it fails, nothing can be written`,
            'add two members: "rollcall member add"',
          ]
        : [`${leads}, but the cluster cannot lose another member`, 'start the members that are down'];
    findings.push(warning('quorum', text, advice));
  } else {
    findings.push(ok('quorum', `${leads}; ${spare} of ${members.length} members may fail`));
  }
  for (const alarm of alarms) {
    const advice = alarm.startsWith('CORRUPT')
      ? 'replace that member: see "Replace a member" in docs/recovery.md'
      : 'free space: see "Disk and memory" in docs/operations.md';
    findings.push(problem('alarms', alarm, advice));
  }
  for (const { name, id, bytesInUse = 0, quotaBytes = 0 } of members) {
    if (quotaBytes === 0 || bytesInUse < quotaBytes * spaceShareMax) continue;
    const share = Math.round((100 * bytesInUse) / quotaBytes);
    const advice = 'delete keys that nobody needs, compact, or raise --quota-backend-bytes';
    findings.push(warning('space', `member ${name || id} uses ${share}% of its quota`, advice));
  }
  return findings;
}

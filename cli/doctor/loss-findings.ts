// What is missing from the answers: nodes that disappeared, and services that are not well. Pure.

import { firstNames } from '../../common/printable-text.ts';
import type { Condition } from '../../registry/overview/condition.ts';
import type { HostRecord } from '../../registry/records/access/join-records.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { hostsText } from '../../registry/usage/vacant-services.ts';
import { ageText, timeText } from '../format/wall-time.ts';
import type { Health } from '../reads/health-read.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const namedMax = 10;
const conditionWords: Partial<Record<Condition, string>> = {
  errors: 'returning errors',
  missing: 'missing an instance',
  paused: 'drained',
};

/** An agent that stopped on purpose is no finding. */
export function nodeFindings(nodes: readonly ListedNode[], nowMs: number): Finding[] {
  const gone = nodes.filter(({ end }) => end === 'expired');
  if (gone.length === 0) return [ok('nodes', 'no agent disappeared in the last day')];
  const adviceFor = (node: string): string =>
    `start the ${isSyncNode(node) ? 'sync' : 'host or its agent'}; if it is gone for good: "rollcall node forget ${node}"`;
  const findings = gone.map(({ node, since, cause }) => {
    const time = since === undefined ? 'an unknown time' : `${timeText(since)} (${ageText(since, nowMs)})`;
    return warning('nodes', `${node} failed at ${time}: ${cause}`, adviceFor(node));
  });
  return shortened(findings);
}

/** Only an operator ends the access of a host that is not ephemeral, and after three days no other list has it. */
export function absentHostFindings(hosts: ReadonlyMap<string, HostRecord>, registered: ReadonlySet<string>): Finding[] {
  const absent = [...hosts].flatMap(([node, { delegate, forgetAfterMs }]) =>
    registered.has(node) || isSyncNode(node) || (delegate ?? forgetAfterMs) !== undefined ? [] : node,
  );
  const advice = 'remove those that are gone for good with "rollcall node forget NODE"';
  const text = `these hosts have access, and no agent of theirs is running: ${firstNames(absent, namedMax)}; ${advice}`;
  return absent.length === 0 ? [] : [ok('joined hosts', text)];
}

/** A problem if a service is down, otherwise a warning. traffic-findings.ts says which instances fail for proxies. */
export function serviceFindings(
  { callers, services, vacancies }: Pick<Health, 'callers' | 'services' | 'vacancies'>,
  nowMs: number,
): Finding[] {
  const wrong = services.filter(({ condition }) => condition !== 'ok');
  if (wrong.length === 0) return [ok('services', 'no service has a failing or missing instance')];
  const vacant = Array.from(callers, ([label, hosts]) => {
    const { name = label, sinceMs } = vacancies.get(label) ?? {};
    const since = !sinceMs ? '' : ` since ${timeText(sinceMs)} (${ageText(sinceMs, nowMs)})`;
    const advice = `start an instance; "rollcall service history ${name}" says how the last one left; if the service is gone on purpose: "rollcall service retire ${name}"`;
    return problem('services', `${name} has no instance${since}, but has callers on ${hostsText(hosts)}`, advice);
  });
  const findings = wrong.flatMap(({ service, condition, passing, total, problem: why = '' }) => {
    if (total === 0) return [];
    const text = `${service} is ${conditionWords[condition] ?? condition}, ${passing} of ${total} available: ${why}`;
    return (condition === 'down' ? problem : warning)(
      'services',
      text,
      `"rollcall explain ${service}" says what to do`,
    );
  });
  return [
    ...shortened(vacant),
    ...shortened(findings.filter(isProblem)),
    ...shortened(findings.filter((finding) => !isProblem(finding))),
  ];
}

function isProblem({ state }: Finding): boolean {
  return state === 'problem';
}

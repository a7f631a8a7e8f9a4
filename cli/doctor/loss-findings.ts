// What is missing from the answers: nodes that disappeared, and services that are not well. Pure.

import type { HostRecord } from '../../access/trust/join-records.ts';
import { firstNames } from '../../common/printable-text.ts';
import { isSyncNode } from '../../registry/model/sync-records.ts';
import { scriptWords, type Wording } from '../../registry/model/wording.ts';
import { callersOfVacant, hostsText, type VacancyFacts } from '../../registry/usage/vacant-services.ts';
import { ageText, timeText } from '../format/wall-time.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import type { JudgedService } from '../service/service-rows.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const namedMax = 10;

/** An agent that stopped on purpose is no finding. */
export function nodeFindings(nodes: readonly ListedNode[], nowMs: number, words: Wording = scriptWords): Finding[] {
  const gone = nodes.filter(({ end }) => end === 'expired');
  if (gone.length === 0) return [ok('nodes', 'no agent disappeared in the last day')];
  const adviceFor = (node: string): string =>
    `start the ${isSyncNode(node) ? 'sync' : 'host or its agent'}; if it is gone for good, there is nothing to do`;
  const findings = gone.map(({ node, since, cause }) => {
    const time = since === undefined ? 'an unknown time' : `${timeText(since)} (${ageText(since, nowMs)})`;
    return warning('nodes', `${node} ${words('has been gone since', 'failedNode')} ${time}: ${cause}`, adviceFor(node));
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

/** Services that have callers and no instance. */
export function vacancyFindings(facts: VacancyFacts): Finding[] {
  const findings = Array.from(callersOfVacant(facts), ([label, hosts]) => {
    const { name = label, sinceMs } = facts.vacancies.get(label) ?? {};
    const since = !sinceMs ? '' : ` since ${timeText(sinceMs)} (${ageText(sinceMs, facts.usage.nowMs)})`;
    const advice = `start an instance; "rollcall service history ${name}" says how the last one left; if the service is gone on purpose: "rollcall service retire ${name}"`;
    return problem('services', `${name} has no instance${since}, but has callers on ${hostsText(hosts)}`, advice);
  });
  return shortened(findings);
}

/** A problem if a service has no answer left, otherwise a warning. */
export function serviceFindings(
  services: readonly JudgedService[],
  vacant: readonly Finding[] = [],
  words: Wording = scriptWords,
): Finding[] {
  const wrong = services.filter(({ condition }) => condition !== 'ok' && condition !== 'paused');
  if (wrong.length + vacant.length === 0) return [ok('services', 'no service has a failing or missing instance')];
  const findings = wrong.map(({ service, condition, passing, total, problem: why = '' }) => {
    const state = condition === 'missing' ? 'missing an instance' : condition;
    const text = `${service} is ${state}, ${passing} of ${total} ${words('answered')}: ${why}`;
    const advice = `"rollcall explain ${service}" says what to do`;
    return condition === 'down' ? problem('services', text, advice) : warning('services', text, advice);
  });
  return [
    ...vacant,
    ...shortened(findings.filter(isProblem)),
    ...shortened(findings.filter((finding) => !isProblem(finding))),
  ];
}

function isProblem({ state }: Finding): boolean {
  return state === 'problem';
}

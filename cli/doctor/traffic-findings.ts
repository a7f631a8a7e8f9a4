// What proxies see and checks do not: instances whose requests fail. Pure.

import { clientProblemStart } from '../../registry/records/nodes/problem-list.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';
import { troubleAdvice, troubledName, troubleText } from '../reads/trouble-text.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';
import type { ProcessProblems } from './task-findings.ts';

export function trafficFindings(troubles: readonly Trouble[]): Finding[] {
  if (troubles.length === 0) return [ok('traffic', 'no proxy reports errors of an instance')];
  return shortened(
    troubles.map((trouble) =>
      warning(
        'traffic',
        `${trouble.service}/${troubledName(trouble)} is ${troubleText(trouble)}`,
        troubleAdvice(trouble),
      ),
    ),
  );
}

/** A direct client that rejects or ignores a list keeps the old one, so it misses drains and splits. */
export function directClientFindings(processes: readonly ProcessProblems[]): Finding[] {
  const advice = 'see the log of that client, and correct or restart it; until then, it misses splits and drains';
  return shortened(
    processes.flatMap(({ name, problems = [] }) =>
      problems
        .filter((text) => text.startsWith(clientProblemStart))
        .map((text) => problem('clients', `${name}: ${text}`, advice)),
    ),
  );
}

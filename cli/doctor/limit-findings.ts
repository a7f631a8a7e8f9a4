// The limits that are almost used up, with their largest holders. Hosts name them in their records,
// and core nodes in their metrics. The store is left to space-findings.ts. Pure.

import { limitMetric } from '../../common/metrics/limit-metrics.ts';
import { nearShare } from '../../common/runtime/limits/limit-list.ts';
import { storeLimitName } from '../../common/wire/api/space-report.ts';
import { type LimitProblem, limitProblemText, parseLimitProblem } from '../../registry/records/nodes/problem-list.ts';
import { serviceLimitName } from '../../registry/records/routing/traffic-settings.ts';
import { type Finding, problem, shortened, warning } from './finding.ts';
import { samplesOf } from './metric-samples.ts';
import type { ProcessProblems } from './task-findings.ts';
import type { MemberReport } from './upkeep-findings.ts';

const ruleAdvice = 'this is the rule --max-connections of that service: see "rollcall service rules show"';
const clientAdvice = 'stop or correct that client, which is refused first: see "Limits" in docs/reference/capacity.md';

export function limitFindings(processes: readonly ProcessProblems[]): Finding[] {
  return shortened(
    processes.flatMap(({ name, problems = [] }) =>
      problems.flatMap((text) => parseLimitProblem(text) ?? []).map((near) => findingOf(name, near)),
    ),
  );
}

export function memberLimitFindings(reports: readonly MemberReport[]): Finding[] {
  return reports.flatMap(({ member, text }) =>
    samplesOf(text, limitMetric)
      .filter(({ labels, value }) => value >= nearShare && labels.limit !== storeLimitName)
      .map(({ labels: { holder, limit = '' }, value }) =>
        findingOf(`member ${member}`, { limit, holder, percent: Math.min(100, Math.floor(100 * value)) }),
      ),
  );
}

function findingOf(name: string, near: LimitProblem): Finding {
  const advice = near.limit === serviceLimitName ? ruleAdvice : clientAdvice;
  return (near.percent < 100 ? warning : problem)('limits', `${name}: ${limitProblemText(near)}`, advice);
}

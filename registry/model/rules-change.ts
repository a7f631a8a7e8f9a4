// Describes a change of a service's rules, for the command that makes it and for the journal. Pure.

import { ruleTexts, type ServiceRules } from './service-rules.ts';

export interface RulesChange {
  readonly before: ServiceRules;
  readonly after: ServiceRules;
}

/** `idle-timeout 5m (was 1m), split removed (was canary=5)`; empty if nothing has changed. */
export function rulesChangeText({ after, before }: RulesChange): string {
  const [was, is] = [new Map(ruleTexts(before)), new Map(ruleTexts(after))];
  return [...new Set([...is.keys(), ...was.keys()])]
    .filter((name) => is.get(name) !== was.get(name))
    .map((name) => `${name} ${is.get(name) ?? 'removed'}${was.has(name) ? ` (was ${was.get(name)})` : ''}`)
    .join(', ');
}

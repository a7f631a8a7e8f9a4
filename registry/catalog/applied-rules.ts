// The rules that apply to one service, as commands and the dashboard list them. Pure.

import { ruleTexts } from '../model/service-rules.ts';
import type { RulesTable } from './rules-table.ts';

export interface AppliedRule {
  /** The name of a flag, or `split`. */
  readonly name: string;
  readonly value: string;
  /** It comes from the rules of `*`. */
  readonly isInherited: boolean;
}

export function appliedRules(table: RulesTable, label: string): AppliedRule[] {
  const own = new Map(ruleTexts(table.own.get(label) ?? {}));
  return ruleTexts(table.of(label)).map(([name, value]) => ({ name, value, isInherited: !own.has(name) }));
}

/** `idle-timeout 5m (from '*'), split canary=5` */
export function appliedRulesText(rules: readonly AppliedRule[]): string {
  return rules.map(({ isInherited, name, value }) => `${name} ${value}${isInherited ? " (from '*')" : ''}`).join(', ');
}

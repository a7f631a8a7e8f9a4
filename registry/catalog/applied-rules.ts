// The rules that apply to one service, as commands and the dashboard list them. Pure.

import type { AppliedRule } from '../records/routing/applied-rule.ts';
import { ruleTexts } from '../records/routing/service-rules.ts';
import type { RulesTable } from './rules-table.ts';

export function appliedRules(table: RulesTable, label: string): AppliedRule[] {
  const own = new Map(ruleTexts(table.own.get(label) ?? {}));
  return ruleTexts(table.of(label)).map(([name, value]) => ({ name, value, isInherited: !own.has(name) }));
}

// The policy of a service: which of its instances a client gets, if they have warnings or are in
// several zones or datacenters. This file has its stored form; the resolver applies it. Pure.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { isWholeIn } from '../../../common/runtime/parsed-values.ts';
import { declareRecord } from '../declaration.ts';
import { hasOnlyNodeWarnings, type Instance } from '../instances/instance.ts';
import { untilDeleted } from '../lifetimes.ts';
import { settingsBytesMax } from './routing-keys.ts';

/** Instances with a warning are left out, returned if no other passes anywhere, or always returned. */
export const warningRules = ['skip', 'last', 'use'] as const;
export type WarningRule = (typeof warningRules)[number];

export const policyLimits = { minInstances: 100_000, failover: 8, failbackMs: 3_600_000 } as const;

function wholeNumber(name: 'minInstances' | 'failbackMs', min: number): field.Field<number> {
  const problem = `field ${name} must be a whole number from ${min} to ${policyLimits[name]}`;
  return v.custom<number>((value) => isWholeIn(value, min, policyLimits[name]), problem);
}

const failoverNames = field.mapped(
  field.textList(policyLimits.failover, `field failover must be a list of at most ${policyLimits.failover} names`),
  (names) => [...new Set(names.map((name) => name.toLowerCase()))],
);

function warningRule(name: string): field.Field<WarningRule> {
  return v.picklist(warningRules, `field ${name} must be one of ${warningRules.join(', ')}`);
}

/** The rule for warnings of the node in a stored policy that names none. With `skip`, its writer may have chosen nothing. */
function impliedNodeWarning(warning: WarningRule | undefined): WarningRule {
  return warning === undefined || warning === 'skip' ? 'use' : warning;
}

/** The failover policy of a service. Missing fields have their defaults. */
export const policyRecords = declareRecord({
  key: 'routing/policies/SERVICE',
  description: 'the [policy](policies.md) of a service, which says when clients use another zone or datacenter',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  schema: field.mapped(
    v.object({
      preferZone: v.optional(v.boolean('field preferZone must be true or false'), false),
      /** How many passing instances are enough for a zone or a datacenter. */
      minInstances: v.optional(wholeNumber('minInstances', 1), 1),
      /** Other datacenters, the nearest first. */
      failover: v.optional(failoverNames, []),
      /** How long a nearer zone or datacenter must have had enough before clients go back to it. */
      failbackMs: v.optional(wholeNumber('failbackMs', 0), 10_000),
      warning: v.optional(warningRule('warning')),
      /** For instances whose only warnings are those of their node. */
      nodeWarning: v.optional(warningRule('nodeWarning')),
    }),
    (policy) => ({
      ...policy,
      warning: policy.warning ?? 'last',
      nodeWarning: policy.nodeWarning ?? impliedNodeWarning(policy.warning),
    }),
  ),
  bytesMax: settingsBytesMax,
  unreadable: 'absent',
});
export type ServicePolicy = RecordOf<typeof policyRecords>;

export const policyDefaults: ServicePolicy = policyRecords.parse('{}')!;

/** `own zone, then this datacenter, then dc2; enough is 2 passing` */
export function policyText(policy: ServicePolicy): string {
  const { failover, minInstances, preferZone } = policy;
  const places = [...(preferZone ? ['own zone'] : []), 'this datacenter', ...failover];
  const where =
    places.length === 1
      ? 'all of this datacenter'
      : `${places.join(', then ')}; clients use the first of these that has ${minInstances} or more passing instances`;
  const { nodeWarning, warning } = chosenWarningRules(policy);
  return where + (warning ? warningTexts[warning] : '') + (nodeWarning ? nodeWarningTexts[nodeWarning] : '');
}

/** The rules that a user must name to get this policy. One who names only `warning` sets both. */
export function chosenWarningRules({
  nodeWarning,
  warning,
}: ServicePolicy): Partial<Pick<ServicePolicy, 'nodeWarning' | 'warning'>> {
  if (warning === nodeWarning) return { warning };
  if (warning !== policyDefaults.warning) return { warning, nodeWarning };
  return nodeWarning === policyDefaults.nodeWarning ? {} : { nodeWarning };
}

const warningTexts: Readonly<Record<WarningRule, string>> = {
  skip: '; a warning takes an instance out',
  last: '; instances with a warning if no other passes',
  use: '; a warning counts as passing',
};

const nodeWarningTexts: Readonly<Record<WarningRule, string>> = {
  skip: '; a warning of a node takes its instances out',
  last: '; instances with a warning of their node if no other passes',
  use: '; a warning of a node counts as passing',
};

/** The rule that applies to an instance with a warning. */
export function warningRuleOf(policy: ServicePolicy, instance: Instance): WarningRule {
  return hasOnlyNodeWarnings(instance) ? policy.nodeWarning : policy.warning;
}

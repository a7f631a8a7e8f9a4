// The traffic rules of a service in their stored form: a JSON object with the settings that an operator
// has set, and the split. ../../resolve/DESIGN.md says how they apply. Pure.
//
//   {"unmatchedTimeoutMs":1000,"split":[{"tag":"canary","percent":5}]}

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { declareRecord } from '../declaration.ts';
import { untilDeleted } from '../lifetimes.ts';
import { settingsBytesMax } from './routing-keys.ts';
import { type Split, splitProblem, splitText } from './split.ts';
import { settingFields, type TrafficSettings, trafficSettings } from './traffic-settings.ts';

export interface ServiceRules extends TrafficSettings {
  readonly split?: Split;
}

export const noRules: ServiceRules = {};

const settings = Object.fromEntries(
  settingFields.map((name) => [
    name,
    v.optional(v.custom(trafficSettings[name].isValid, `field ${name} has no valid value`)),
  ]),
);
const split = field.checked(
  v.message(
    v.array(v.object({ tag: v.string(), percent: v.number() })),
    'field split must be a list of objects with a tag and a percent',
  ),
  (value) => {
    const problem = splitProblem(value);
    return problem === undefined ? { value } : { problem };
  },
);

/** The traffic rules of a service. Commands refuse to change unreadable rules, and hosts keep the last readable ones. */
export const rulesRecords = declareRecord({
  key: 'routing/rules/SERVICE',
  description: 'the [traffic rules](traffic-rules.md) of a service, including how the traffic is split between tags',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  // traffic-settings.ts has the type and the limits of each setting.
  schema: v.object({ ...settings, split: v.optional(split) }) as field.Field<ServiceRules>,
  bytesMax: settingsBytesMax,
  unreadable: 'error',
});

/** The rules as users write them: `[['idle-timeout', '5m'], ['split', 'canary=5']]`. */
export function ruleTexts(rules: ServiceRules): (readonly [name: string, value: string])[] {
  const settings = settingFields.flatMap((setting) => {
    const [{ format, name }, value] = [trafficSettings[setting], rules[setting]];
    return value === undefined ? [] : [[name, format(value)] as const];
  });
  return rules.split?.length ? [...settings, ['split', splitText(rules.split)]] : settings;
}

export interface RulesChange {
  readonly before: ServiceRules;
  readonly after: ServiceRules;
}

/**
 * Describes a change of a service's rules, for the command that makes it and for the journal. `idle-timeout 5m (was
 * 1m), split removed (was canary=5)`; empty if nothing has changed.
 */
export function rulesChangeText({ after, before }: RulesChange): string {
  const [was, is] = [new Map(ruleTexts(before)), new Map(ruleTexts(after))];
  return [...new Set([...is.keys(), ...was.keys()])]
    .filter((name) => is.get(name) !== was.get(name))
    .map((name) => `${name} ${is.get(name) ?? 'removed'}${was.has(name) ? ` (was ${was.get(name)})` : ''}`)
    .join(', ');
}

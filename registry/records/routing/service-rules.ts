// The traffic rules of a service in their stored form: a JSON object with the settings that an operator
// has set, and the split. ../../resolve/DESIGN.md says how they apply. Pure.
//
//   {"unmatchedTimeoutMs":1000,"split":[{"tag":"canary","percent":5}]}

import { type Parsed, parseFields } from '../routing-value.ts';
import { fieldsOf } from '../stored-json.ts';
import { type Split, splitProblem, splitText } from './split.ts';
import { settingFields, type TrafficSettings, trafficSettings } from './traffic-settings.ts';

export interface ServiceRules extends TrafficSettings {
  readonly split?: Split;
}

export const noRules: ServiceRules = {};

/** The result lacks the fields that this release does not know. */
export function parseRules(value: Buffer | string): Parsed<ServiceRules> {
  const parsed = parseFields(value);
  if ('problem' in parsed) return parsed;
  const fields = parsed.value;
  const given = settingFields.filter((field) => fields[field] !== undefined);
  const invalid = given.find((field) => !trafficSettings[field].isValid(fields[field]));
  if (invalid !== undefined) return { problem: `field ${invalid} has no valid value` };
  const settings: TrafficSettings = Object.fromEntries(given.map((field) => [field, fields[field]]));
  if (fields.split === undefined) return { value: settings };
  if (!isSplit(fields.split)) return { problem: 'field split must be a list of objects with a tag and a percent' };
  const split = fields.split.map(({ tag, percent }) => ({ tag, percent }));
  const problem = splitProblem(split);
  return problem === undefined ? { value: { ...settings, split } } : { problem };
}

/** The rules as users write them: `[['idle-timeout', '5m'], ['split', 'canary=5']]`. */
export function ruleTexts(rules: ServiceRules): (readonly [name: string, value: string])[] {
  const settings = settingFields.flatMap((field) => {
    const [{ format, name }, value] = [trafficSettings[field], rules[field]];
    return value === undefined ? [] : [[name, format(value)] as const];
  });
  return rules.split?.length ? [...settings, ['split', splitText(rules.split)]] : settings;
}

function isSplit(value: unknown): value is Split {
  return (
    Array.isArray(value) &&
    value.map(fieldsOf).every(({ tag, percent }) => typeof tag === 'string' && typeof percent === 'number')
  );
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

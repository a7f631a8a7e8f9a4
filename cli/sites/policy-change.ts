// What `service policy set` and `unset` make of a stored policy. Both keep the settings that they do not name. Pure.

import { type Option, type OptionTable, propertyName } from '../../common/config/option.ts';
import { parseOptionValue } from '../../common/config/option-value.ts';
import {
  chosenWarningRules,
  policyDefaults,
  type ServicePolicy,
} from '../../registry/records/routing/service-policy.ts';
import { usageError } from '../service-arguments.ts';
import { type PolicyValues, policyOf, policyOptions } from './policy-options.ts';

/** `unset` names a flag without a value, so the values stay text until the action is known. */
export const policyFlags: OptionTable = Object.fromEntries(
  Object.entries<Option>(policyOptions).map(([name, option]): [string, Option] => {
    if (option.kind === 'boolean') return [name, option];
    if (option.kind === 'list') return [name, { ...option, isValueOptional: true }];
    const { help, section } = option;
    const placeholder = option.kind === 'enum' ? option.values.join('|') : option.kind === 'integer' ? 'N' : 'DURATION';
    const defaultText = String(option.default);
    return [
      name,
      { kind: 'string', default: undefined, defaultText, isValueOptional: true, help, placeholder, section },
    ];
  }),
);

/** By the name of each flag that was given. */
export type GivenFlags = ReadonlyMap<string, unknown>;

export function withSettings(before: ServicePolicy, flags: GivenFlags): ServicePolicy {
  const values = Array.from(flags, ([name, value]) => {
    if (typeof value !== 'string') return [propertyName(name), value];
    const parsed = parseOptionValue(policyOptions[name as keyof typeof policyOptions], value);
    if ('value' in parsed) return [propertyName(name), parsed.value];
    throw usageError(
      `--${name}: ${value === '' ? 'needs a value' : `"${value}" is not valid`}: expected ${parsed.expected}`,
    );
  });
  const chosen = new Set([...chosenFlags(before), ...flags.keys()]);
  return policyOf({ ...valuesOf(before), ...Object.fromEntries(values) }, chosen, flags);
}

export function withoutSettings(before: ServicePolicy, flags: GivenFlags): ServicePolicy {
  if (flags.size === 0) throw usageError('service policy unset needs a flag, such as --failover; --help lists them');
  for (const [name, value] of flags) {
    if (value !== true && String(value) !== '')
      throw usageError(`--${name}: unexpected value "${value}"; write "service policy unset NAME --${name}"`);
  }
  const chosen = chosenFlags(before).difference(flags);
  const reset = [...flags.keys(), ...(chosen.has('node-warning') ? [] : ['node-warning'])].map(propertyName);
  const defaults = Object.entries(valuesOf(policyDefaults)).filter(([name]) => reset.includes(name));
  return policyOf({ ...valuesOf(before), ...Object.fromEntries(defaults) }, chosen, new Set());
}

function chosenFlags(policy: ServicePolicy): Set<string> {
  const { nodeWarning, warning } = chosenWarningRules(policy);
  return new Set([...(warning ? ['warning'] : []), ...(nodeWarning ? ['node-warning'] : [])]);
}

function valuesOf({ failbackMs, ...same }: ServicePolicy): PolicyValues {
  return { ...same, failbackAfter: failbackMs };
}

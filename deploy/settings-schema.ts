// The JSON Schema of the files for `rollcall apply`, for editors. Names and descriptions come from the declarations
// of the flags. It knows types and ranges; `rollcall validate` knows all rules.

import { type SectionName, settingsLimits } from '../cli/apply/settings.ts';
import { policyOptions } from '../cli/sites/policy-options.ts';
import { intentionModes } from '../registry/records/intentions/intention.ts';
import { policyLimits } from '../registry/records/routing/service-policy.ts';
import { type TrafficSetting, trafficSettings } from '../registry/records/routing/traffic-settings.ts';
import { duration, flag, integer, type Schema } from './definition-schema.ts';

const durationOrZero = { anyOf: [duration, { const: 0 }] };
const names = { type: ['array', 'string'], items: { type: 'string' } };

const policyTypes: Record<keyof typeof policyOptions, Schema> = {
  'prefer-zone': flag,
  'min-instances': integer(1, policyLimits.minInstances),
  failover: { ...names, maxItems: policyLimits.failover },
  'failback-after': durationOrZero,
  warning: { enum: policyOptions.warning.values },
  'node-warning': { enum: policyOptions.warning.values },
};

function ruleType({ placeholder }: TrafficSetting): Schema {
  if (placeholder === 'DURATION') return durationOrZero;
  if (placeholder === 'N') return { type: ['integer', 'string'], minimum: 1, pattern: '^[0-9]+$' };
  if (placeholder === 'METHOD') return { type: 'string', pattern: '^(round-robin|least|source|header:.+)$' };
  return placeholder.includes('|') ? { enum: placeholder.split('|') } : { type: 'string' };
}

function mapping(description: string, fields: Iterable<readonly [string, Schema]>): Schema {
  return { description, type: 'object', properties: Object.fromEntries(fields), additionalProperties: false };
}

const shares: Schema = {
  type: 'object',
  additionalProperties: { type: ['number', 'string'], minimum: 0, maximum: 100, pattern: '^[0-9.]+ ?%?$' },
};

const sections: Record<SectionName, Schema> = {
  rules: mapping(
    'how proxies treat the traffic to the service',
    Object.values(trafficSettings).map((it) => [it.name, { description: it.help, ...ruleType(it) }]),
  ),
  split: {
    description:
      'the percentage of the traffic for each tag; in a list, an instance belongs to the first tag that it has',
    anyOf: [shares, { type: 'array', items: shares }],
  },
  policy: mapping(
    'which instances the clients get: by zone, datacenter and warnings',
    Object.entries(policyOptions).map(([name, { help }]) => [
      name,
      { description: help, ...policyTypes[name as keyof typeof policyOptions] },
    ]),
  ),
  intention: mapping('who may call the service', [
    ['mode', { description: 'whether other callers are only reported, or refused', enum: intentionModes }],
    ['allow', { description: 'callers, and networks such as 10.9.0.0/24', ...names }],
  ]),
  'alias-of': { description: 'the service that this name leads to', type: 'string' },
};

export function settingsSchema(): string {
  const services = {
    description: 'by the name of the service; "*" has the defaults for all',
    type: 'object',
    maxProperties: settingsLimits.services,
    properties: {
      '*': mapping(
        'the defaults',
        Object.entries(sections).filter(([name]) => name !== 'intention' && name !== 'alias-of'),
      ),
    },
    additionalProperties: mapping('the settings of one service', Object.entries(sections)),
  };
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Rollcall service settings',
    ...mapping('a file for "rollcall apply"', [['services', services]]),
    patternProperties: { '^(x-|\\$schema$)': {} },
    required: ['services'],
  };
  return `${JSON.stringify(schema, undefined, 2)}\n`;
}

// The JSON Schema of definition files in our own format, for editors. Names, descriptions and the
// keys of each kind of check come from the tables that the readers use. It knows types and ranges;
// `rollcall validate` knows all rules.

import {
  checkKeys,
  checkTargetKeys,
  type DefinitionKey,
  httpKeys,
  portKeys,
  probeKeys,
  serviceCheckKeys,
  serviceKeys,
  tlsKeys,
} from '../agent/definitions/definition-keys.ts';
import { fieldsByKind } from '../agent/definitions/read-check.ts';
import { checkRules, definitionLimits } from '../agent/definitions/service-definition.ts';
import { checkStatuses, metaPairsMax, tagsMax } from '../registry/records/instances/instance.ts';
import { namedPortsMax } from '../registry/records/instances/named-ports.ts';

export type Schema = Readonly<Record<string, unknown>>;

const allCheckKeys = { ...checkTargetKeys, ...checkKeys, ...serviceCheckKeys, ...probeKeys, ...httpKeys, ...tlsKeys };

const text = { type: 'string' };
export const flag: Schema = { anyOf: [{ type: 'boolean' }, { enum: ['true', 'false', 'yes', 'no', 'on', 'off'] }] };
export const duration: Schema = { type: 'string', pattern: '^(0|([0-9.]+(ns|us|µs|ms|s|m|h))+)$' };
/** The range applies to a number, and the pattern to one in quotes. */
export const integer = (minimum: number, maximum: number): Schema => ({
  type: ['integer', 'string'],
  minimum,
  maximum,
  pattern: '^[0-9]+$',
});
const list = (items: Schema, maxItems: number): Schema => ({ type: 'array', items, maxItems });
const threshold = integer(checkRules.threshold.min, checkRules.threshold.max);
const textOrNothing = { type: ['string', 'null'] };

const portTypes: Record<keyof typeof portKeys, Schema> = {
  name: text,
  port: integer(1, 65535),
  default: flag,
  protocol: text,
};
const namedPort = {
  ...mapping(portKeys, portTypes, ['name', 'port', 'default', 'protocol']),
  required: ['name', 'port'],
};

const serviceTypes: Record<keyof typeof serviceKeys, Schema> = {
  service: text,
  id: text,
  address: text,
  port: integer(1, 65535),
  ports: list(namedPort, namedPortsMax),
  protocol: text,
  tags: list(text, tagsMax),
  meta: { type: 'object', additionalProperties: textOrNothing, maxProperties: metaPairsMax },
  weight: integer(0, 65535),
  priority: integer(0, 65535),
  zone: { type: ['string', 'integer'] },
  region: { type: ['string', 'integer'] },
  drop_expired: flag,
  checks: list({ $ref: '#/definitions/check' }, definitionLimits.checksPerService),
};

const checkTypes: Record<keyof typeof allCheckKeys, Schema> = {
  http: text,
  tcp: text,
  udp: text,
  grpc: text,
  h2ping: text,
  ttl: duration,
  script: { anyOf: [text, list(text, definitionLimits.scriptArguments)] },
  os_service: text,
  alias: { anyOf: [text, { type: 'object', properties: { node: text, service: text }, additionalProperties: false }] },
  id: text,
  name: text,
  notes: text,
  status: { enum: checkStatuses },
  deregister_critical_after: duration,
  tag: text,
  interval: duration,
  timeout: duration,
  rise: threshold,
  fall: threshold,
  fall_warning: threshold,
  grace: duration,
  method: text,
  headers: { type: 'object', additionalProperties: { anyOf: [textOrNothing, list(text, definitionLimits.headers)] } },
  body: text,
  follow_redirects: flag,
  tls: flag,
  tls_server_name: text,
  tls_skip_verify: flag,
};

/** A key that is not required may have no value, except `checks`. */
function mapping(
  keys: Readonly<Record<string, DefinitionKey>>,
  types: Readonly<Record<string, Schema>>,
  [required, ...optional]: readonly [string, ...string[]],
): Schema & { readonly properties: Schema } {
  const properties = [required, ...optional].map((name) => {
    const type = name === required || name === 'checks' ? types[name] : { anyOf: [types[name], { type: 'null' }] };
    return [name, { description: keys[name]!.help.replace(/\[([^[\]]+)\]\([^()]+\)/g, '$1'), ...type }] as const;
  });
  return {
    type: 'object',
    required: [required],
    properties: Object.fromEntries(properties),
    additionalProperties: false,
  };
}

export function definitionSchema(): string {
  const optional = Object.keys(serviceKeys).filter((name) => name !== 'service');
  const service = mapping(serviceKeys, serviceTypes, ['service', ...optional]);
  const checks = Object.entries(fieldsByKind).map(([kind, keys]) => mapping(allCheckKeys, checkTypes, [kind, ...keys]));
  const extensions = { patternProperties: { '^(x-|\\$schema$)': {} } };
  const services = { anyOf: [list({ $ref: '#/definitions/service' }, definitionLimits.services), { type: 'null' }] };
  const named = { anyOf: [{ required: ['id'] }, { required: ['name'] }] };
  const nodeChecks = list({ allOf: [{ $ref: '#/definitions/check' }, named] }, definitionLimits.checksPerNode);
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Rollcall service definition',
    anyOf: [
      { ...service, ...extensions },
      { type: 'object', required: ['services'], properties: { services }, additionalProperties: false, ...extensions },
      {
        type: 'object',
        required: ['checks'],
        properties: { checks: nodeChecks },
        additionalProperties: false,
        ...extensions,
      },
    ],
    definitions: { service, check: { anyOf: checks } },
  };
  return `${JSON.stringify(schema, undefined, 2)}\n`;
}

// Reads one service definition from a parsed value and fills in the defaults. It is strict: an
// unknown field, a wrong type or a value out of range is reported with its position, and the whole
// definition is refused, because an incomplete definition (a missing check or tag) would silently
// lead to wrong answers.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { taggedAddressesMax } from '../../registry/records/instances/consul-details.ts';
import {
  metaKeyCharsMax,
  metaPairsMax,
  metaValueCharsMax,
  nameCharsMax,
  tagCharsMax,
  tagsMax,
} from '../../registry/records/instances/instance.ts';
import { parseAddress } from '../../registry/records/instances/instance-value.ts';
import { type Locality, locality, zoneProblem } from '../../registry/records/instances/locality.ts';
import { httpPorts } from '../../registry/records/instances/named-ports.ts';
import { dnsLabel, labelProblem, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { ConsulFields } from './consul-fields.ts';
import { serviceKeys } from './definition-keys.ts';
import { type FieldPath, type FieldReader, shown } from './field-reader.ts';
import { asPortCheck, impliedChecks } from './port-check.ts';
import { readAccepted } from './read-accepted.ts';
import { type CheckContext, readCheck, readTag } from './read-check.ts';
import { readPorts } from './read-ports.ts';
import { isRecoveredCheck } from './recovered-fields.ts';
import { type DefinitionDefaults, definitionLimits, type ServiceDefinition } from './service-definition.ts';

const serviceFields = Object.keys(serviceKeys);
/** The fields of registrations over the API. */
const lenientFields = [...serviceFields, 'warning_weight', 'tagged_addresses', 'enable_tag_override', 'http_ports'];

const uint16 = { min: 0, max: 65535 };

/**
 * Returns undefined if there is a problem, unless the service was accepted before; the reader
 * collects the problems.
 */
export function readService(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  defaults: DefinitionDefaults,
): ServiceDefinition | undefined {
  const read = (fields: unknown, to: FieldReader) => readFaultless(fields, path, to, defaults);
  return reader.wasAccepted ? readAccepted(value, path, reader, read) : read(value, reader);
}

function readFaultless(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  defaults: DefinitionDefaults,
): ServiceDefinition | undefined {
  const before = reader.problems.length;
  const lenient = defaults.lenientNames ?? false;
  const fields = reader.mapping(value, path, lenient ? lenientFields : serviceFields);
  if (fields === undefined) return undefined;
  const at = (field: string): FieldPath => [...path, field];
  const number = (field: 'weight' | 'warning_weight' | 'priority'): number =>
    fields[field] === undefined ? 1 : (reader.integer(fields[field], at(field), uint16) ?? 1);
  const readAnyName = lenient ? readLenientName : readName;
  const service = readAnyName(fields.service, at('service'), reader, serviceOctetsMax);
  const { port, ...listening } = readPorts(fields, path, reader, lenient);
  const address = readAddress(fields.address, at('address'), reader);
  const id =
    fields.id === undefined
      ? dnsLabel([defaults.node, service, ...(port === 0 ? [] : [port])].join('-'))
      : readAnyName(fields.id, at('id'), reader);
  const isImplied = !lenient && fields.checks === undefined && address === '';
  const implied = isImplied ? impliedChecks({ port, ...listening }) : undefined;
  // A text that was cut, or a template with an empty loop, must not take a check away.
  const needed = isImplied && port === 0 ? ['checks', 'port', 'ports'] : ['checks'];
  for (const key of lenient ? [] : needed) if (key in fields && fields[key] === undefined) reader.noValue(at(key));
  const rest = {
    ...(lenient && address && fields.address !== address ? { givenAddress: String(fields.address) } : {}),
    ...listening,
    tags: lenient ? readAnyTags(fields.tags, at('tags'), reader) : readTags(fields.tags, at('tags'), reader),
    meta: readMeta(fields.meta, at('meta'), reader),
    weight: number('weight'),
    warningWeight: number('warning_weight'),
    priority: number('priority'),
    checks: readChecks(implied ?? fields.checks, at('checks'), reader, {
      servicePort: port ?? 1,
      scriptChecks: defaults.scriptChecks,
      hasFixedTimeout: lenient,
      // Consul's default.
      ...(lenient ? { defaultName: `Service '${service}' check` } : {}),
    }).map((check) => (implied !== undefined || isRecoveredCheck(fields, check) ? asPortCheck(check) : check)),
    ...httpPorts({ httpPorts: fields.http_ports }),
    ...(lenient ? { hasAgentWideCheckIds: true as const } : {}),
    ...(readFlag(fields.drop_expired, at('drop_expired'), reader) ? { dropExpired: true as const } : {}),
    ...readLocality(fields, at, reader),
    ...readTaggedAddresses(fields.tagged_addresses, at('tagged_addresses'), reader),
    ...(readFlag(fields.enable_tag_override, at('enable_tag_override'), reader)
      ? { enableTagOverride: true as const }
      : {}),
  };
  refuseTagConflicts(rest, at('checks'), reader);
  const octets = Buffer.byteLength(
    JSON.stringify([rest.tags, rest.meta, rest.taggedAddresses, rest.checks.map(textsOf), ...(rest.ports ?? [])]),
  );
  if (octets > definitionLimits.serviceOctets) {
    const most = `${definitionLimits.serviceOctets / 1024} KiB`;
    reader.fail(path, `tags, meta and the texts of checks have more than ${most} together`);
  }
  if (reader.problems.length > before) return undefined;
  if (service === undefined || id === undefined || address === undefined || port === undefined) return undefined;
  return { service, id, address, port, ...rest };
}

/** What the record has of a check, besides its output. */
function textsOf({ id, name, notes, tag }: CheckDefinition): readonly string[] {
  return tag === undefined ? [id, name, notes] : [id, name, notes, tag, tag];
}

function refuseTagConflicts(
  { checks, tags }: Pick<ServiceDefinition, 'checks' | 'tags'>,
  path: FieldPath,
  reader: FieldReader,
): void {
  const checked = new Set(checks.flatMap(({ tag }) => tag ?? []));
  for (const tag of checked) {
    if (!tags.some((fixed) => dnsLabel(fixed) === dnsLabel(tag))) continue;
    reader.fail(path, `a check sets the tag ${shown(tag)}, which the instance always has; remove it from tags`);
  }
  if (tags.length + checked.size > tagsMax)
    reader.fail(path, `at most ${tagsMax} tags are allowed, with those of checks`);
}

function readName(value: unknown, path: FieldPath, reader: FieldReader, octetsMax?: number): string | undefined {
  if (value === undefined) return reader.fail(path, 'is required');
  const name = reader.text(value, path, { lengthMax: nameCharsMax, expected: 'a name' });
  if (name === undefined) return undefined;
  const field = String(path.at(-1));
  const problem = labelProblem(field, name, octetsMax);
  return problem === undefined ? name : reader.fail(path, problem.replace(new RegExp(`^${field} `), ''));
}

export function readLocality(
  fields: Readonly<Partial<Record<'region' | 'zone', unknown>>>,
  at: (field: 'region' | 'zone') => FieldPath,
  reader: FieldReader,
): Pick<Locality, 'region' | 'zone'> {
  const [region, zone] = (['region', 'zone'] as const).map((kind) => {
    const value = fields[kind];
    if (value === undefined || value === '') return undefined;
    // Some clouds number their zones.
    const text = Number.isInteger(value) ? String(value) : value;
    const name = reader.text(text, at(kind), { lengthMax: nameCharsMax, expected: `the name of a ${kind}` });
    const problem = name === undefined ? undefined : zoneProblem(name, kind);
    if (problem !== undefined) reader.fail(at(kind), problem);
    return name;
  });
  return locality({ region, zone });
}

function readLenientName(value: unknown, path: FieldPath, reader: FieldReader): string | undefined {
  if (value === undefined) return reader.fail(path, 'is required');
  return reader.text(value, path, { lengthMax: nameCharsMax, pattern: /^\P{Cc}+$/u, expected: 'text on one line' });
}

function readAddress(value: unknown, path: FieldPath, reader: FieldReader): string | undefined {
  if (value === undefined || value === '') return '';
  const rule = { lengthMax: definitionLimits.addressLength, expected: 'an IP address or a host name' };
  const text = reader.text(value, path, rule);
  if (text === undefined) return undefined;
  const parsed = parseAddress(text.replace(/^\[(.*)\]$/, '$1'));
  return 'problem' in parsed ? reader.fail(path, parsed.problem) : parsed.address;
}

/** Consul's format: `{"wan": {"Address": "198.51.100.1", "Port": 80}}`. */
function readTaggedAddresses(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
): Pick<ServiceDefinition, 'taggedAddresses'> {
  if (value === undefined) return {};
  if (!isMapping(value)) {
    reader.fail(path, `expected an object of names and addresses, got ${shown(value)}`);
    return {};
  }
  const entries = Object.entries(value);
  if (entries.length > taggedAddressesMax) {
    reader.fail(path, `at most ${taggedAddressesMax} addresses are allowed, got ${entries.length}`);
  }
  const addresses = entries.slice(0, taggedAddressesMax).map(([name, content]) => {
    const at = [...path, name];
    const fields = new ConsulFields(content);
    if (name.length > nameCharsMax) reader.fail(at, `the name is longer than ${nameCharsMax} characters`);
    if (!isMapping(content)) reader.fail(at, `expected an object with Address and Port, got ${shown(content)}`);
    else fields.refuse(at, reader, ['Address', 'Port'], []);
    // Any text, as in Consul: readers use only a valid address. They do not take one in brackets.
    const rule = { lengthMax: definitionLimits.addressLength, expected: 'text' };
    const text = reader.text(fields.get('Address') ?? '', [...at, fields.written('Address')], rule) ?? '';
    const address = text.replace(/^\[(.*)\]$/, '$1');
    const port = reader.integer(fields.get('Port') ?? 0, [...at, fields.written('Port')], uint16) ?? 0;
    return [name, { address, port }] as const;
  });
  return addresses.length === 0 ? {} : { taggedAddresses: Object.fromEntries(addresses) };
}

function readFlag(value: unknown, path: FieldPath, reader: FieldReader): boolean {
  return value !== undefined && reader.boolean(value, path) === true;
}

function readTags(value: unknown, path: FieldPath, reader: FieldReader): readonly string[] {
  const tags = reader.list(value, path, tagsMax) ?? [];
  return [...new Set(tags.flatMap((tag, index) => readTag(tag, [...path, index], reader) ?? []))];
}

/** Consul's clients compare what they get with what they sent, so nothing is left out. */
function readAnyTags(value: unknown, path: FieldPath, reader: FieldReader): readonly string[] {
  const rule = { lengthMax: tagCharsMax, expected: 'text' };
  const tags = reader.list(value, path, tagsMax) ?? [];
  return tags.flatMap((tag, index) => reader.text(tag ?? '', [...path, index], rule) ?? []);
}

export function readMeta(value: unknown, path: FieldPath, reader: FieldReader): Readonly<Record<string, string>> {
  if (value === undefined) return {};
  if (!isMapping(value)) {
    reader.fail(path, `expected a mapping of names to text, got ${shown(value)}`);
    return {};
  }
  const pairs = Object.entries(value);
  if (pairs.length > metaPairsMax) reader.fail(path, `at most ${metaPairsMax} pairs are allowed, got ${pairs.length}`);
  const meta: [string, string][] = [];
  for (const [name, content] of pairs.slice(0, metaPairsMax)) {
    if (name === '' || name.length > metaKeyCharsMax) {
      reader.fail([...path, name], `a name must have 1 to ${metaKeyCharsMax} characters`);
    }
    const text = reader.text(content, [...path, name], { lengthMax: metaValueCharsMax, expected: 'text' });
    if (text !== undefined) meta.push([name, text]);
  }
  // An assignment would lose the name `__proto__`.
  return Object.fromEntries(meta);
}

function readChecks(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  { defaultName, ...context }: Omit<CheckContext, 'taken'> & { readonly defaultName?: string },
): readonly CheckDefinition[] {
  const checks: CheckDefinition[] = [];
  const taken = new Set<string>();
  for (const [index, each] of (reader.list(value, path, definitionLimits.checksPerService) ?? []).entries()) {
    const check = readCheck(each, [...path, index], reader, { ...context, taken });
    if (check === undefined) continue;
    taken.add(check.id);
    const isNamed = defaultName === undefined || (isMapping(each) && each.name !== undefined);
    checks.push(isNamed ? check : { ...check, name: defaultName });
  }
  return checks;
}

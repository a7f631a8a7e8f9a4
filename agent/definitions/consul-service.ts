// Translates one service with its checks from Consul's format to ours, for the HTTP API and for
// definition files. read-service.ts validates the result. Features that we do not have are refused
// by name if they are used, because a missing proxy would be noticed too late.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { type TranslatedCheck, translateCheck, vetEmptyCheck } from './consul-check.ts';
import { ConsulFields, type Translation, withoutUndefined } from './consul-fields.ts';
import { translatePorts } from './consul-ports.ts';
import { type FieldPath, type FieldReader, shown } from './field-reader.ts';
import { warnOfService } from './idle-fields.ts';

/** Our field names and the path of Consul's. */
const names: Readonly<Record<string, readonly [string, string?]>> = {
  service: ['Name'],
  id: ['ID'],
  address: ['Address'],
  port: ['Port'],
  ports: ['Ports'],
  tags: ['Tags'],
  meta: ['Meta'],
  weight: ['Weights', 'Passing'],
  warning_weight: ['Weights', 'Warning'],
  tagged_addresses: ['TaggedAddresses'],
  enable_tag_override: ['EnableTagOverride'],
  drop_expired: ['DropExpired'],
  region: ['Locality', 'Region'],
  zone: ['Locality', 'Zone'],
  checks: ['Checks'],
};
const unsupportedFields = ['Proxy', 'ProxyDestination', 'Connect', 'SocketPath', 'Namespace', 'Partition'];
const unsupported = ['Kind', ...unsupportedFields];
const known = [...new Set(Object.values(names).map(([name]) => name)), 'Check', 'Token', 'Kind', 'AI'];
/** Consul's answers have these as well, and a client may register again what it has read. */
const knownInRequests = [...known, 'Service', 'Datacenter', 'PeerName', 'ContentHash', 'CreateIndex', 'ModifyIndex'];
export const serviceFieldNames = [...knownInRequests, ...unsupportedFields];
const localityFields = ['Region', 'Zone'];
export const weightFields = ['Passing', 'Warning'];
const none: readonly string[] = [];
const metaKey = /^[A-Za-z0-9_-]+$/;
const metaCharsMax = 512;

export interface TranslatedService extends Translation {
  /** If two checks have the same id, the last one counts. */
  readonly checks: readonly TranslatedCheck[];
}

/** `path` is the position of `owner`. */
export function localityIn(
  owner: ConsulFields,
  path: FieldPath,
  reader: FieldReader,
): Record<'region' | 'zone', unknown> {
  const fields = new ConsulFields(owner.get('Locality'));
  fields.refuse([...path, owner.written('Locality')], reader, localityFields, none);
  return { region: fields.get('Region'), zone: fields.get('Zone') };
}

/** `path` is the position of `value`. Problems are reported to `reader`. */
export function translateService(value: unknown, path: FieldPath, reader: FieldReader): TranslatedService | undefined {
  if (!isMapping(value)) return reader.fail(path, `expected an object with Name, Port …, got ${shown(value)}`);
  const service = new ConsulFields(value);
  // A whole service in the field `Service` may have checks.
  const allowed = reader.isFile || isMapping(service.get('Service')) ? known : knownInRequests;
  // Consul's name for a service without a kind.
  service.refuse(path, reader, allowed, service.get('Kind') === 'typical' ? unsupportedFields : unsupported);
  warnOfService({ fields: service, path, reader });
  const id = service.get('ID') ?? service.get('Name');
  const checks = translateChecks(service, path, reader, String(id));
  const meta = service.get('Meta');
  for (const [key, content] of isMapping(meta) ? Object.entries(meta) : []) {
    const problem = metaProblem(key, content);
    if (problem !== undefined) reader.fail([...path, service.written('Meta'), key], problem);
  }
  const ports = translatePorts(service, path, reader);
  return {
    fields: withoutUndefined({
      service: service.get('Name'),
      id,
      address: service.get('Address'),
      ...ports.fields,
      tags: service.get('Tags'),
      meta: isMapping(meta) ? Object.fromEntries(Object.entries(meta).map(([key, it]) => [key, it ?? ''])) : meta,
      ...weights(service, path, reader),
      tagged_addresses: taggedAddresses(service.get('TaggedAddresses')),
      enable_tag_override: service.typed('EnableTagOverride'),
      drop_expired: service.typed('DropExpired'),
      ...localityIn(service, path, reader),
      checks: checks.map(({ fields }) => fields),
    }),
    checks,
    originOf([field, ...rest]) {
      if (field === undefined) return path;
      if (field === 'ports') return ports.originOf(rest);
      const [index, ...inner] = rest;
      if (field === 'checks' && typeof index === 'number') return checks[index]?.originOf(inner) ?? path;
      const [outer, inside] = names[field] ?? [String(field)];
      const at = [...path, service.written(outer)];
      return [...at, ...(inside === undefined ? [] : [new ConsulFields(service.get(outer)).written(inside)]), ...rest];
    },
  };
}

/** Consul's rules, so that a registration works with both or with neither. */
export function metaProblem(key: string, content: unknown): string | undefined {
  if (!metaKey.test(key)) return 'keys may only have letters, digits, "-" and "_"';
  if (key.startsWith('consul-')) return 'keys that begin with "consul-" are reserved';
  if (typeof content === 'string' && content.length > metaCharsMax) return `longer than ${metaCharsMax} characters`;
  return undefined;
}

/** With their ports as numbers. */
function taggedAddresses(value: unknown): unknown {
  if (!isMapping(value)) return value;
  const withNumber = (place: unknown): unknown => {
    const fields = new ConsulFields(place);
    const isQuoted = isMapping(place) && typeof fields.get('Port') === 'string';
    return isQuoted ? { ...place, [fields.written('Port')]: fields.typed('Port') } : place;
  };
  return Object.fromEntries(Object.entries(value).map(([name, place]) => [name, withNumber(place)]));
}

/** If a request has weights, Consul requires that of passing instances; the other may be 0. */
function weights(service: ConsulFields, path: FieldPath, reader: FieldReader): Record<string, unknown> {
  const given = service.get('Weights');
  if (given === undefined) return {};
  const place = [...path, service.written('Weights')];
  if (!isMapping(given)) {
    reader.fail(place, `expected an object with Passing and Warning, got ${shown(given)}`);
    return {};
  }
  const fields = new ConsulFields(given);
  fields.refuse(place, reader, weightFields, none);
  const weight = fields.typed('Passing') ?? (reader.isFile ? 1 : 0);
  if (weight === 0) reader.fail([...place, fields.written('Passing')], 'must be at least 1');
  return { weight, warning_weight: fields.typed('Warning') ?? 0 };
}

/** `Check` and `Checks` may be combined. */
function translateChecks(
  service: ConsulFields,
  path: FieldPath,
  reader: FieldReader,
  id: string,
): readonly TranslatedCheck[] {
  const single = service.get('Check');
  const list = service.get('Checks') ?? [];
  const listPath = [...path, service.written('Checks')];
  if (!Array.isArray(list)) {
    reader.fail(listPath, `expected a list, got ${shown(list)}`);
    return [];
  }
  const isEmpty = (value: unknown): boolean =>
    isMapping(value) && Object.values(value).every((each) => !each || parseDuration(String(each)) === 0);
  const singlePath = [...path, service.written('Check')];
  // HCL may repeat the block.
  const singles =
    reader.isFile && Array.isArray(single)
      ? single.map((value: unknown, index) => ({ at: [...singlePath, index], value }))
      : [{ at: singlePath, value: single }];
  if (reader.isYaml) {
    for (const name of ['Check', 'Checks']) if (service.isBlank(name)) reader.noValue([...path, service.written(name)]);
  }
  for (const { at, value } of singles) if (isEmpty(value)) vetEmptyCheck(value, at, reader);
  const given = [
    ...singles.filter(({ value }) => value !== undefined && !isEmpty(value)),
    ...list.map((value: unknown, index) => ({ at: [...listPath, index], value })),
  ];
  const byId = new Map<unknown, TranslatedCheck>();
  for (const [index, { at, value }] of given.entries()) {
    const check = translateCheck(value, at, reader, `service:${id}${given.length === 1 ? '' : `:${index + 1}`}`);
    if (check === undefined) continue;
    if (check.serviceId !== '' && check.serviceId !== id) {
      reader.warn(check.originOf(['ServiceID']), 'a check within a service belongs to that service');
    }
    const replaced = byId.get(check.fields.id);
    if (replaced !== undefined) reader.warn(replaced.originOf([]), 'a later check has the same id');
    byId.set(check.fields.id, check);
  }
  return [...byId.values()];
}

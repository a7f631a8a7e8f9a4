// Definition files in Consul's format: `service`, `services`, `check` and `checks`, in any syntax.
// They have the rules of the HTTP API: names may be any text, and the id is the name by default.
// Checks outside of a service belong to the one that `service_id` names, here or in another file,
// or to the node.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { type TranslatedCheck, translateCheck } from './consul-check.ts';
import { type Demand, demandsOf } from './consul-demands.ts';
import { ConsulFields } from './consul-fields.ts';
import { type TranslatedService, translateService } from './consul-service.ts';
import { consulSettingWarning } from './consul-settings.ts';
import type { FieldPath, FieldReader } from './field-reader.ts';
import { warnOfSeparateCheck } from './idle-fields.ts';
import { readNodeCheck } from './read-node-check.ts';
import { readService } from './read-service.ts';
import { type DefinitionDefaults, definitionLimits, type ServiceDefinition } from './service-definition.ts';

const known = ['service', 'services', 'check', 'checks'];

type Fields = Readonly<Record<string, unknown>>;

export interface ConsulFile {
  readonly services: readonly ServiceDefinition[];
  readonly nodeChecks: readonly CheckDefinition[];
  readonly addedChecks: readonly AddedCheck[];
  /** The ids of services that have a check with a problem. They are not registered without it. */
  readonly incomplete: readonly string[];
  readonly demands: readonly Demand[];
}

/** A check of a service in another file. */
export interface AddedCheck {
  readonly serviceId: string;
  readonly definition: CheckDefinition;
}

/**
 * In our own format, a `service` is a text, and each service has one. In Consul's, it is an object,
 * and services have a `name`.
 */
export function isConsulFile(value: unknown): value is Fields {
  if (!isMapping(value)) return false;
  const file = new ConsulFields(value);
  const [service, services] = [file.get('service'), file.get('services')];
  if (service !== undefined) return typeof service === 'object';
  const names = Object.keys(value);
  const isOurs = names.some((name) => ['id', 'address', 'port', 'tags', 'meta'].includes(name));
  if (isOurs && services === undefined) return false;
  if (file.get('check') !== undefined || file.get('checks') !== undefined || isMapping(services)) return true;
  if (Array.isArray(services) && services.length > 0) {
    return services.some((each) => new ConsulFields(each).get('Name') !== undefined);
  }
  const isSetting = (name: string): boolean => consulSettingWarning(name) !== undefined;
  return !isOurs && (names.some(isSetting) || names.every((name) => known.includes(name.toLowerCase())));
}

/** The services that the checks in a text name, even if it cannot be parsed. */
export function mentionedServices(text: string): readonly string[] {
  const mentions = text.matchAll(/service_?id["']?[\s:=]{1,40}(?:"([^"\n]{1,255})"|'?([^\s"',}]{1,255}))/gi);
  return [...new Set(Array.from(mentions, ([, quoted, bare]) => quoted ?? bare!))];
}

export function readConsulFile(file: Fields, reader: FieldReader, defaults: DefinitionDefaults): ConsulFile {
  const incomplete = new Set<string>();
  const distrust = (value: unknown): void => {
    for (const id of mentionedServices(JSON.stringify(value))) incomplete.add(id);
  };
  const demands = demandsOf(file);
  for (const name of Object.keys(file)) {
    const [warning, demand] = [consulSettingWarning(name), demands.find(({ setting }) => setting === name)];
    const closing = demand === undefined ? '' : `; a host that lacks ${demand.protection} stays closed`;
    if (warning !== undefined) reader.warn([name], warning + closing);
  }
  const { given, checks } = sorted(file, reader, distrust);
  /** Also those with a problem. */
  const own = new Set(given.map(({ value }) => idOf(new ConsulFields(value))));
  for (const [name, content] of Object.entries(file)) {
    if (!reader.isYaml || reader.wasAccepted || content !== null || !/^checks?$/i.test(name)) continue;
    reader.noValue([name]);
    // The missing checks may be those of any service in this file.
    for (const id of own) incomplete.add(String(id));
  }
  const services = new Map<unknown, TranslatedService>();
  for (const { value, path } of given) {
    const service = reader.faultless(() => translateService(serviceFromFile(value), path, reader));
    if (service === undefined) continue;
    const { fields, originOf } = service;
    if (!services.has(fields.id)) services.set(fields.id, service);
    else reader.fail(originOf(['id']), `another service in this file has the id "${fields.id}"`);
  }
  const ofOwn = new Map<unknown, TranslatedCheck[]>([...own].map((id) => [id, []]));
  const nodeChecks: CheckDefinition[] = [];
  const addedChecks: AddedCheck[] = [];
  for (const { value, path } of checks) {
    const check = reader.faultless(() => translateAlone(value, path, reader));
    const { serviceId = '' } = check ?? {};
    if (check === undefined) distrust(value);
    else if (own.has(serviceId)) ofOwn.get(serviceId)!.push(check);
    else {
      const definition = readNodeCheck(check.fields, reader.translated(check.originOf), defaults.scriptChecks);
      if (definition === undefined) distrust(value);
      else if (serviceId === '') nodeChecks.push(definition);
      else addedChecks.push({ serviceId, definition });
    }
  }
  const lenient = { ...defaults, lenientNames: true };
  return {
    services: [...services].flatMap(([id, service]) => {
      const definition = withChecks(service, ofOwn.get(id) ?? [], reader, lenient);
      return definition === undefined || incomplete.has(definition.id) ? [] : definition;
    }),
    nodeChecks,
    addedChecks,
    incomplete: [...incomplete],
    demands,
  };
}

function translateAlone(value: unknown, path: FieldPath, reader: FieldReader): TranslatedCheck | undefined {
  const name = new ConsulFields(value).get('Name');
  const check = translateCheck(checkFromFile(value), path, reader, typeof name === 'string' ? name : '');
  if (check !== undefined) warnOfSeparateCheck(check, reader);
  return check?.fields.id === '' ? reader.fail([...path, 'name'], 'is required') : check;
}

function idOf(service: ConsulFields): unknown {
  return service.get('ID') ?? service.get('Name');
}

interface Placed {
  readonly value: unknown;
  readonly path: FieldPath;
}

/** Each of the four fields may have one object or a list. `refused` gets what is neither. */
function sorted(
  file: Fields,
  reader: FieldReader,
  refused: (value: unknown) => void,
): { readonly given: readonly Placed[]; readonly checks: readonly Placed[] } {
  const given: Placed[] = [];
  const checks: Placed[] = [];
  for (const [name, content] of Object.entries(file)) {
    if (consulSettingWarning(name) !== undefined) continue;
    if (!known.includes(name.toLowerCase())) {
      reader.unknownField([name], known);
      refused(content);
    } else if (content !== null) {
      const list = isMapping(content) ? [content] : reader.list(content, [name], definitionLimits.services);
      if (list === undefined) refused(content);
      for (const [index, value] of (list ?? []).entries()) {
        const isSingle = isMapping(content) || (list?.length === 1 && !/s$/i.test(name));
        (/^s/i.test(name) ? given : checks).push({ value, path: isSingle ? [name] : [name, index] });
      }
    }
  }
  return { given, checks };
}

function withChecks(
  service: TranslatedService,
  added: readonly TranslatedCheck[],
  reader: FieldReader,
  defaults: DefinitionDefaults,
): ServiceDefinition | undefined {
  const checks = [...service.checks, ...added];
  const originOf = (path: FieldPath): FieldPath => {
    const [field, index, ...inner] = path;
    return field === 'checks' && typeof index === 'number'
      ? (checks[index]?.originOf(inner) ?? path)
      : service.originOf(path);
  };
  const fields = { ...service.fields, checks: checks.map((check) => check.fields) };
  return readService(fields, [], reader.translated(originOf), defaults);
}

const objectField = /^(?:meta|weights|tagged_?addresses|connect|proxy|locality|header)$/i;

/**
 * Brings the services and checks of Consul's files into the shape of its HTTP API. HCL, and JSON that was converted
 * from it, write an object as a list of objects: `"meta": [{"a": "b"}]`.
 */
function serviceFromFile(value: unknown): unknown {
  if (!isMapping(value)) return value;
  return mapFields(value, (name, content) => {
    if (/^checks?$/i.test(name)) {
      if (Array.isArray(content)) return content.map(checkFromFile);
      const check = checkFromFile(content);
      return isMapping(check) && /s$/i.test(name) ? [check].filter((it) => Object.keys(it).length > 0) : check;
    }
    const object = objectField.test(name) ? joined(content) : content;
    return /^(?:tagged|connect)/i.test(name) && isMapping(object)
      ? mapFields(object, (_, each) => joined(each))
      : object;
  });
}

function checkFromFile(value: unknown): unknown {
  if (!isMapping(value)) return value;
  return mapFields(value, (name, content) => (objectField.test(name) ? joined(content) : content));
}

function joined(value: unknown): unknown {
  if (!Array.isArray(value) || !value.every(isMapping)) return value;
  return value.length === 0 ? null : Object.fromEntries(value.flatMap((each) => Object.entries(each)));
}

function mapFields(
  value: Readonly<Record<string, unknown>>,
  change: (name: string, content: unknown) => unknown,
): Record<string, unknown> {
  return Object.fromEntries(Object.entries(value).map(([name, content]) => [name, change(name, content)]));
}

// Parses a stored value as an instance. Reading is lenient (JSON or a plain `host:port`; missing
// fields have defaults) and never throws: an invalid value is returned as a problem in words, so it
// cannot affect other entries. Unknown fields are ignored, because newer versions may write them.

import { isIP } from 'node:net';
import { unmappedAddress } from '../../../common/host/address-octets.ts';
import { attempt } from '../../../common/runtime/attempt.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { isMapping } from '../../../common/runtime/parsed-values.ts';
import { declareRecord } from '../declaration.ts';
import { withLease } from '../lifetimes.ts';
import { labelProblem, quoted, serviceOctetsMax } from '../names/dns-label.ts';
import { isSyncNode, nodeNameProblem } from '../names/node-name.ts';
import { parseConsulDetails } from './consul-details.ts';
import { parseHoldTerms } from './hold-terms.ts';
import type { TagCheck } from './instance.ts';
import {
  checkOutputCharsMax,
  checkStatuses,
  checksMax,
  formatInstance,
  type Instance,
  type InstanceCheck,
  instanceBytesMax,
  instanceStatuses,
  metaKeyCharsMax,
  metaPairsMax,
  metaValueCharsMax,
  nameCharsMax,
  notesCharsMax,
  tagCharsMax,
  tagsMax,
} from './instance.ts';
import { type Locality, locality, zoneProblem } from './locality.ts';
import { httpPorts, parseNamedPorts } from './named-ports.ts';

export type ParsedInstance = { readonly instance: Instance } | { readonly problem: string };

/** The fields that come from the key of an instance. */
export interface InstanceDefaults {
  readonly service: string;
  /** The last part of the key. It is also the id, unless the value has a `localId`. */
  readonly id: string;
}

/**
 * Why the instance must not be registered (a name that DNS does not allow, a value out of range),
 * or undefined.
 */
export function registrationProblem(instance: Instance): string | undefined {
  const names =
    labelProblem('service', instance.service, serviceOctetsMax) ??
    labelProblem('id', instance.id) ??
    (instance.node === '' ? undefined : nodeNameProblem('node', instance.node));
  if (names !== undefined) return names;
  const parsed = parseInstanceValue(formatInstance(instance), { service: instance.service, id: instance.slot });
  return 'problem' in parsed ? parsed.problem : undefined;
}

/**
 * Parses a stored value: a JSON object, or a plain `host:port` or `[v6]:port` (also as a JSON
 * string). `defaults` come from the key, which takes precedence: a value with another service or id
 * is a problem.
 */
export function parseInstanceValue(value: string | Buffer, defaults: InstanceDefaults): ParsedInstance {
  if (value.length > instanceBytesMax) return problem(`value has ${value.length} bytes, more than ${instanceBytesMax}`);
  const text = value.toString().trim();
  if (text === '') return problem('value is empty; expected a JSON object or host:port');
  try {
    const fields = text.startsWith('{') ? parseJson(text) : undefined;
    return { instance: isMapping(fields) ? instanceFrom(fields, defaults) : bareInstance(bareText(text), defaults) };
  } catch (error) {
    if (error instanceof ValueProblem) return problem(error.message);
    throw error;
  }
}

/**
 * Splits `host:port`. Returns a problem instead of throwing. Also used by the key layouts of other
 * systems.
 */
export function parseHostPort(
  text: string,
): { readonly address: string; readonly port: number } | { readonly problem: string } {
  try {
    return hostPort(text);
  } catch (error) {
    if (error instanceof ValueProblem) return problem(error.message);
    throw error;
  }
}

/**
 * Parses an IP address or host name into its stored form. The problem starts with the given text,
 * because it follows a field's name.
 */
export function parseAddress(text: string): { readonly address: string } | { readonly problem: string } {
  try {
    return { address: validAddress(text) };
  } catch (error) {
    if (error instanceof ValueProblem) return problem(error.message.replace(/^address /, ''));
    throw error;
  }
}

/**
 * The address for Consul's clients, which register again unless they get back what they have sent:
 * `db.example.`, `[::1]`. A spelling of another address than the one in use does not count.
 */
export function givenAddressOf({ address, givenAddress }: Pick<Instance, 'address' | 'givenAddress'>): string {
  if (givenAddress === undefined) return address;
  const parsed = parseAddress(givenAddress.replace(/^\[(.*)\]$/, '$1'));
  return 'address' in parsed && parsed.address === address ? givenAddress : address;
}

/** Thrown by the field readers below and caught by the functions above. */
class ValueProblem extends Error {}

function problem(text: string): { readonly problem: string } {
  return { problem: text };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new ValueProblem(`value is not valid JSON: ${messageOf(error)}`);
  }
}

/** A JSON string counts as its content, because some tools quote the values that they put. */
function bareText(text: string): string {
  if (!text.startsWith('"')) return text;
  const inner = parseJson(text);
  return typeof inner === 'string' ? inner.trim() : text;
}

function bareInstance(text: string, defaults: InstanceDefaults): Instance {
  const { service, id } = defaults;
  return { ...emptyInstance, service, id, slot: id, node: ownerOf(id), ...hostPort(text) };
}

/**
 * The node whose credentials may write this slot (`instancePrefix`); empty if there is none. It
 * overrides the value, so that no host registers in the name of another.
 */
function ownerOf(slot: string): string {
  return slot.slice(0, Math.max(0, slot.indexOf('~')));
}

const emptyInstance = {
  protocol: 'tcp',
  tags: [],
  meta: {},
  weight: 1,
  priority: 1,
  status: 'passing',
  node: '',
  checks: [],
} as const satisfies Partial<Instance>;

function instanceFrom(fields: Record<string, unknown>, defaults: InstanceDefaults): Instance {
  const ttl = fields.ttlSeconds;
  return {
    service: keyName(fields, 'service', defaults.service),
    id: textField(fields, 'localId', '') || keyName(fields, 'id', defaults.id),
    slot: defaults.id,
    address: addressField(fields.address),
    port: absent(fields.port) || fields.port === 0 ? 0 : portNumber(fields.port, 'port'),
    protocol: textField(fields, 'protocol', emptyInstance.protocol).toLowerCase(),
    tags: tagsField(fields.tags),
    meta: metaField(fields.meta),
    weight: uint16Field(fields, 'weight', emptyInstance.weight),
    priority: uint16Field(fields, 'priority', emptyInstance.priority),
    status: statusField(fields.status, instanceStatuses, 'status'),
    ...sinceField(fields.since),
    node: ownerOf(defaults.id) || textField(fields, 'node', ''),
    checks: checksField(fields.checks),
    ...(typeof ttl === 'number' && Number.isInteger(ttl) && ttl >= 0 ? { ttlSeconds: ttl } : {}),
    ...(Array.isArray(fields.tagChecks) ? { tagChecks: tagChecksField(fields.tagChecks) } : {}),
    ...parseConsulDetails(fields),
    ...parseHoldTerms(fields),
    ...localityFields(fields),
    ...parseNamedPorts(fields),
    ...(typeof fields.origin === 'string' ? { origin: fields.origin.slice(0, nameCharsMax) } : {}),
    // Only a sync may speak for other nodes.
    ...(typeof fields.sourceNode === 'string' && isSyncNode(ownerOf(defaults.id))
      ? { sourceNode: fields.sourceNode.slice(0, nameCharsMax) }
      : {}),
    ...(fields.servesWarning === true ? { servesWarning: true as const } : {}),
    ...(fields.isGuarded === true ? { isGuarded: true as const } : {}),
    ...(fields.namesTcp === true ? { namesTcp: true as const } : {}),
    ...(fields.httpPorts === undefined ? {} : httpPorts(fields)),
  };
}

/** Released versions ignore these fields, so a wrong one must not keep an instance out now. */
function localityFields({ region, zone, wanAddress }: Record<string, unknown>): Locality | undefined {
  if (zone === undefined && wanAddress === undefined && region === undefined) return undefined;
  const wan = typeof wanAddress === 'string' ? parseAddress(wanAddress) : undefined;
  const nameIn = (it: unknown): string | undefined =>
    ['string', 'number'].includes(typeof it) && zoneProblem(`${it}`) === undefined ? `${it}` : undefined;
  return locality({
    region: nameIn(region),
    zone: nameIn(zone),
    wanAddress: wan !== undefined && 'address' in wan ? wan.address : undefined,
  });
}

function absent(value: unknown): value is undefined | null {
  return value === undefined || value === null;
}

function keyName(fields: Record<string, unknown>, field: 'service' | 'id', fromKey: string): string {
  const name = textField(fields, field, fromKey);
  if (name.toLowerCase() === fromKey.toLowerCase()) return fromKey;
  throw new ValueProblem(`field ${field} is ${quoted(name)}, but the key has ${quoted(fromKey)}`);
}

function textField(fields: Record<string, unknown>, field: string, otherwise: string): string {
  const value = fields[field];
  if (absent(value) || value === '') return otherwise;
  if (typeof value !== 'string') throw new ValueProblem(`field ${field} must be a string, not ${kind(value)}`);
  if (value.length > nameCharsMax) {
    throw new ValueProblem(`field ${field} has ${value.length} characters, more than ${nameCharsMax}`);
  }
  return value;
}

function uint16Field(fields: Record<string, unknown>, field: string, otherwise: number): number {
  const value = fields[field];
  if (absent(value)) return otherwise;
  const number = typeof value === 'string' && /^\d{1,5}$/.test(value) ? Number(value) : value;
  if (typeof number === 'number' && Number.isInteger(number) && number >= 0 && number <= 65535) return number;
  throw new ValueProblem(`field ${field} must be a whole number from 0 to 65535, not ${quotedValue(value)}`);
}

function portNumber(value: unknown, what: string): number {
  if (absent(value)) throw new ValueProblem(`${what} is missing`);
  const number = typeof value === 'string' && /^\d{1,5}$/.test(value) ? Number(value) : value;
  if (typeof number === 'number' && Number.isInteger(number) && number >= 1 && number <= 65535) return number;
  throw new ValueProblem(`${what} must be a whole number from 1 to 65535, not ${quotedValue(value)}`);
}

function addressField(value: unknown): string {
  if (absent(value) || value === '') throw new ValueProblem('address is missing');
  if (typeof value !== 'string') throw new ValueProblem(`field address must be a string, not ${kind(value)}`);
  return validAddress(value.startsWith('[') && value.endsWith(']') ? value.slice(1, -1) : value);
}

/** RFC 1123 host names, and also underscores, which container names have. */
const hostName =
  /^(?=.{1,253}$)[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?(?:\.[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?)*$/;
const allNumeric = /^[\d.]+$/;

function validAddress(text: string): string {
  const version = isIP(text);
  if (version !== 0 && isUnspecified(text)) {
    throw new ValueProblem(`address ${quoted(text)} means all interfaces, so no client can connect to it`);
  }
  if (version === 4) return text;
  if (version === 6 && !text.includes('%')) return unmappedAddress(text);
  const name = text.endsWith('.') ? text.slice(0, -1) : text;
  if (hostName.test(name) && !allNumeric.test(name)) return name;
  throw new ValueProblem(`address ${quoted(text)} is neither an IP address nor a host name`);
}

/** `0.0.0.0`, `::`, `0:0::0`, `::ffff:0.0.0.0`. */
function isUnspecified(ip: string): boolean {
  return /^[0:.]+$/.test(ip.replace(/:ffff:/i, ':'));
}

function hostPort(text: string): { address: string; port: number } {
  const match = /^(?:\[([^\]]*)\]|([^:\s[\]]+)):(\d{1,5})$/.exec(text);
  if (match === null) throw new ValueProblem(`${quoted(text)} is neither a JSON object nor host:port or [v6]:port`);
  const address = validAddress(match[1] ?? match[2] ?? '');
  // As in JSON, port 0 means that there is none.
  return { address, port: Number(match[3]) === 0 ? 0 : portNumber(match[3], `port of ${quoted(text)}`) };
}

function tagsField(value: unknown): readonly string[] {
  if (absent(value)) return emptyInstance.tags;
  if (!Array.isArray(value)) throw new ValueProblem(`field tags must be a list of strings, not ${kind(value)}`);
  if (value.length > tagsMax) throw new ValueProblem(`field tags has ${value.length} entries, more than ${tagsMax}`);
  return value.map((tag: unknown, index) => {
    if (typeof tag !== 'string') throw new ValueProblem(`field tags[${index}] must be a string, not ${kind(tag)}`);
    if (tag.length > tagCharsMax) {
      throw new ValueProblem(`field tags[${index}] has ${tag.length} characters, more than ${tagCharsMax}`);
    }
    return tag;
  });
}

function metaField(value: unknown): Readonly<Record<string, string>> {
  if (absent(value)) return emptyInstance.meta;
  if (typeof value !== 'object' || Array.isArray(value)) {
    throw new ValueProblem(`field meta must be an object of strings, not ${kind(value)}`);
  }
  const pairs = Object.entries(value);
  if (pairs.length > metaPairsMax) {
    throw new ValueProblem(`field meta has ${pairs.length} pairs, more than ${metaPairsMax}`);
  }
  return Object.fromEntries(
    pairs.map(([name, content]: [string, unknown]) => {
      const text = typeof content === 'number' || typeof content === 'boolean' ? String(content) : content;
      if (typeof text !== 'string') {
        throw new ValueProblem(`field meta[${quoted(name)}] must be a string, not ${kind(content)}`);
      }
      if (name.length > metaKeyCharsMax) {
        throw new ValueProblem(`field meta has a key of ${name.length} characters, more than ${metaKeyCharsMax}`);
      }
      if (text.length > metaValueCharsMax) {
        throw new ValueProblem(
          `field meta[${quoted(name)}] has ${text.length} characters, more than ${metaValueCharsMax}`,
        );
      }
      return [name, text];
    }),
  );
}

function statusField<T extends string>(value: unknown, known: readonly T[], what: string): T {
  if (absent(value) || value === '') return known[0]!;
  const status = known.find((name) => name === value);
  if (status !== undefined) return status;
  throw new ValueProblem(`field ${what} must be one of ${known.join(', ')}, not ${quotedValue(value)}`);
}

function checksField(value: unknown): readonly InstanceCheck[] {
  if (absent(value)) return emptyInstance.checks;
  if (!Array.isArray(value)) throw new ValueProblem(`field checks must be a list of objects, not ${kind(value)}`);
  if (value.length > checksMax) {
    throw new ValueProblem(`field checks has ${value.length} entries, more than ${checksMax}`);
  }
  return value.map((check: unknown, index) => {
    if (typeof check !== 'object' || check === null || Array.isArray(check)) {
      throw new ValueProblem(`field checks[${index}] must be an object, not ${kind(check)}`);
    }
    const fields = check as Record<string, unknown>;
    const { definition, interval, name, notes, ofNode, output, timeout, ttlMs, type } = fields;
    return {
      id: textField(fields, 'id', `check-${index + 1}`),
      status: statusField(fields.status, checkStatuses, `checks[${index}].status`),
      output: typeof output === 'string' ? output.slice(0, checkOutputCharsMax) : '',
      ...(typeof name === 'string' ? { name: name.slice(0, nameCharsMax) } : {}),
      ...(typeof type === 'string' ? { type: type.slice(0, nameCharsMax) } : {}),
      ...sinceField(fields.since),
      ...(typeof notes === 'string' && notes !== '' ? { notes: notes.slice(0, notesCharsMax) } : {}),
      ...(typeof interval === 'string' ? { interval: interval.slice(0, nameCharsMax) } : {}),
      ...(typeof timeout === 'string' ? { timeout: timeout.slice(0, nameCharsMax) } : {}),
      ...(Number.isSafeInteger(ttlMs) && (ttlMs as number) > 0 ? { ttlMs: ttlMs as number } : {}),
      ...(isMapping(definition) ? { definition } : {}),
      ...(ofNode === true ? { ofNode } : {}),
    };
  });
}

/** Released versions ignore this field, so a wrong element must not keep an instance out now. */
function tagChecksField(checks: readonly unknown[]): readonly TagCheck[] {
  return checks.slice(0, checksMax).flatMap((value) => {
    const { tag } = isMapping(value) ? value : {};
    const [check] = attempt(() => checksField([value])) ?? [];
    return check !== undefined && typeof tag === 'string' ? { ...check, tag } : [];
  });
}

/** It only informs people, so an invalid time counts as unknown. */
function sinceField(value: unknown): { readonly since?: number } {
  return Number.isSafeInteger(value) && (value as number) > 0 ? { since: value as number } : {};
}

function kind(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'a list' : `a ${typeof value}`;
}

function quotedValue(value: unknown): string {
  return typeof value === 'string' ? quoted(value) : quoted(String(JSON.stringify(value)));
}

/** An instance of a service. Its parser is written by hand, because every host reads all instances. */
export const instanceRecords = declareRecord({
  key: 'services/SERVICE/NODE~ID~MARK',
  description: 'an instance of a service; other programs may use any slot instead of `NODE~ID~MARK`',
  writers: ['agent', 'sync'],
  lifetime: withLease,
  restore: 'registration',
  read(value, name) {
    const [service = '', id = ''] = name.split('/');
    const parsed = parseInstanceValue(value, { service, id });
    return 'problem' in parsed ? parsed : { value: parsed.instance };
  },
  format: formatInstance,
  unreadable: 'absent',
});

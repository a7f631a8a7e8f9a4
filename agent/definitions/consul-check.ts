// Translates one check from Consul's format to ours. read-check.ts validates the result. Types of
// checks that we do not have are refused by name, because a check that never runs would be noticed
// too late.

import { yamlBoolean } from '../../common/files/document-tree.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { checkStatuses, nameCharsMax, notesCharsMax } from '../../registry/records/instances/instance.ts';
import { ConsulFields, saysNothing, type Translation, withoutUndefined } from './consul-fields.ts';
import { type FieldPath, type FieldReader, shown } from './field-reader.ts';
import { warnOfCheck } from './idle-fields.ts';
import { checkRules } from './service-definition.ts';

/** Our field names and Consul's. */
const names = {
  id: 'CheckID',
  name: 'Name',
  notes: 'Notes',
  status: 'Status',
  http: 'HTTP',
  tcp: 'TCP',
  udp: 'UDP',
  grpc: 'GRPC',
  h2ping: 'H2PING',
  ttl: 'TTL',
  script: 'Args',
  os_service: 'OSService',
  alias: 'AliasService',
  deregister_critical_after: 'DeregisterCriticalServiceAfter',
  interval: 'Interval',
  timeout: 'Timeout',
  rise: 'SuccessBeforePassing',
  fall: 'FailuresBeforeCritical',
  fall_warning: 'FailuresBeforeWarning',
  method: 'Method',
  headers: 'Header',
  body: 'Body',
  tls_server_name: 'TLSServerName',
  tls_skip_verify: 'TLSSkipVerify',
  follow_redirects: 'DisableRedirects',
} as const satisfies Record<string, string>;

const unsupported = ['Script', 'DockerContainerID', 'ProxyHTTP', 'ProxyGRPC', 'Namespace', 'Partition'];
/** They refine something else, or have a second name. */
const others = ['ID', 'ServiceID', 'Token', 'ScriptArgs', 'AliasNode', 'GRPCUseTLS', 'H2PingUseTLS', 'TCPUseTLS'];
/** Accepted without effect; idle-fields.ts warns of them. */
const ignored = ['OutputMaxSize', 'Shell'];
const known = [...Object.values(names), ...others, ...ignored];
/** Of several targets, Consul uses the first in this order. */
const targets = ['HTTP', 'TCP', 'UDP', 'GRPC', 'OSService', 'Args', 'ScriptArgs', 'H2PING'];

export interface TranslatedCheck extends Translation {
  /** Empty for a check of the node, or of the service in which it is defined. */
  readonly serviceId: string;
}

/** `path` is the position of `value`. Problems are reported to `reader`. */
export function translateCheck(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  defaultId: string,
): TranslatedCheck | undefined {
  if (!isMapping(value)) return reader.fail(path, `expected an object, got ${shown(value)}`);
  const given = new ConsulFields(value);
  given.refuse(path, reader, known, unsupported);
  const check = withOneTarget(value, given, path, reader);
  const at = (name: string): FieldPath => [...path, check.written(name)];
  warnOfCheck({ fields: check, path, reader });
  const idName = check.get('CheckID') === undefined && check.get('ID') !== undefined ? 'ID' : 'CheckID';
  return {
    fields: withoutUndefined({
      id: check.get(idName) ?? defaultId,
      name: reader.cut(check.get('Name'), at('Name'), nameCharsMax),
      notes: reader.cut(check.get('Notes'), at('Notes'), notesCharsMax),
      status: reader.isFile ? knownStatus(check.get('Status'), at('Status'), reader) : check.get('Status'),
      http: check.get('HTTP'),
      tcp: check.get('TCP'),
      udp: check.get('UDP'),
      grpc: check.get('GRPC'),
      h2ping: check.get('H2PING'),
      ttl: duration(check.get('TTL'), checkRules.ttl.min),
      script: scriptOf(check),
      os_service: check.get('OSService'),
      alias: aliasOf(check),
      deregister_critical_after: duration(check.get('DeregisterCriticalServiceAfter')),
      ...probeFields(check, path, reader),
      ...httpFields(check, reader),
      ...tlsFields(check),
    }),
    originOf([field, ...rest]) {
      const name = field === 'id' ? idName : (names[field as keyof typeof names] ?? String(field ?? ''));
      return field === undefined ? path : [...path, check.written(name), ...rest];
    },
    serviceId: String(check.get('ServiceID') ?? ''),
  };
}

/** For a `Check` in which nothing is set. Clients send that for none, and Consul accepts it. */
export function vetEmptyCheck(value: unknown, path: FieldPath, reader: FieldReader): void {
  const check = new ConsulFields(value);
  check.refuse(path, reader, known, unsupported);
  if (!reader.isYaml) return;
  for (const name of check.others([])) if (check.isBlank(name)) reader.noValue([...path, name]);
}

/** Consul's files and its catalog take any word as a status. */
export function knownStatus(value: unknown, path: FieldPath, reader: FieldReader): unknown {
  if (typeof value !== 'string' || checkStatuses.some((status) => status === value)) return value;
  reader.warnOfChange(path, `${shown(value)} is none of ${checkStatuses.join(', ')}, and counts as critical`);
  return 'critical';
}

function withOneTarget(value: object, check: ConsulFields, path: FieldPath, reader: FieldReader): ConsulFields {
  const [used, ...others] = targets.filter((name) => !saysNothing(check.get(name)));
  // idle-fields.ts warns of the second spelling of a script.
  const idle = others.filter((name) => name !== 'ScriptArgs' || used !== 'Args').map((name) => check.written(name));
  if (idle.length === 0) return check;
  for (const name of idle) reader.warn([...path, name], `${check.written(used!)} takes precedence`);
  return new ConsulFields(Object.fromEntries(Object.entries(value).filter(([name]) => !idle.includes(name))));
}

/** `Args`, or `ScriptArgs` of older clients. */
function scriptOf(check: ConsulFields): unknown {
  return ['Args', 'ScriptArgs'].map((name) => check.get(name)).find((value) => !saysNothing(value));
}

function aliasOf(check: ConsulFields): unknown {
  const [node, service] = [check.get('AliasNode'), check.get('AliasService')];
  return node === undefined ? service : withoutUndefined({ node, service });
}

/** Consul accepts a timeout and thresholds in TTL and alias checks, where they mean nothing. */
function probeFields(check: ConsulFields, path: FieldPath, reader: FieldReader): Record<string, unknown> {
  if (duration(check.get('TTL')) !== undefined) {
    if (duration(check.get('Interval')) !== undefined) {
      reader.fail([...path, check.written('Interval')], 'cannot be combined with a TTL');
    }
    return {};
  }
  if (aliasOf(check) !== undefined) return {};
  const fallWarning = check.typed('FailuresBeforeWarning');
  return {
    interval: duration(check.get('Interval'), checkRules.interval.min),
    timeout: duration(check.get('Timeout'), checkRules.timeout.min),
    rise: atLeastOne(check.typed('SuccessBeforePassing')),
    fall: atLeastOne(check.typed('FailuresBeforeCritical')),
    fall_warning: typeof fallWarning === 'number' && fallWarning <= 0 ? undefined : fallWarning,
  };
}

function httpFields(check: ConsulFields, reader: FieldReader): Record<string, unknown> {
  if (check.get('HTTP') === undefined) return {};
  const given = check.typed('DisableRedirects');
  const disableRedirects = reader.isFile && typeof given === 'string' ? (yamlBoolean(given) ?? given) : given;
  return {
    method: check.get('Method'),
    headers: check.get('Header'),
    body: check.get('Body'),
    follow_redirects: typeof disableRedirects === 'boolean' ? !disableRedirects : disableRedirects,
  };
}

/** As in Consul, H2PING uses TLS by default, and the others do not. */
function tlsFields(check: ConsulFields): Record<string, unknown> {
  const isPlain = ['HTTP', 'TCP', 'GRPC', 'H2PING'].every((name) => check.get(name) === undefined);
  if (isPlain) return {};
  const flags = { TCP: 'TCPUseTLS', GRPC: 'GRPCUseTLS', H2PING: 'H2PingUseTLS' };
  const flag = Object.entries(flags).find(([name]) => check.get(name) !== undefined)?.[1];
  return {
    tls: flag === undefined ? undefined : check.typed(flag),
    tls_server_name: check.get('TLSServerName'),
    tls_skip_verify: check.typed('TLSSkipVerify'),
  };
}

/**
 * Durations in Go's JSON may be numbers, in nanoseconds. As in Consul, 0 and less are the same as
 * none, and shorter ones than the minimum count as that.
 */
function duration(value: unknown, minMs = 0): unknown {
  const text = typeof value === 'number' ? `${value}ns` : value;
  const ms = typeof text === 'string' ? parseDuration(text) : undefined;
  if (ms !== undefined && ms <= 0) return undefined;
  return ms !== undefined && ms < minMs ? `${minMs}ms` : text;
}

/** Consul counts from 0 and we count from 1: 0 and 1 both mean that a single result decides. */
function atLeastOne(value: unknown): unknown {
  return typeof value === 'number' && value <= 0 ? 1 : value;
}

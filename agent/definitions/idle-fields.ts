// Warns of Consul's fields that are accepted and have no effect, in files and in requests alike.
// Every other field has its effect, or is refused by consul-service.ts and consul-check.ts.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { ConsulFields, isUnused, type Translation } from './consul-fields.ts';
import type { FieldPath, FieldReader } from './field-reader.ts';

/** An object of a file or a request, with its place. */
export interface PlacedFields {
  readonly fields: ConsulFields;
  readonly path: FieldPath;
  readonly reader: FieldReader;
}

const otherKind = 'this kind of check does not use it';
const probeFields = ['Timeout', 'SuccessBeforePassing', 'FailuresBeforeCritical', 'FailuresBeforeWarning'];

/** Clients send many fields with their zero value. */
function isSet(value: unknown): boolean {
  return !isUnused(value) && !(typeof value === 'string' && parseDuration(value) === 0);
}

/** Warns of those among `names` that are set. */
export function warnOf(
  { fields, path, reader }: PlacedFields,
  names: readonly string[],
  why = 'only Consul uses it',
): void {
  for (const name of names) if (isSet(fields.get(name))) reader.warn([...path, fields.written(name)], why);
}

export function warnOfLocality(placed: PlacedFields): void {
  if (!isMapping(placed.fields.get('Locality')))
    warnOf(placed, ['Locality'], 'expected an object with Region and Zone');
}

export function warnOfService(placed: PlacedFields): void {
  const { fields, path, reader } = placed;
  warnOf(placed, ['Token', 'AI', 'PeerName']);
  warnOfLocality(placed);
  // An empty sidecar asks for one with all defaults. A client sends null for none, but in a file
  // that is a name without a value.
  const connect = fields.get('Connect');
  const parts = new ConsulFields(connect);
  const hasSidecar = parts.others(['Native']).some((name) => reader.isFile || parts.get(name) !== undefined);
  if (hasSidecar && isUnused(connect)) {
    reader.warn([...path, fields.written('Connect')], 'there is no service mesh, so no sidecar is registered');
  }
}

export function warnOfCheck(placed: PlacedFields): void {
  const { fields } = placed;
  const has = (...names: readonly string[]): boolean => names.some((name) => isSet(fields.get(name)));
  warnOf(placed, ['Token', 'OutputMaxSize', 'Shell']);
  const idle = [
    ...(has('TTL', 'AliasService', 'AliasNode') ? probeFields : []),
    ...(has('AliasService', 'AliasNode') ? ['Interval'] : []),
    ...(has('HTTP') ? [] : ['Method', 'Header', 'Body', 'DisableRedirects']),
    ...(has('HTTP', 'TCP', 'GRPC', 'H2PING') ? [] : ['TLSServerName', 'TLSSkipVerify']),
    ...(has('TCP') ? [] : ['TCPUseTLS']),
    ...(has('GRPC') ? [] : ['GRPCUseTLS']),
    ...(has('H2PING') ? [] : ['H2PingUseTLS']),
  ];
  warnOf(placed, idle, otherKind);
  if (has('CheckID') && fields.get('ID') !== fields.get('CheckID')) warnOf(placed, ['ID'], 'CheckID takes precedence');
  if (has('Args')) warnOf(placed, ['ScriptArgs'], 'Args takes precedence');
}

/** For a check outside of a service. */
export function warnOfSeparateCheck(check: Translation & { readonly serviceId: string }, reader: FieldReader): void {
  if (check.serviceId !== '' || check.fields.deregister_critical_after === undefined) return;
  reader.warn(check.originOf(['deregister_critical_after']), 'a check of the node has no service to deregister');
}

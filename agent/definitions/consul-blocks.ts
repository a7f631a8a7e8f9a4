// Brings the services and checks of Consul's files into the shape of its HTTP API, and reports
// their fields that have no effect. HCL, and JSON that was converted from it, write an object as a
// list of objects: `"meta": [{"a": "b"}]`.

import { ConsulFields, saysNothing } from './consul-fields.ts';
import { type FieldPath, type FieldReader, isMapping } from './field-reader.ts';

const objectField = /^(?:meta|weights|tagged_?addresses|connect|proxy|locality|header)$/i;

export function serviceFromFile(value: unknown, path: FieldPath, reader: FieldReader): unknown {
  if (!isMapping(value)) return value;
  const service = mapFields(value, (name, content) => {
    const at = [...path, name];
    if (/^checks?$/i.test(name)) {
      if (Array.isArray(content)) return content.map((each, index) => checkFromFile(each, [...at, index], reader));
      const check = checkFromFile(content, at, reader);
      return isMapping(check) && /s$/i.test(name) ? [check].filter((it) => Object.keys(it).length > 0) : check;
    }
    const object = objectField.test(name) ? joined(content) : content;
    return /^(?:tagged|connect)/i.test(name) && isMapping(object)
      ? mapFields(object, (_, each) => joined(each))
      : object;
  });
  const fields = new ConsulFields(service);
  warnOf(fields, ['Token'], path, reader);
  warnOf(new ConsulFields(fields.get('Locality')), ['Region'], [...path, fields.written('Locality')], reader);
  const connect = fields.get('Connect');
  if (saysNothing(connect) && new ConsulFields(connect).get('SidecarService') !== undefined) {
    reader.warn([...path, fields.written('Connect')], 'there is no service mesh, so no sidecar is registered');
  }
  return service;
}

export function checkFromFile(value: unknown, path: FieldPath, reader: FieldReader): unknown {
  if (!isMapping(value)) return value;
  const check = mapFields(value, (name, content) => (objectField.test(name) ? joined(content) : content));
  const fields = new ConsulFields(check);
  const has = (...names: readonly string[]): boolean => names.some((name) => fields.get(name) !== undefined);
  const thresholds = ['Timeout', 'SuccessBeforePassing', 'FailuresBeforeCritical', 'FailuresBeforeWarning'];
  const idle = [
    ...(has('TTL', 'AliasService', 'AliasNode') && !has('HTTP', 'TCP', 'GRPC', 'Args') ? thresholds : []),
    ...(has('HTTP') ? [] : ['Method', 'Header', 'Body', 'DisableRedirects']),
    ...(has('HTTP', 'TCP', 'GRPC', 'H2PING') ? [] : ['TLSServerName', 'TLSSkipVerify']),
    ...(has('TCP') ? [] : ['TCPUseTLS']),
    ...(has('GRPC') ? [] : ['GRPCUseTLS']),
  ];
  warnOf(fields, ['Token', 'OutputMaxSize'], path, reader);
  warnOf(fields, idle, path, reader, 'this kind of check does not use it');
  return check;
}

function warnOf(
  fields: ConsulFields,
  names: readonly string[],
  path: FieldPath,
  reader: FieldReader,
  why = 'only Consul uses it',
): void {
  for (const name of names) if (!saysNothing(fields.get(name))) reader.warn([...path, fields.written(name)], why);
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

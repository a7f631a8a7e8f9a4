// Translates `Port` and `Ports` of a service from Consul's format to ours. read-ports.ts validates
// the result.

import { isMapping, isWholeIn } from '../../common/runtime/parsed-values.ts';
import { ConsulFields, isUnused, type Translation, withoutUndefined } from './consul-fields.ts';
import type { FieldPath, FieldReader } from './field-reader.ts';

/** Our field names and Consul's. */
const names: Readonly<Record<string, string>> = { name: 'Name', port: 'Port', default: 'Default' };
const known = Object.values(names);
const none: readonly string[] = [];

/**
 * `path` is the position of `service`, and `originOf` takes a path below `ports`. The result has
 * the default in `port` as well, because an older agent reads only that from the stored fields.
 */
export function translatePorts(service: ConsulFields, path: FieldPath, reader: FieldReader): Translation {
  const port = service.typed('Port') === 0 ? undefined : service.typed('Port');
  const given = service.get('Ports');
  const at = [...path, service.written('Ports')];
  const isSingle = reader.isFile && isMapping(given);
  const list = isUnused(given) ? undefined : isSingle ? [given] : given;
  if (!Array.isArray(list)) return { fields: { port, ports: list }, originOf: () => at };
  const placeOf = (index: string | number): FieldPath => (isSingle ? at : [...at, index]);
  const ports = list.map((each: unknown, index) => translatePort(each, placeOf(index), reader));
  const main = ports.filter(isMapping).find((each) => each.default === true);
  return {
    // A wrong number is reported only where its author wrote it.
    fields: { port: port ?? (isWholeIn(main?.port, 1, 65535) ? main.port : undefined), ports },
    originOf([index, field]) {
      if (index === undefined) return at;
      if (field === undefined) return placeOf(index);
      return [...placeOf(index), new ConsulFields(list[Number(index)]).written(names[field] ?? String(field))];
    },
  };
}

function translatePort(value: unknown, path: FieldPath, reader: FieldReader): unknown {
  if (!isMapping(value)) return value;
  const fields = new ConsulFields(value);
  fields.refuse(path, reader, known, none);
  return withoutUndefined({ name: fields.get('Name'), port: fields.typed('Port'), default: fields.typed('Default') });
}

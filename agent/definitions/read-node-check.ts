// Reads the checks of the node itself, which count for each of its instances.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { FieldReader } from './field-reader.ts';
import { idleCheck } from './read-accepted.ts';
import { readCheck } from './read-check.ts';
import type { DefinitionFields } from './service-definition.ts';
import { definitionLimits } from './service-definition.ts';

/** For Consul's formats, whose defaults apply. */
export function readNodeCheck(
  fields: DefinitionFields,
  reader: FieldReader,
  scriptChecks = false,
): CheckDefinition | undefined {
  const context = { servicePort: 0, taken: new Set<string>(), hasFixedTimeout: true, isSeparate: true };
  const check = readCheck(fields, [], reader, { ...context, scriptChecks });
  return check ?? (reader.wasAccepted ? idleCheck(fields, 0) : undefined);
}

/** The keys that tell our checks from Consul's. */
const ownKeys = [
  'script',
  'alias',
  'tag',
  'rise',
  'fall',
  'fall_warning',
  'grace',
  'headers',
  'follow_redirects',
  'tls',
  'deregister_critical_after',
];

/** Whether a file has only `checks`, in our format. Without one of our keys, Consul's format reads them alike. */
export function hasOwnNodeChecks(file: DefinitionFields): boolean {
  const { checks, ...others } = file;
  if (!Array.isArray(checks) || Object.keys(others).length > 0) return false;
  const keys = checks.flatMap((check) => (isMapping(check) ? Object.keys(check) : []));
  return keys.some((key) => ownKeys.includes(key)) && !keys.some((key) => /^service_?id$/i.test(key));
}

/** A check must have an id or a name, so that the rest of a service's file cannot take the whole node out. */
export function readOwnNodeChecks(
  file: DefinitionFields,
  reader: FieldReader,
  scriptChecks = false,
): CheckDefinition[] {
  const taken = new Set<string>();
  return (reader.list(file.checks, ['checks'], definitionLimits.checksPerNode) ?? []).flatMap((value, index) => {
    const path = ['checks', index];
    const fields = isMapping(value) ? { ...value, id: value.id ?? value.name } : undefined;
    if (fields !== undefined && fields.id === undefined) {
      return reader.fail(path, 'a check of the node needs an id; for a check of a service, add "service:"') ?? [];
    }
    const misplaced = ['tag', 'deregister_critical_after'].find((key) => fields !== undefined && key in fields);
    if (misplaced !== undefined) return reader.fail([...path, misplaced], 'is only for the checks of a service') ?? [];
    const check = readCheck(fields ?? value, path, reader, { servicePort: 0, taken, isSeparate: true, scriptChecks });
    if (check !== undefined) taken.add(check.id);
    return check ?? (reader.wasAccepted ? idleCheck(fields, index) : []);
  });
}

// Reads a service that the agent has accepted before, perhaps in a newer version. What this version
// cannot read costs only itself: a check is critical, any other field gets its default.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { FieldPath, FieldReader } from './field-reader.ts';
import { checkDefaults, type ServiceDefinition } from './service-definition.ts';

/** Without these, it is another service. */
const essentialFields = ['service', 'id', 'address', 'port'];

/** `read` returns undefined if there is a problem. */
export function readAccepted(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  read: (value: unknown, reader: FieldReader) => ServiceDefinition | undefined,
): ServiceDefinition | undefined {
  const whole = read(value, reader.trial());
  if (whole !== undefined || !isMapping(value)) return whole ?? read(value, reader);
  const essential = Object.fromEntries(Object.entries(value).filter(([name]) => essentialFields.includes(name)));
  const isReadable = (fields: object): boolean => read({ ...essential, ...fields }, reader.trial()) !== undefined;
  if (!isReadable({})) return read(value, reader);
  const { checks, ...others } = value;
  const fields = Object.entries(others).filter(([name, content]) => {
    if (isReadable({ [name]: content })) return true;
    reader.fail([...path, name], 'this version of the agent cannot read it, and uses the default');
    return false;
  });
  const readable: unknown[] = [];
  const idle: CheckDefinition[] = [];
  for (const [index, check] of (Array.isArray(checks) ? checks : []).entries()) {
    if (isReadable({ ...Object.fromEntries(fields), checks: [...readable, check] })) {
      readable.push(check);
      continue;
    }
    reader.fail([...path, 'checks', index], 'this version of the agent cannot run the check, which is critical');
    idle.push(idleCheck(check, index));
  }
  const known = read(
    { ...Object.fromEntries(fields), checks: checks === undefined ? undefined : readable },
    reader.trial(),
  );
  const definition = known ?? read({ ...essential, checks: [] }, reader.trial());
  return definition && { ...definition, checks: [...definition.checks, ...idle] };
}

/** Stands for a check that cannot be read. The service stays registered, but is not available. */
export function idleCheck(check: unknown, index: number): CheckDefinition {
  const { id, name, tag } = isMapping(check) ? check : {};
  const { aliasIntervalMs: _, scriptTimeoutMs: __, ...schedule } = checkDefaults;
  return {
    id: typeof id === 'string' ? id : `unknown-${index + 1}`,
    name: typeof name === 'string' ? name : 'Unknown check',
    notes: '',
    target: { kind: 'unknown' },
    schedule: { ...schedule, initialStatus: 'critical' },
    ...(typeof tag === 'string' ? { tag } : {}),
  };
}

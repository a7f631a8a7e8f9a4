// Reads a check of the node itself. Only Consul's formats have such checks, so its defaults apply.

import type { CheckDefinition } from '../checks/check-definition.ts';
import type { FieldReader } from './field-reader.ts';
import { idleCheck } from './read-accepted.ts';
import { readCheck } from './read-check.ts';
import type { DefinitionFields } from './service-definition.ts';

export function readNodeCheck(
  fields: DefinitionFields,
  reader: FieldReader,
  scriptChecks = false,
): CheckDefinition | undefined {
  const context = { servicePort: 0, taken: new Set<string>(), hasFixedTimeout: true, isSeparate: true };
  const check = readCheck(fields, [], reader, { ...context, scriptChecks });
  return check ?? (reader.wasAccepted ? idleCheck(fields, 0) : undefined);
}

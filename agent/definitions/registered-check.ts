// Reads the body of PUT /v1/agent/check/register: one check, for the node or for a service.

import type { CheckDefinition } from '../checks/check-definition.ts';
import { translateCheck } from './consul-check.ts';
import { type ConsulRegistration, requestSource } from './consul-registration.ts';
import { FieldReader, type Problem } from './field-reader.ts';
import { warnOfSeparateCheck } from './idle-fields.ts';
import { separateField } from './read-check.ts';
import { readNodeCheck } from './read-node-check.ts';
import { readService } from './read-service.ts';
import type { DefinitionDefaults, DefinitionFields } from './service-definition.ts';

export interface RegisteredCheck {
  readonly fields: DefinitionFields;
  /** Empty for a check of the node. */
  readonly serviceId: string;
  /** Grows when one of the functions finds further problems. */
  readonly problems: readonly Problem[];
  /** The fields without effect; grows in the same way. */
  readonly ignored: readonly Problem[];
  definitionForNode(): CheckDefinition | undefined;
  /** Reads the service with this check, which must be the last in its fields. */
  inService(fields: DefinitionFields, defaults: DefinitionDefaults): ConsulRegistration;
}

export function readRegisteredCheck(body: unknown): RegisteredCheck {
  const ignored: Problem[] = [];
  const reader = new FieldReader(requestSource, { ignored });
  const check = translateCheck(body, [], reader, '');
  const { fields = {}, serviceId = '', originOf = () => [] } = check ?? {};
  if (check !== undefined) warnOfSeparateCheck(check, reader);
  if (check !== undefined && fields.name === undefined) reader.fail(['Name'], 'is required');
  // As in Consul, the id is the name by default.
  const id = fields.id === '' ? fields.name : fields.id;
  const named = { ...fields, id, ...(serviceId === '' ? {} : { [separateField]: true }) };
  const inner = reader.translated(originOf);
  return {
    fields: named,
    serviceId,
    problems: reader.problems,
    ignored,
    definitionForNode: () => readNodeCheck(named, inner),
    inService(service, defaults) {
      const count = Array.isArray(service.checks) ? service.checks.length : 0;
      const located = reader.translated((path) =>
        path[0] === 'checks' && path[1] === count - 1 ? originOf(path.slice(2)) : path,
      );
      const definition = readService(service, [], located, { ...defaults, lenientNames: true });
      const problems = reader.problems;
      return { fields: service, definition, problems, requestedChecks: new Set([String(named.id)]), ignored };
    },
  };
}

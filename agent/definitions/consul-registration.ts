// Reads the body of PUT /v1/agent/service/register. consul-service.ts knows Consul's
// format; this file decides which checks of the earlier registration stay.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { TranslatedCheck } from './consul-check.ts';
import { translateService } from './consul-service.ts';
import { FieldReader, type Problem } from './field-reader.ts';
import { readService } from './read-service.ts';
import type { DefinitionDefaults, DefinitionFields, ServiceDefinition } from './service-definition.ts';

export interface ConsulRegistration {
  /** Only what the client sent, to be stored on disk. */
  readonly fields: DefinitionFields;
  readonly definition: ServiceDefinition | undefined;
  readonly problems: readonly Problem[];
  /** Ids of the checks in the request, without those kept from the earlier registration. */
  readonly requestedChecks: ReadonlySet<string>;
  /** Accepted fields without effect, for the log. */
  readonly ignored: readonly Problem[];
}

export const requestSource = 'request body';

/**
 * `earlierOf` returns the registration that this one replaces. As in Consul, its checks are kept
 * unless the new registration has them as well.
 */
export function readConsulRegistration(
  body: unknown,
  defaults: DefinitionDefaults,
  earlierOf: (id: string) => DefinitionFields | undefined = () => undefined,
): ConsulRegistration {
  const ignored: Problem[] = [];
  const reader = new FieldReader(requestSource, { ignored });
  return { ...readFields(body, reader, defaults, earlierOf), ignored };
}

function readFields(
  body: unknown,
  reader: FieldReader,
  defaults: DefinitionDefaults,
  earlierOf: (id: string) => DefinitionFields | undefined,
): Omit<ConsulRegistration, 'ignored'> {
  const service = translateService(body, [], reader);
  if (service === undefined || reader.problems.length > 0) return result(reader, {}, undefined, []);
  const { checks, originOf } = service;
  const kept = keptChecks(earlierOf(String(service.fields.id))?.checks, checks);
  const fields = { ...service.fields, checks: [...checks.map((check) => check.fields), ...kept] };
  const origin: typeof originOf = (path) =>
    path[0] === 'checks' && Number(path[1]) >= checks.length
      ? ['Checks (from the earlier registration)']
      : originOf(path);
  const definition = readService(fields, [], reader.translated(origin), { ...defaults, lenientNames: true });
  return result(reader, fields, definition, checks);
}

function keptChecks(earlier: unknown, requested: readonly TranslatedCheck[]): readonly unknown[] {
  if (!Array.isArray(earlier)) return [];
  const ids = new Set(requested.map(({ fields }) => fields.id));
  return earlier.filter((check: unknown) => !isMapping(check) || !ids.has(check.id));
}

function result(
  { problems }: FieldReader,
  fields: DefinitionFields,
  definition: ServiceDefinition | undefined,
  checks: readonly TranslatedCheck[],
): Omit<ConsulRegistration, 'ignored'> {
  return {
    fields,
    definition: problems.length > 0 ? undefined : definition,
    problems,
    requestedChecks: new Set(checks.map((check) => String(check.fields.id))),
  };
}

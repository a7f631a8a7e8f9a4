// Reads one entry of `checks:`. A check has exactly one target (`http`, `tcp`, `ttl` …), which
// determines the other fields that are allowed. read-target.ts reads the target.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import {
  type CheckStatus,
  checkStatuses,
  nameCharsMax,
  notesCharsMax,
  tagCharsMax,
} from '../../registry/records/instances/instance.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { checkKeys, checkTargetKeys, httpKeys, probeKeys, serviceCheckKeys, tlsKeys } from './definition-keys.ts';
import { type FieldPath, type FieldReader, shown } from './field-reader.ts';
import { optional, readTarget } from './read-target.ts';
import { checkDefaults, checkRules, deregisterAfterMinMs } from './service-definition.ts';

type Kind = keyof typeof checkTargetKeys;
const kinds = Object.keys(checkTargetKeys) as readonly Kind[];
const commonFields = Object.keys({ ...checkKeys, ...serviceCheckKeys });
const probeFields = [...commonFields, ...Object.keys(probeKeys)];
const tlsFields = Object.keys(tlsKeys);
export const fieldsByKind: Readonly<Record<Kind, readonly string[]>> = {
  http: [...probeFields, ...Object.keys(httpKeys), ...tlsFields.filter((field) => field !== 'tls')],
  tcp: [...probeFields, ...tlsFields],
  udp: probeFields,
  grpc: [...probeFields, ...tlsFields],
  h2ping: [...probeFields, ...tlsFields],
  ttl: commonFields,
  script: probeFields,
  os_service: probeFields,
  alias: commonFields,
};

const anyKindsFields = [...new Set(Object.values(fieldsByKind).flat())];

/** In stored registrations: the check came by itself. */
export const separateField = 'separate';

const oneLine = /^\P{Cc}+$/u;

export interface CheckContext {
  /** 0 if the service has no port. */
  readonly servicePort: number;
  /** The ids of the preceding checks. */
  readonly taken: ReadonlySet<string>;
  /** The default of the timeout does not depend on the interval, as Consul's clients expect. */
  readonly hasFixedTimeout?: boolean;
  readonly isSeparate?: boolean;
  /** Checks may run programs. */
  readonly scriptChecks?: boolean | undefined;
}

/** Returns undefined if there is a problem; the reader collects the problems. */
export function readCheck(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
  context: CheckContext,
): CheckDefinition | undefined {
  if (!isMapping(value)) return reader.fail(path, `expected a check such as { http: URL }, got ${shown(value)}`);
  const kind = targetKind(value, path, reader);
  if (kind === undefined) return undefined;
  const before = reader.problems.length;
  const internal = context.hasFixedTimeout ? [separateField] : [];
  // The field of another kind is no typing error, so it gets no guess.
  const misplaced = Object.keys(value).filter(
    (name) => anyKindsFields.includes(name) && !fieldsByKind[kind].includes(name),
  );
  for (const name of misplaced) reader.fail([...path, name], 'unknown field');
  const fields = reader.mapping(value, path, [kind, ...fieldsByKind[kind], ...misplaced, ...internal]) ?? {};
  const status = optional(fields, 'status', (it) => reader.oneOf(it, [...path, 'status'], checkStatuses));
  const target = readTarget(kind, fields, path, reader, { ...context, hasAnyMethod: context.hasFixedTimeout === true });
  const schedule = readSchedule(kind, fields, path, reader, { status: status ?? 'critical', ...context });
  const text = (field: string, lengthMax: number): string =>
    optional(fields, field, (it) => reader.text(it, [...path, field], { lengthMax, expected: 'text' })) ?? '';
  const id = readId(fields, path, reader, { kind, taken: context.taken });
  const name = text('name', nameCharsMax);
  const notes = text('notes', notesCharsMax);
  const deregisterAfterMs = optional(fields, 'deregister_critical_after', (it) =>
    reader.duration(it, [...path, 'deregister_critical_after'], checkRules.deregisterAfter),
  );
  const tag = readTagOfCheck(fields, path, reader);
  if (reader.problems.length > before || target === undefined || id === undefined) return undefined;
  return {
    id,
    name: name === '' ? `${kindName(kind)} check` : name,
    notes,
    target,
    schedule,
    ...(tag === undefined ? {} : { tag }),
    ...(fields.timeout === undefined ? {} : { hasOwnTimeout: true }),
    ...(context.isSeparate || fields[separateField] === true ? { isSeparate: true } : {}),
    ...(deregisterAfterMs ? { deregisterAfterMs: Math.max(deregisterAfterMinMs, deregisterAfterMs) } : {}),
  };
}

export function readTag(value: unknown, path: FieldPath, reader: FieldReader): string | undefined {
  return reader.text(value, path, { lengthMax: tagCharsMax, pattern: oneLine, expected: 'a tag (text on one line)' });
}

function readTagOfCheck(
  fields: Readonly<Record<string, unknown>>,
  path: FieldPath,
  reader: FieldReader,
): string | undefined {
  if (fields.tag === undefined) return undefined;
  if (fields.status !== undefined) {
    reader.fail([...path, 'status'], 'cannot be set with tag: the instance lacks the tag until the check has passed');
  }
  if (fields.deregister_critical_after !== undefined) {
    reader.fail([...path, 'deregister_critical_after'], 'cannot be set with tag: such a check does not affect health');
  }
  return readTag(fields.tag, [...path, 'tag'], reader);
}

/** `http` -> `HTTP`, `os_service` -> `OS service`. */
function kindName(kind: Kind): string {
  const words = { grpc: 'gRPC', h2ping: 'H2PING', script: 'Script', os_service: 'OS service', alias: 'Alias' };
  return kind in words ? words[kind as keyof typeof words] : kind.toUpperCase();
}

function targetKind(value: Readonly<Record<string, unknown>>, path: FieldPath, reader: FieldReader): Kind | undefined {
  const given = kinds.filter((kind) => value[kind] !== undefined);
  if (given.length === 1) return given[0];
  if (given.length > 1)
    return reader.fail(path, `has ${given.join(' and ')}, but a check must have exactly one target`);
  reader.fail(path, `has no target: expected one of ${kinds.join(', ')}`);
  // The target may be mistyped, so name the fields that no kind of check has.
  reader.mapping(value, path, [...kinds, ...anyKindsFields, separateField]);
  return undefined;
}

function readId(
  fields: Readonly<Record<string, unknown>>,
  path: FieldPath,
  reader: FieldReader,
  context: { readonly kind: string; readonly taken: ReadonlySet<string> },
): string | undefined {
  const { kind, taken } = context;
  if (fields.id === undefined) {
    let id = kind;
    for (let number = 2; taken.has(id); number++) id = `${kind}-${number}`;
    return id;
  }
  const rule = { lengthMax: 255, pattern: oneLine, expected: 'an id (text on one line)' };
  const id = reader.text(fields.id, [...path, 'id'], rule);
  if (id !== undefined && taken.has(id)) return reader.fail([...path, 'id'], `another check has the id ${shown(id)}`);
  return id;
}

function readSchedule(
  kind: Kind,
  fields: Readonly<Record<string, unknown>>,
  path: FieldPath,
  reader: FieldReader,
  { status: initialStatus, hasFixedTimeout = false }: CheckContext & { readonly status: CheckStatus },
): CheckDefinition['schedule'] {
  const duration = (field: 'interval' | 'timeout' | 'grace'): number | undefined =>
    optional(fields, field, (it) => reader.duration(it, [...path, field], checkRules[field]));
  const threshold = (field: 'rise' | 'fall' | 'fall_warning'): number | undefined =>
    optional(fields, field, (it) => reader.integer(it, [...path, field], checkRules.threshold));
  const intervalMs =
    duration('interval') ?? (kind === 'alias' ? checkDefaults.aliasIntervalMs : checkDefaults.intervalMs);
  const timeoutMaxMs = hasFixedTimeout ? checkDefaults.timeoutMs : Math.min(checkDefaults.timeoutMs, intervalMs);
  const timeoutDefaultMs = kind === 'script' ? checkDefaults.scriptTimeoutMs : timeoutMaxMs;
  const rise = threshold('rise') ?? checkDefaults.rise;
  const fall = threshold('fall') ?? checkDefaults.fall;
  const fallWarning = threshold('fall_warning');
  if (fallWarning !== undefined && fallWarning > fall) {
    reader.fail([...path, 'fall_warning'], `must not be greater than fall, which is ${fall}`);
  }
  const graceMs = duration('grace');
  return {
    intervalMs,
    timeoutMs: duration('timeout') ?? timeoutDefaultMs,
    rise,
    fall,
    ...(fallWarning === undefined ? {} : { fallWarning }),
    initialStatus,
    ...(graceMs === undefined ? {} : { graceMs }),
  };
}

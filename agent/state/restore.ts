// Makes the stored parts of rows from the entries of the data directory, and entries from what the
// registry knows of the last agent. Services and checks are stored as their clients sent them, and
// validated again here, because the defaults of this agent apply. Pure.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { FieldReader, formatProblem } from '../definitions/field-reader.ts';
import { readNodeCheck } from '../definitions/read-node-check.ts';
import { readService } from '../definitions/read-service.ts';
import {
  asRegistered,
  type Evidence,
  isGuess,
  isOfService,
  recoveredFields,
  withoutRecoveredStatus,
} from '../definitions/recovered-fields.ts';
import type { DefinitionDefaults, DefinitionFields } from '../definitions/service-definition.ts';
import { migratedService } from '../store/migrations.ts';
import { entryKey, registrationsFile } from '../store/registration-store.ts';
import { readCatalogTags } from './catalog-tags.ts';
import { maintenanceIn, nodeSubject } from './maintenance.ts';
import { chosenService, type Row, type StoredPart } from './row.ts';

export interface Restored {
  /** By the id of the row. */
  readonly parts: ReadonlyMap<string, StoredPart>;
  /** Entries that cannot be used. They stay on the disk. */
  readonly problems: readonly string[];
}

/** `entries`: JSON texts by `entryKey`. `inherited`: those that were there when this agent started. */
export function restore(
  entries: Iterable<readonly [string, string]>,
  defaults: DefinitionDefaults,
  inherited?: ReadonlyMap<string, string>,
): Restored {
  const parts = new Map<string, StoredPart>();
  const add = (id: string, part: StoredPart): void => void parts.set(id, { ...parts.get(id), ...part });
  const problems: string[] = [];
  for (const [key, text] of entries) {
    const space = key.indexOf(' ');
    const [kind, id] = [key.slice(0, space), key.slice(space + 1)];
    const reader = new FieldReader(`${registrationsFile}: ${kind} ${id}`, { wasAccepted: true });
    try {
      const fields = parseJson(field.dictionary(v.unknown()), text);
      if (kind === 'service') {
        const service = migratedService(inherited?.get(key) === text ? withoutRecoveredStatus(fields) : fields);
        const definition = readService(service, [], reader, { ...defaults, lenientNames: true });
        if (definition !== undefined) add(definition.id, { api: { fields: service, definition } });
      } else if (kind === 'check') {
        const definition = readNodeCheck(fields, reader);
        const others = new Map(parts.get(nodeSubject)?.apiChecks);
        if (definition !== undefined)
          add(nodeSubject, { apiChecks: others.set(definition.id, { fields, definition }) });
      } else if (kind === 'maintenance') {
        add(id, { maintenance: v.parse(v.object({ reason: field.string, since: field.number }), fields) });
      } else if (kind === 'tags') {
        add(id, { catalogTags: readCatalogTags(fields) });
      }
    } catch (error) {
      reader.fail([], `cannot be read: ${messageOf(error)}`);
    }
    problems.push(...reader.problems.map(formatProblem));
  }
  return { parts, problems };
}

/** What the data directory lacks, and how long it is replaced. */
export interface Losses extends Evidence {
  /** The entries (`entryKey`) of which it has an old version, or none. */
  readonly changed: ReadonlySet<string>;
  /** It may lack others as well. */
  readonly isDamaged: boolean;
}

/** The entries that a record of the last agent may replace, in the form that `restore` takes. */
export function recoveredEntries(instance: Instance, row: Row, losses: Losses): (readonly [string, string])[] {
  const values = [...maintenanceIn(instance)].map(([id, mode]): [string, unknown] => [
    entryKey('maintenance', id),
    mode,
  ]);
  const older = row.api?.fields;
  if (older !== undefined || chosenService(row) === undefined) {
    const fields = recoveredFields(instance, losses);
    values.push([entryKey('service', row.id), older === undefined ? fields : withChecksOf(older, fields, instance)]);
  }
  const lost = values.filter(([key]) => losses.isDamaged || losses.changed.has(key));
  return lost.map(([key, value]) => [key, JSON.stringify(value)]);
}

/**
 * The registry has no checks, so the older ones stay if the service listens at the same place, and
 * if they include each one that did not pass.
 */
function withChecksOf(older: DefinitionFields, newer: DefinitionFields, { checks }: Instance): DefinitionFields {
  const ids = new Set(Array.isArray(older.checks) ? older.checks.filter(isMapping).map(({ id }) => id) : []);
  const lacksFailing = checks.some((check) => isOfService(check) && check.status !== 'passing' && !ids.has(check.id));
  if (lacksFailing || older.port !== newer.port || (older.address ?? '') !== (newer.address ?? ''))
    return isGuess(older) ? newer : asRegistered(newer);
  const { recovered: _, ...fields } = newer;
  return { ...fields, checks: older.checks };
}

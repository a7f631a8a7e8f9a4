// Reads the rules, policies, intentions and aliases of all services at one revision.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { aliasRecords } from '../../registry/records/routing/service-alias.ts';
import { policyRecords } from '../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { readRows } from '../reads/registry-read.ts';
import { withRoleAdvice } from '../role-advice.ts';
import type { Session } from '../session.ts';
import type { ServiceRecords, SettingKind } from './settings.ts';

export const settingKinds = {
  rules: rulesRecords,
  policy: policyRecords,
  intention: intentionRecords,
  alias: aliasRecords,
} as const;

export const kindNames = Object.keys(settingKinds) as readonly SettingKind[];

export interface StoredService {
  /** Those that are readable. */
  readonly records: ServiceRecords;
  readonly rows: Partial<Record<SettingKind, Pick<KeyValue, 'modRevision' | 'value'>>>;
  /** Why the others are not. */
  readonly problems: Partial<Record<SettingKind, string>>;
}

/** By `policyName`. Keys with other names have no effect on hosts, and are left out. */
export async function readStoredSettings(session: Session): Promise<ReadonlyMap<string, StoredService>> {
  const services = new Map<string, StoredService>();
  let revision = 0;
  for (const kind of kindNames) {
    const { prefix } = settingKinds[kind];
    const read = await withRoleAdvice(readRows(session, prefix, revision), 'viewer');
    revision ||= read.revision;
    for (const row of read.rows) {
      const name = row.key.toString().slice(prefix.length);
      if (name !== policyName(name) || (name === everyService && (kind === 'intention' || kind === 'alias'))) continue;
      const service = services.get(name) ?? { records: {}, rows: {}, problems: {} };
      const parsed = settingKinds[kind].read(row.value);
      if ('problem' in parsed) service.problems[kind] = parsed.problem;
      else Object.assign(service.records, { [kind]: parsed.value });
      service.rows[kind] = row;
      services.set(name, service);
    }
  }
  return services;
}
